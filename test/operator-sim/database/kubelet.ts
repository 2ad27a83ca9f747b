/** Runs the modeled programs in the pods that have a node, on the disks of their volumes. */
import { type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { Task } from '#protocol/backup/task.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import { mounted, setCondition, warn } from '../kubernetes/pods.ts';
import { CLAIM, isDeleted, KUBELET, secretText, type Store } from '../kubernetes/store.ts';
import {
  chance,
  platform,
  type PodReply,
  type PodRequest,
  randomHex,
} from '../platform/platform.ts';
import { keysOf, Member, secretOf } from './member.ts';
import { type Database, runTask, serveArchiver, serveReplicator } from './programs.ts';
import type { Disk, Shard } from './shard.ts';
import { CONTAINERS } from '#api/names.ts';

/** The kubelet updates mounted Secrets at this interval, and when the pod's annotations change. */
const SYNC_MS = 60_000;

interface Container {
  readonly name: string;
  readonly member: Member | null;
  pod: KubeObject;
  syncedMs: number;
  /** The task or configuration of a program other than a member. */
  input: string;
}

export class Kubelet implements Database {
  readonly shards: Shard[] = [];
  /** By the name of the PersistentVolume. */
  readonly disks = new Map<string, Disk>();
  readonly backups = new Map<string, object>();
  /** By the UID of the pod, which is also its address. */
  readonly containers = new Map<string, Container>();
  /** Set by each change that the store does not show. */
  isBusy = false;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
    store.listeners.add((before, after) => {
      if (after !== undefined) return;
      if (before?.kind === 'Pod') this.kill(before);
      if (before?.kind === 'PersistentVolume') this.disks.delete(before.metadata.name);
    });
  }

  memberOf(pod: KubeObject | undefined): Member | undefined {
    return this.containers.get(pod?.metadata.uid ?? '')?.member ?? undefined;
  }

  kill(pod: KubeObject): void {
    const disk = this.memberOf(pod)?.disk;
    this.containers.delete(pod.metadata.uid ?? '');
    if (disk === undefined) return;
    disk.isOpen = false;
    if (disk.shard?.leader === disk || disk.shard?.hasMajority() === false) disk.shard.lead(null);
  }

  stopPods(): void {
    for (const pod of this.#store.list('Pod'))
      if (isDeleted(pod) && this.#isDue()) this.#store.release(pod, KUBELET);
  }

  runPods(): void {
    const store = this.#store;
    for (const pod of store.list('Pod')) {
      if (
        stringAt(pod, 'spec', 'nodeName') === '' ||
        stringAt(pod, 'status', 'phase') === 'Succeeded'
      )
        continue;
      const container = this.containers.get(pod.metadata.uid ?? '') ?? this.#start(pod);
      if (container !== null) this.#run(container, pod);
    }
    for (const shard of this.shards) if (shard.step(this.shards)) this.isBusy = true;
    for (const pod of store.list('Pod')) {
      if (stringAt(pod, 'spec', 'nodeName') !== '')
        setCondition(store, pod, 'Ready', this.memberOf(pod)?.isReady === true);
    }
  }

  serve(request: PodRequest): PodReply {
    const container = this.containers.get(request.host);
    if (container === undefined) return null;
    if (container.member !== null) return container.member.serve(request);
    const config = JSON.parse(container.input) as ReplicatorConfig;
    return container.name === 'archiver'
      ? serveArchiver(this, config)
      : serveReplicator(this, config, request.path);
  }

  /** Delays some steps by a tick, so that pods start and stop in any order. */
  #isDue(): boolean {
    this.isBusy = true;
    return chance(0.85);
  }

  #start(pod: KubeObject): Container | null {
    const store = this.#store;
    const [spec] = listAt(pod, 'spec', 'containers');
    const name = stringAt(spec, 'name');
    const { uid = '' } = pod.metadata;
    const report = (phase: string, state: object): null => {
      store.patch(pod, { status: { phase, podIP: uid, containerStatuses: [{ name, state }] } });
      return null;
    };
    const missing = mounted(pod, 'secret').find(
      (secret) => store.get('Secret', secret) === undefined,
    );
    if (missing !== undefined) {
      warn(store, pod, `secret ${missing} not found`);
      return report('Pending', { waiting: { reason: 'ContainerCreating' } });
    }
    if (!stringAt(spec, 'image').startsWith('holdfast:'))
      return report('Pending', { waiting: { reason: 'ImagePullBackOff' } });
    const volume = stringAt(
      store.get(CLAIM, mounted(pod, 'persistentVolumeClaim')[0]),
      'spec',
      'volumeName',
    );
    const disk =
      name === 'holdfast' && volume !== ''
        ? (this.disks.get(volume) ?? this.#format(volume, pod.metadata.name.slice(0, -2)))
        : null;
    const keys = keysOf(secretOf(store, pod, 'encryption'));
    if (disk?.shard && !disk.keys.every((key) => keys.includes(key)))
      return report('Running', { waiting: { reason: 'CrashLoopBackOff' } });
    if (isDeleted(pod) || !this.#isDue()) return null;
    report('Running', { running: {} });
    const container = {
      name,
      pod,
      member: disk && new Member(pod, disk, this.shards),
      syncedMs: -Infinity,
      input: '',
    };
    if (disk?.shard === null) disk.keys = [];
    this.containers.set(uid, container);
    return container;
  }

  #format(volume: string, member: string): Disk {
    const kind = /-l\d+$/.test(member) ? 'log' : 'data';
    const empty = { shard: null, log: null, seed: null, keys: [], isOpen: false };
    const disk: Disk = {
      ...empty,
      volume,
      member,
      kind,
      memberId: randomHex(8),
      wasSetAside: this.disks.has(volume),
    };
    this.disks.set(volume, disk);
    return disk;
  }

  #run(container: Container, pod: KubeObject): void {
    const store = this.#store;
    const { member, name } = container;
    if (member?.rewrite()) this.isBusy = true;
    if (
      platform.elapsedMs - container.syncedMs >= SYNC_MS ||
      pod.metadata.annotations !== container.pod.metadata.annotations
    ) {
      const secret = store.get('Secret', pod.metadata.name.slice(0, -2));
      container.input =
        secretText(secret, name === CONTAINERS.backupJob ? 'task.json' : 'config.json') ||
        container.input;
      container.syncedMs = platform.elapsedMs;
      member?.load(store, pod);
    }
    container.pod = pod;
    if (member?.isSetAside) {
      this.kill(pod);
      this.#format(member.disk.volume, member.disk.member);
    } else if (member !== null) member.disk.isOpen ||= this.#isDue();
    const result =
      name === CONTAINERS.backupJob && chance(0.6)
        ? runTask(
            this,
            JSON.parse(container.input) as Task,
            keysOf(secretOf(store, pod, 'encryption')).at(0),
          )
        : null;
    if (result === null) return;
    const terminated = { exitCode: 0, message: JSON.stringify(result) };
    store.patch(pod, {
      status: { phase: 'Succeeded', containerStatuses: [{ name, state: { terminated } }] },
    });
    const job = store.get('Job', pod.metadata.name.slice(0, -2));
    if (job !== undefined) setCondition(store, job, 'Complete', true);
  }
}
