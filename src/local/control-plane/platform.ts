/** Implements the platform of front ends with the local control plane. */
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { connect } from 'node:net';
import { resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { KindName } from '#kube/kinds.ts';
import type { KubeObject } from '#kube/object.ts';
import { archiveLocationOf, DEFAULT_BACKUPS } from '#local/backups/location.ts';
import { clusterFiles } from '#local/files.ts';
import { LOOPBACK, type MemberPorts } from '#local/ports.ts';
import { openMemberStream } from '#management/connection/member-stream.ts';
import { ManagementError } from '#management/errors.ts';
import { membersOf } from '#management/model/cluster.ts';
import type { Denials, NamedObject } from '#management/model/permissions.ts';
import type { PodView } from '#management/model/pods.ts';
import type { HistoryQuery, HistoryReport } from '#management/model/recovery/history.ts';
import type { Infrastructure, Platform } from '#management/platform.ts';
import { asResource } from './admission.ts';
import { runStoreJob } from './context.ts';
import type { LocalControlPlane } from './control-plane.ts';
import { type FileStore, NAMESPACE } from './file-store.ts';
import { scrape } from './member-metrics.ts';

/** Log files are not rotated, so only their end is read. */
const LOG_TAIL_BYTES = 256 * 1024;

export class LocalPlatform implements Platform {
  readonly kind = 'local';
  readonly fieldManager = 'holdfast-console';
  readonly defaultNamespace = NAMESPACE;
  readonly defaultBackups = DEFAULT_BACKUPS;
  readonly store: FileStore;
  readonly context: string;
  readonly #plane: LocalControlPlane;

  constructor(plane: LocalControlPlane) {
    this.#plane = plane;
    this.store = plane.store;
    this.context = resolve(plane.directory);
  }

  async dryRunCreate(object: KubeObject): Promise<KubeObject> {
    if ((object.metadata.namespace ?? NAMESPACE) !== NAMESPACE) {
      throw new ManagementError(
        'invalid-argument',
        `local mode has only the namespace ${NAMESPACE}`,
      );
    }
    return this.store.admitNew(object);
  }

  async dryRunMerge(
    kind: KindName,
    namespace: string,
    name: string,
    patch: object,
  ): Promise<KubeObject> {
    return this.store.admitPatch(await this.store.get(kind, namespace, name), patch);
  }

  namespaces(): readonly string[] {
    return [NAMESPACE];
  }

  async denials(_namespace: string, object?: NamedObject): Promise<Denials> {
    if (object === undefined) return {};
    const { kind, name } = object;
    if (!this.store.isMirrored({ kind, metadata: { name } })) return {};
    const reason = `${kind} ${name} is defined in a manifest file. Edit the file instead.`;
    return { [`patch ${kind}`]: reason, [`delete ${kind}`]: reason };
  }

  /** Describes each member's process as a pod. */
  async infrastructure(cluster: KubeObject): Promise<Infrastructure> {
    const pods = membersOf(cluster).map(({ name, state }): [string, PodView] => {
      const problem = state === 'unreachable' ? 'its process does not respond' : '';
      return [name, { name, ready: state === 'available', restarts: 0, problem }];
    });
    return { pods: new Map(pods), operator: null, hidden: [] };
  }

  async events(namespace: string): Promise<readonly KubeObject[]> {
    return this.store.objects('Event', namespace);
  }

  async metrics(cluster: KubeObject, member: string): Promise<string> {
    const metrics = await scrape(this.#portsOf(cluster, member));
    if (metrics !== null) return metrics;
    throw new ManagementError('unavailable', 'the member does not respond');
  }

  async log({ metadata }: KubeObject, member: string, lines: number): Promise<string> {
    const path = clusterFiles(this.context, metadata.name).member(member).log;
    const start = Math.max(0, (await stat(path)).size - LOG_TAIL_BYTES);
    const tail = await text(createReadStream(path, { start }));
    const complete = tail.split('\n').slice(start === 0 ? 0 : 1, -1);
    return complete.slice(-lines).join('\n');
  }

  async history(
    cluster: KubeObject,
    query: HistoryQuery,
    signal: AbortSignal,
  ): Promise<HistoryReport> {
    const { metadata, spec, status } = asResource('MemoryCluster', cluster);
    const result = await runStoreJob(this.#plane, signal, 'history', (open) => ({
      ...open(archiveLocationOf(spec)),
      ...query,
      task: 'history',
      cluster: metadata.name,
      clusterId: query.clusterId || (status?.clusterId ?? ''),
    }));
    if (result.type === 'failed') throw new ManagementError('unavailable', result.message);
    return result;
  }

  caFile({ metadata }: KubeObject): string {
    return clusterFiles(this.context, metadata.name).caForClients;
  }

  connect(cluster: KubeObject, member: string): Promise<Duplex> {
    return openMemberStream(cluster, member, {
      open: () => connect(this.#portsOf(cluster, member).client, LOOPBACK).setNoDelay(),
      readCa: () => readFile(this.caFile(cluster), 'utf8'),
    });
  }

  #portsOf({ metadata }: KubeObject, member: string): MemberPorts {
    const ports = this.#plane.portsOf(metadata.name, member);
    if (ports === null) throw new ManagementError('unavailable', 'the member is not running');
    return ports;
  }
}
