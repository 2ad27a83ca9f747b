/**
 * Registers three Nodes without machines, one in each zone, and acts as their scheduler and kubelet: it binds the pods
 * of one namespace, starts a stand-in for each, and reports the pod as running. Claims name a volume that does not
 * exist, which keeps Kubernetes from provisioning one.
 */
import { crc32 } from 'node:zlib';
import { ANNOTATIONS, identityConfigMapName, LABELS } from '#api/names.ts';
import { claimName, peerTlsSecretName, podName, servingSecretName } from '#api/names.ts';
import { IDENTITY_KEY } from '#control/resources/secrets.ts';
import { memberName, parseMemberName } from '#control/topology/members.ts';
import { type KubeClient, PATCH } from '#kube/client.ts';
import { type KindName, pathOf } from '#kube/kinds.ts';
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { Reflector } from '#kube/reflector.ts';
import { secretText } from '#operator/controllers/secrets.ts';
import { Sequence } from '#service/concurrency/concurrency.ts';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { StandIn, type StandInShard, Traffic } from './stand-in.ts';

export const NAMESPACE = 'bench-operator';
export const ZONES = ['stand-in-a', 'stand-in-b', 'stand-in-c'];
/** The label and the taint of the nodes. */
const MARK = 'holdfast.dev/stand-in';
const WORKERS = 16;
const HEARTBEAT_MS = 3000;

/** The fields of a MemoryCluster's spec that place its members on these nodes. */
export const PLACEMENT = {
  scheduling: {
    nodeSelector: { [MARK]: 'true' },
    tolerations: [{ operator: 'Exists' }],
  },
  storage: { storageClassName: 'stand-in' },
};

export async function watch(client: KubeClient, kind: KindName): Promise<Reflector> {
  const ignore = (): void => undefined;
  const observer = { watchRestarted: ignore, relisted: ignore, cacheMissed: ignore };
  const log = { debug: ignore, warn: console.error };
  const reflector = new Reflector({ client, kind, namespace: NAMESPACE, log, observer });
  reflector.start();
  await reflector.whenSynced();
  return reflector;
}

export async function apply(client: KubeClient, object: KubeObject): Promise<void> {
  await client.request({
    method: 'PATCH',
    path: pathOf(object.kind as KindName, object.metadata.namespace, object.metadata.name),
    query: { fieldManager: 'bench', force: 'true' },
    contentType: PATCH.apply,
    body: object,
  });
}

function isMarkedUnready(pod: KubeObject | undefined): boolean {
  return listAt(pod, 'status', 'conditions').some(
    (one) => stringAt(one, 'type') === 'Ready' && stringAt(one, 'status') === 'False',
  );
}

export class FakeNodes {
  readonly traffic = new Traffic();
  /** By member name. */
  readonly standIns = new Map<string, StandIn>();
  readonly #client: KubeClient;
  readonly #pods: Reflector;
  readonly #shards = new Map<string, StandInShard>();
  /** The version of the certificates that each stand-in has loaded. */
  readonly #loaded = new Map<string, string>();
  /** The records of the shards that an earlier run formed, by the name of their ConfigMap. */
  readonly #records = new Map<string, string>();
  /** The changes of one pod are handled in order. */
  readonly #workers = Array.from({ length: WORKERS }, () => new Sequence());

  constructor(client: KubeClient, pods: Reflector) {
    this.#client = client;
    this.#pods = pods;
  }

