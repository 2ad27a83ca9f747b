/**
 * The system under test: a cluster with TLS, encryption, users, indexes, data tiering, a change capture and an
 * archive, and its standby.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Prng } from '#base/prng.ts';
import { Connection } from '#clients/redis/connection.ts';
import { urlEndpoint } from '#clients/redis/endpoint.ts';
import { hasCode } from '#clients/redis/errors.ts';
import { openSocket } from '#clients/redis/socket.ts';
import type { SeenMember } from '#control/topology/shard.ts';
import { backfillCapture } from '#copy/capture/backfill.ts';
import { type ClusterEvent, LocalCluster } from '#local/cluster.ts';
import { clusterFiles, writeFile } from '#local/files.ts';
import { LOOPBACK } from '#local/ports.ts';
import own from '../../../package.json' with { type: 'json' };
import type { Programs } from '../builds.ts';
import { inTime } from '../load/client.ts';
import { INDEXES } from '../load/workloads.ts';
import type { Options } from '../options.ts';
import { pick } from '../plan.ts';
import type { Timeline } from '../report/timeline.ts';
import { CAPTURE, Consumer } from './consumer.ts';
import { compareCopies, primariesOf, scanApplication } from './copies.ts';
import {
  define,
  type Desired,
  keyFile,
  passwordOf,
  type UserName,
  writeManifest,
} from './manifests.ts';
import { Members } from './members.ts';
import { renewCertificates, replaceFile, withOldCertificate } from './rotation.ts';
import {
  type Administration,
  CONNECT_TIMEOUT_MS,
  eventually,
  type Host,
  PATIENCE_MS,
  type ProcessInfo,
  type Route,
  type System,
} from './system.ts';
import { TimeProbe } from './time-probe.ts';
import { PREVIOUS_RELEASE } from '../../released/previous.ts';

const MIB = 1024 * 1024;
const BASE_PORTS = { main: 7000, standby: 8000 };
/** Small files make snapshots and log compaction frequent. */
const NODE_OPTIONS = { segmentBytes: 4 * MIB, snapshotLogBytes: 4 * MIB };
/** The default container limits. */
const LIMITS_MIB = { data: 512, log: 192, companion: 512 };

export interface HoldfastOptions {
  readonly folder: string;
  readonly timeline: Timeline;
  readonly options: Options;
  readonly programs: Programs;
}

export class Holdfast implements System, Administration {
  readonly title: string;
  readonly administration = this;
  readonly route: Route;
  readonly #options: HoldfastOptions;
  readonly #members: Members;
  readonly #main: LocalCluster;
  readonly #standby: LocalCluster;
  readonly #consumer: Consumer;
  readonly #timeProbe: TimeProbe;
  /** The shards that have lost no volume since the last recovery. */
  #intact = new Set<string>();
  #desired: Desired;
  /** Includes the requests that a later scale-out cancelled. */
  #scaleInCount = 0;