  /** Resolves when the existing pods have their stand-ins. */
  async start(): Promise<void> {
    for (const zone of ZONES) await this.#register(zone);
    await this.#heartbeat();
    setInterval(() => void this.#heartbeat().catch(console.error), HEARTBEAT_MS);
    for (const map of (await this.#client.list('ConfigMap', NAMESPACE)).items) {
      this.#records.set(map.metadata.name, stringAt(map, 'data', IDENTITY_KEY));
    }
    const enqueue = (pod: KubeObject): Promise<void> =>
      this.#workers[crc32(pod.metadata.name) % WORKERS].run(() => this.#sync(pod));
    this.#pods.onChange((change, pod) => void (change === 'set' && enqueue(pod)));
    await Promise.all(this.#pods.cache.all().map(enqueue));
  }

  podOf({ member }: StandIn): KubeObject | undefined {
    return this.#pods.cache.get(`${NAMESPACE}/${podName(member.name)}`);
  }

  async reportReady({ member }: StandIn, isReady: boolean, more: object = {}): Promise<void> {
    const lastTransitionTime = new Date().toISOString();
    const conditions = ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map((type) => {
      const status = isReady || !type.endsWith('Ready') ? 'True' : 'False';
      return { type, status, lastTransitionTime };
    });
    await this.#patchStatus('Pod', podName(member.name), { conditions, ...more });
  }

  async #register(name: string): Promise<void> {
    const labels = {
      [MARK]: 'true',
      'kubernetes.io/hostname': name,
      'topology.kubernetes.io/zone': name,
    };
    const spec = { taints: [{ key: MARK, effect: 'NoSchedule' }] };
    await apply(this.#client, { apiVersion: 'v1', kind: 'Node', metadata: { name, labels }, spec });
  }

  async #heartbeat(): Promise<void> {
    const ready = { type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() };
    await Promise.all(
      ZONES.map((name) => this.#patchStatus('Node', name, { conditions: [ready] })),
    );
  }

  async #sync(pod: KubeObject): Promise<void> {
    const { labels = {}, annotations = {}, deletionTimestamp } = pod.metadata;
    const member = parseMemberName(labels[LABELS.member] ?? '');
    if (member === undefined || deletionTimestamp !== undefined) return;
    const { name, cluster, kind } = member;
    const known = this.standIns.get(name);
    // Kubernetes marks the pods of a node as not ready if its heartbeats stop for a while.
    if (known?.state === 'running' && isMarkedUnready(this.podOf(known))) {
      await this.reportReady(known, true);
    }
    const version = annotations[ANNOTATIONS.certificates] ?? '';
    if (this.#loaded.get(name) === version) return;
    this.#loaded.set(name, version);
    const standIn =
      known ?? new StandIn(member, this.#shardOf(cluster, member.shard), this.traffic);
    const secret = (one: string) => this.#client.get('Secret', NAMESPACE, one);
    const peer = await secret(peerTlsSecretName(cluster, name));
    const serving = kind === 'data' ? await secret(servingSecretName(cluster)) : null;
    const [certificate, key, ca] = ['tls.crt', 'tls.key', 'ca.crt'].map((one) =>
      secretText(peer, one),
    );
    standIn.load({ certificate, key, ca }, secretText(serving, 'tls.crt'));
    if (known !== undefined) return;
    if (labels[LABELS.role] === 'primary') standIn.shard.primary = name;
    const count = this.standIns.set(name, standIn).size;
    const given = stringAt(pod, 'status', 'podIP');
    const ip = given || `127.77.${Math.floor(count / 250)}.${1 + (count % 250)}`;
    await standIn.listen(ip);
    if (given === '') await this.#run(standIn, ip);
    else if (isMarkedUnready(pod)) await this.reportReady(standIn, true);
  }

  /** Binds the pod to the node in the zone that the operator recorded on its claim, and reports it as running. */
  async #run(standIn: StandIn, ip: string): Promise<void> {
    const name = podName(standIn.member.name);
    const volumeName = claimName(standIn.member.name, 1);
    const claim = await this.#client.merge('PersistentVolumeClaim', NAMESPACE, volumeName, {
      spec: { volumeName },
    });
    const target = { kind: 'Node', name: claim.metadata.annotations?.[ANNOTATIONS.zone] };
    await this.#client.request({
      method: 'POST',
      path: pathOf('Pod', NAMESPACE, name, 'binding'),
      body: { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target },
    });
    await this.reportReady(standIn, true, { phase: 'Running', podIP: ip, podIPs: [{ ip }] });
  }

  #shardOf(cluster: string, name: string): StandInShard {
    const key = identityConfigMapName(cluster, name);
    const shard = this.#shards.get(key) ?? {
      members: [],
      record: JSON.parse(this.#records.get(key) ?? 'null') as BootstrapRecord | null,
      primary: memberName(cluster, name, 'data', 1),
      term: 1,
      settingsRevision: 0,
    };
    this.#shards.set(key, shard);
    return shard;
  }

  async #patchStatus(kind: KindName, name: string, status: object): Promise<void> {
    const path = pathOf(kind, NAMESPACE, name, 'status');
    await this.#client.request({
      method: 'PATCH',
      path,
      contentType: PATCH.merge,
      body: { status },
    });
  }
}