  constructor(given: HoldfastOptions) {
    const { folder, timeline, options, programs } = given;
    this.#options = given;
    const variant = options.upgrade
      ? `, upgraded from ${PREVIOUS_RELEASE}`
      : options.bug === null
        ? ''
        : `, with the planted bug ${options.bug}`;
    this.title = `Holdfast with a standby${variant}`;
    this.#desired = {
      numShards: options.oneShard ? 1 : 2,
      active: 0,
      offered: 0,
    };
    this.#members = new Members(folder, timeline, programs);
    this.#main = this.#create('main');
    this.#standby = this.#create('standby');
    const random = new Prng(options.seed);
    this.route = {
      guess: () => Promise.resolve(`${LOOPBACK}:${pick(random, this.#main.endpoints).port}`),
      connect: (address) =>
        this.#logIn('app', address, this.#main.ca ?? '').catch((error: Error) => {
          // A member of the previous release checks passwords against earlier users while it replays its log.
          const isExcused = hasCode(error, 'WRONGPASS') && this.#members.outdated.length > 0;
          throw isExcused ? new Error(error.message) : error;
        }),
    };
    const connect = (address: string) => this.#logIn('admin', address, this.#main.ca ?? '');
    this.#consumer = new Consumer({ ...this.route, connect }, timeline, !options.upgrade);
    this.#timeProbe = new TimeProbe({ ...this.route, connect }, timeline, () =>
      this.#main.endpoints.map(({ port }) => `${LOOPBACK}:${port}`),
    );
  }

  async start(): Promise<void> {
    await this.#main.start();
    await this.#untilArchived(0);
    await this.#standby.start();
    for (const { name, schema } of Object.values(INDEXES)) {
      await eventually(`the index ${name}`, async () => {
        const connection = await this.#logIn(
          'admin',
          await this.route.guess(),
          this.#main.ca ?? '',
        );
        const reply = await connection
          .call(['FT.CREATE', name, ...schema.split(' ')])
          .catch(String);
        connection.close();
        return /^OK$|already exists/.test(reply) ? '' : reply;
      });
    }
    await this.recover(false);
    this.#consumer.start();
    // The previous release does not enforce its staleness limit.
    if (!this.#options.options.upgrade) this.#timeProbe.start();
  }

  hosts(): Host[] {
    const clusters = this.#options.options.oneShard ? [this.#main] : this.#clusters;
    return clusters.flatMap((cluster) => this.#members.hostsOf(cluster));
  }

  processes(): ProcessInfo[] {
    const members = this.#clusters.flatMap((cluster) => cluster.members());
    return this.#members.processes(
      (name) => LIMITS_MIB[members.find((one) => one.name === name)?.kind ?? 'companion'],
    );
  }

  primaryOf(shard: string): Promise<string | null> {
    const views = this.#clusters.flatMap(({ name, observation }) =>
      (observation?.shards ?? []).filter((view) => `${name}-${view.name}` === shard),
    );
    return Promise.resolve(views[0]?.primary?.name ?? null);
  }

  async recover(isLast: boolean): Promise<void> {
    const healedMs = Date.now();
    await this.#untilHealthy();
    if (this.#options.options.upgrade && isLast) await this.#finishUpgrade();
    await this.#untilChangesApply();
    await this.#timeProbe.untilTimeIsRight();
    await this.#untilReplicated(healedMs);
    await this.#apply({ active: this.#desired.offered });
    this.#intact = new Set(this.hosts().map(({ shard }) => shard));
  }

  async compareCopies(): Promise<void> {
    const { folder, timeline } = this.#options;
    const { active, offered } = this.#desired;
    await this.#timeProbe.finish();
    await this.#consumer.compare(
      () => this.#applicationKeys(),
      () => this.#backfill(),
    );
    const timeMs = Date.now();
    await this.#untilReplicated(timeMs);
    const keys = join(folder, 'archive-key');
    writeFile(keys, keyFile(active, offered));
    const manifest = writeManifest(folder, 'restored', this.#desired);
    const time = new Date(timeMs).toISOString();
    await compareCopies({
      timeline,
      hasTiering: this.#options.options.workloads.includes('documents'),
      main: this.#main,
      standby: this.#standby,
      restore: [join(folder, 'volume.archive'), 'main', manifest, '--at', time, '--key-file', keys],
      restoreInto: join(folder, 'restore'),
      logIn: (address, ca) => this.#logIn('admin', address, ca),
    });
  }

  async stop(keepsData: boolean): Promise<void> {
    await Promise.all([this.#consumer.stop(), this.#timeProbe.stop()]);
    await Promise.all(this.#clusters.map((cluster) => cluster.stop()));
    await this.#members.close();
    if (!keepsData) rmSync(this.#options.folder, { recursive: true });
  }

  async reshard(): Promise<string> {
    const numShards = this.#desired.numShards === 2 ? 3 : 2;
    if (numShards < this.#desired.numShards) this.#scaleInCount++;
    await this.#apply({ numShards });
    return `to ${numShards} shards`;
  }

  async rotate(): Promise<string> {
    const offered = this.#desired.active + 1;
    await this.#apply({ offered });
    for (const cluster of this.#clusters) {
      const files = clusterFiles(this.#options.folder, cluster.name);
      replaceFile(files.encryptionKey, keyFile(offered, offered));
      await renewCertificates(cluster, files);
    }
    return `certificates, passwords and encryption keys, to generation ${offered}`;
  }

  upgradeOne(): string {
    const [name = ''] = this.#members.outdated;
    this.#members.upgrade(name);
    return name;
  }

  killCompanion(seed: number): string {
    const name = pick(new Prng(seed), ['archiver', 'replicator']);
    return this.#members.signal(name, 'SIGKILL') ? name : '';
  }

  setClock({ name }: Host, offsetMs: number): void {
    this.#members.setClock(name, offsetMs);
  }

  mayLoseVolume({ shard }: Host): boolean {
    return this.#intact.delete(shard);
  }

  get #clusters(): LocalCluster[] {
    return [this.#standby, this.#main];
  }

  get #seenMembers(): SeenMember[] {
    const shards = this.#clusters.flatMap(({ observation }) => observation?.shards ?? []);
    return shards.flatMap(({ members }) => members);
  }

  async #applicationKeys(): Promise<string[]> {
    const keys: string[] = [];
    for (const address of await primariesOf(this.#main)) {
      const connection = await this.#logIn('admin', address, this.#main.ca ?? '');
      const pages = await Array.fromAsync(scanApplication(connection)).finally(() =>
        connection.close(),
      );
      keys.push(...pages.flat());
    }
    return keys;
  }

  async #backfill(): Promise<void> {
    const access = { password: passwordOf('admin', this.#desired.active), ca: this.#main.ca ?? '' };
    const endpoint = urlEndpoint(`rediss://admin@${await this.route.guess()}`, access);
    await backfillCapture(endpoint, CAPTURE.name, () => {});
  }

  #create(role: keyof typeof BASE_PORTS): LocalCluster {
    const { folder } = this.#options;
    const cluster: LocalCluster = new LocalCluster({
      definition: define(folder, role, this.#desired),
      directory: folder,
      basePort: BASE_PORTS[role],
      readyWithinMs: PATIENCE_MS,
      memberProgram: this.#members.launcher,
      nodeOptions: NODE_OPTIONS,
      onEvent: (event) => this.#onEvent(cluster, event),
    });
    return cluster;
  }

  #onEvent(cluster: LocalCluster, event: ClusterEvent): void {
    const { timeline } = this.#options;
    this.#members.onEvent(cluster, event);
    if (event.type === 'gone') this.#intact.delete(event.name.replace(/-\d+$/, ''));
    // No fault damages synced data, or lasts long enough for the liveness probe.
    if (['blocked', 'damaged', 'stuck', 'disk-gone'].includes(event.type)) {
      timeline.violation(`${cluster.name}: ${JSON.stringify(event)}`);
    } else if ('message' in event) timeline.log(`${cluster.name}: ${event.message}`);
  }

  async #apply(change: Partial<Desired>): Promise<void> {
    this.#desired = { ...this.#desired, ...change };
    await this.#standby.follow(define(this.#options.folder, 'standby', this.#desired));
    await this.#main.follow(define(this.#options.folder, 'main', this.#desired));
  }

  /** The workloads' data keeps growing, so the size checks may refuse any scale-in but the first. */
  async #revertRefusedScaleIn(): Promise<void> {
    const isTooLarge = this.#main.observation?.refused.includes('cannot spill') === true;
    if (!isTooLarge || this.#scaleInCount < 2 || this.#desired.numShards !== 2) return;
    this.#options.timeline.log(`reverting a refused scale-in, ${await this.reshard()}`);
  }

  #untilHealthy(): Promise<void> {
    return eventually('all members to be ready and resharding to end', async () => {
      await Promise.all(this.#clusters.map((cluster) => cluster.refresh()));
      await this.#revertRefusedScaleIn();
      const reasons = this.#clusters.flatMap(({ observation: seen }) =>
        seen === null ? 'no status' : [...seen.missing, ...seen.changing, seen.refused],
      );
      return reasons.filter((reason) => reason !== '').join('; ');
    });
  }

  /** A fault only requests resharding or a rotation. The new passwords are tested by the clients. */
  #untilChangesApply(): Promise<void> {
    return eventually('the requested shards and certificates', async () => {
      await this.#untilHealthy();
      const count = this.#main.observation?.shards.length;
      if (count !== this.#desired.numShards) return `the cluster has ${count} shards`;
      const names = await Promise.all(
        this.#clusters.map((one) =>
          withOldCertificate(one, clusterFiles(this.#options.folder, one.name)),
        ),
      );
      return names
        .flat()
        .map((name) => `${name} has its old certificate`)
        .join('; ');
    });
  }

  async #finishUpgrade(): Promise<void> {
    const untilCurrent = (names: readonly string[]): Promise<void> =>
      eventually('the upgraded members to report this version', async () => {
        await this.#untilHealthy();
        return this.#seenMembers
          .filter(({ name, status }) => names.includes(name) && status?.version !== own.version)
          .map(({ name }) => name)
          .join(', ');
      });
    for (const name of this.#members.outdated) {
      this.#members.upgrade(name);
      await untilCurrent([name]);
    }
    await untilCurrent(this.#seenMembers.map(({ name }) => name));
    this.#options.timeline.pass(`All members were upgraded to ${own.version}.`);
  }

  async #untilArchived(timeMs: number): Promise<void> {
    const { archiving } = this.#main;
    const gaps = (): readonly object[] => archiving.status?.gaps ?? [];
    await eventually('the archive to reach the present', () => {
      const isCurrent = archiving.status?.windows.some(({ toMs }) => toMs > timeMs) === true;
      return isCurrent || gaps().length > 0 ? '' : JSON.stringify(archiving.status);
    });
    if (gaps().length > 0) throw new Error(`the archive has gaps: ${JSON.stringify(gaps())}`);
  }

  async #untilReplicated(timeMs: number): Promise<void> {
    await this.#untilArchived(timeMs);
    await eventually('the standby to catch up', () => {
      const { status } = this.#standby.following;
      const isCurrent = status?.streams?.every(({ time }) => Date.parse(time) > timeMs);
      return isCurrent === true ? '' : JSON.stringify(status);
    });
  }

  async #logIn(user: UserName, address: string, ca: string): Promise<Connection> {
    const socket = await openSocket(address, { ca, names: [LOOPBACK] }, CONNECT_TIMEOUT_MS);
    const connection = new Connection(socket, address);
    try {
      await inTime(
        connection,
        connection.call(['AUTH', user, passwordOf(user, this.#desired.active)]),
      );
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }
}
