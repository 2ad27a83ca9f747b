/** Models the process of a member: the Secrets that it has loaded, and its admin API. */
import { isDeepStrictEqual } from 'node:util';
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { inspect, signerOf } from '#control/pki/inspect.ts';
import { itemNamed, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type {
  BootstrapRecord,
  MemberStatus,
  MembershipRequest,
  MigrationRequest,
  PeerHint,
  Settings,
  SwitchoverRequest,
} from '#protocol/admin/wire.ts';
import { keyFingerprint } from '#protocol/auth/key-fingerprint.ts';
import { parseBytes } from '#protocol/config/option.ts';
import { secretText, type Store } from '../kubernetes/store.ts';
import { type Credentials, type PodReply, type PodRequest } from '../platform/platform.ts';
import { count, type Disk, Shard } from './shard.ts';

export function keysOf(secret: KubeObject | undefined): string[] {
  return secretText(secret, 'key')
    .split('\n')
    .filter((line) => line !== '');
}

export function secretOf(
  store: Store,
  pod: KubeObject | undefined,
  volume: string,
): KubeObject | undefined {
  return store.get(
    'Secret',
    stringAt(itemNamed(volume, pod, 'spec', 'volumes'), 'secret', 'secretName'),
  );
}

export class Member {
  readonly disk: Disk;
  /** Set once the member must restart with a new memberId. */
  isSetAside = false;
  readonly #shards: Shard[];
  readonly #maxmemoryBytes: number;
  readonly #certificates = { peerNotAfter: '', clientNotAfter: '' };
  #peer: Credentials = { cert: '', ca: '' };
  #trusted: Credentials | undefined;
  #keyFile: readonly string[] = [];
  #neededKeys: readonly string[] = [];
  #hint: PeerHint | undefined;

  constructor(pod: KubeObject, disk: Disk, shards: Shard[]) {
    const [container] = listAt(pod, 'spec', 'containers');
    const args = listAt(container, 'args');
    this.disk = disk;
    this.#shards = shards;
    this.#maxmemoryBytes = parseBytes(String(args[args.indexOf('--maxmemory') + 1])) || 2 ** 28;
  }

  get hasQuorum(): boolean {
    const { isOpen, shard, log } = this.disk;
    return isOpen && Boolean(shard?.leader) && log === shard?.log;
  }

  get isReady(): boolean {
    const { log, memberId } = this.disk;
    return this.hasQuorum && log?.settings !== null && log?.voters.includes(memberId) === true;
  }

  /** Loads the mounted Secrets. The files of a deleted Secret stay. */
  load(store: Store, pod: KubeObject): void {
    const [peer, client, keys] = ['peer-tls', 'client-tls', 'encryption'].map((volume) =>
      secretOf(store, pod, volume),
    );
    const expiryOf = (secret: KubeObject) =>
      inspect(secretText(secret, 'tls.crt')).notAfter.toISOString();
    if (peer !== undefined) {
      this.#peer = { cert: secretText(peer, 'tls.crt'), ca: secretText(peer, 'ca.crt') };
      this.#certificates.peerNotAfter = expiryOf(peer);
    }
    if (client !== undefined) this.#certificates.clientNotAfter = expiryOf(client);
    if (keys === undefined) return;
    this.#keyFile = keysOf(keys);
    this.#need([...new Set([...this.disk.keys, this.#keyFile[0]])]);
  }

  /** Rewrites the files whose key is no longer in the key file. Returns true if there were any. */
  rewrite(): boolean {
    const kept = this.disk.keys.filter((key) => this.#keyFile.includes(key));
    if (kept.length === this.disk.keys.length) return false;
    this.#need(kept);
    return true;
  }

  #need(keys: readonly string[]): void {
    this.disk.keys = keys;
    this.#neededKeys = keys
      .map((line) => line.split(' '))
      .map(([id, hex]) => keyFingerprint(id, Buffer.from(hex, 'hex')));
  }

  serve({ path, body, credentials }: PodRequest): PodReply {
    if (credentials === undefined || this.isSetAside) return null;
    // An open connection outlives the certificates of its handshake.
    if (credentials !== this.#trusted) {
      if (!signerOf(credentials.cert, this.#peer.ca) || !signerOf(this.#peer.cert, credentials.ca))
        return null;
      this.#trusted = credentials;
    }
    const { disk } = this;
    switch (path) {
      case '/v1/status':
        return this.#status();
      case '/v1/peers':
        this.#hint = (body as { members: PeerHint[] }).members.find(
          ({ name }) => name === disk.member,
        );
        return {};
      case '/v1/bootstrap':
      case '/v1/join':
        return this.#enter(body as BootstrapRecord, path === '/v1/bootstrap');
      case '/v1/set-aside':
        this.isSetAside = stringAt(body, 'memberId') === disk.memberId;
        return this.isSetAside ? {} : 'Stale';
      default:
        return disk.isOpen && disk.shard?.leader === disk
          ? serveAsLeader(disk.shard, path, body)
          : 'NotPrimary';
    }
  }

  #enter(record: BootstrapRecord, isFirst: boolean): PodReply {
    const { disk } = this;
    if (disk.shard !== null)
      return isDeepStrictEqual(disk.shard.record, record) ? {} : 'AlreadyFormed';
    if (record.voters.some(({ memberId }) => memberId === disk.memberId) !== isFirst)
      return 'NotNamed';
    if (isFirst && record.seed !== undefined && record.seed.digest !== disk.seed?.digest)
      return 'SeedMissing';
    const known = this.#shards.find((shard) => isDeepStrictEqual(shard.record, record));
    disk.shard = known ?? new Shard(record);
    if (known === undefined) this.#shards.push(disk.shard);
    disk.shard.disks.set(disk.memberId, disk);
    disk.log = disk.shard.first;
    disk.seed = null;
    return {};
  }

  #status(): MemberStatus {
    const { disk, hasQuorum } = this;
    const { member, memberId, kind, shard } = disk;
    const log = disk.isOpen ? disk.log : null;
    const leads = hasQuorum && shard?.leader === disk;
    const isPrimary = leads && kind === 'data';
    const applied = kind === 'data' ? log : null;
    const { index = 0, term = 0, configIndex = 0, voters = [], learners = [] } = log ?? {};
    const external = this.#hint?.external;
    return {
      ...UNFORMED,
      member,
      memberId,
      kind,
      term,
      configIndex,
      voters,
      learners,
      clusterId: shard?.record.clusterId ?? '',
      shard: member.split('-')[1],
      version: '1.0.0',
      formed: shard !== null,
      record: shard?.record ?? null,
      disk: {
        everFormed: shard !== null || disk.wasSetAside,
        healthy: true,
        freeBytes: 2 ** 29,
        totalBytes: 2 ** 30,
      },
      role: log === null ? 'unformed' : kind === 'log' ? 'log' : isPrimary ? 'primary' : 'replica',
      ready: this.isReady,
      leader: (hasQuorum && shard?.leader?.memberId) || '',
      lease: leads,
      quorum: hasQuorum,
      commitIndex: index,
      appliedIndex: index,
      lastIndex: index,
      lastTerm: term,
      followers: (leads ? [...voters, ...learners] : [])
        .filter((id) => id !== memberId)
        .map((id) => {
          const other = shard?.disks.get(id);
          return {
            memberId: id,
            name: other?.member ?? '',
            caughtUp: other?.isOpen === true && other.log === log,
            lostLog: false,
          };
        }),
      slots: (applied?.slots ?? []).map((range) => range.join('-')),
      settingsRevision: log?.settings?.revision ?? 0,
      following: applied?.following ?? { epoch: 0, isFollowing: false },
      keys: count(applied?.slots ?? []),
      memoryBytes: count(applied?.slots ?? []) * data.slotBytes,
      maxmemoryBytes: this.#maxmemoryBytes,
      maxResidentBytes: 0,
      clientHost: this.#hint?.clientHost ?? '',
      external: {
        listenPort: external?.listenPort ?? 0,
        error: '',
        certifiedNames: external?.names ?? [],
        address: external?.address ?? null,
      },
      certificates: this.#certificates,
      seed: disk.seed,
      moves: isPrimary
        ? { slotsToGo: shard.slotsToGo, moving: null, importing: 0, lastFailure: null }
        : null,
      retired: applied?.retired ?? false,
      neededKeys: this.#neededKeys,
    };
  }
}

/** Large enough that the operator stores an assignment of the slots. */
export const INITIAL_SLOT_BYTES = 1100;
/** All slots have the same size. */
export const data = { slotBytes: INITIAL_SLOT_BYTES };

function serveAsLeader(shard: Shard, path: string, body: unknown): PodReply {
  const { log } = shard;
  const {
    configIndex = log.configIndex,
    term = log.term,
    target,
  } = (body ?? {}) as Partial<SwitchoverRequest>;
  if (configIndex !== log.configIndex || term !== log.term) return 'Stale';
  if (path === '/v1/membership') return changeMembership(shard, body as MembershipRequest);
  if (path === '/v1/hand-over') {
    const next = shard
      .open()
      .find(
        (one) =>
          one !== shard.leader && one.kind === 'data' && one.memberId === (target ?? one.memberId),
      );
    if (next === undefined) return 'NoTarget';
    shard.lead(next);
    return { refusedWriteMs: 5 };
  }
  if (!shard.hasPrimary) return 'NotPrimary';
  switch (path) {
    case '/v1/settings': {
      const settings = body as Settings;
      if (settings.revision > (log.settings?.revision ?? 0)) shard.commit({ settings });
      return { revision: settings.revision, index: log.index };
    }
    case '/v1/moves':
      shard.goal = (body as MigrationRequest).to;
      return {};
    case '/v1/slot-sizes': {
      const bytes = new Uint16Array(SLOT_COUNT);
      for (const [first, last] of log.slots) bytes.fill(data.slotBytes, first, last + 1);
      return { bytes: [...bytes], memoryBytes: count(log.slots) * data.slotBytes };
    }
    case '/v1/retire':
      if (log.slots.length > 0) return 'HasSlots';
      if (!log.retired) shard.commit({ retired: true });
      return {};
    case '/v1/following/promote':
      shard.commit({ following: { epoch: (body as { epoch: number }).epoch, isFollowing: false } });
      return serveAsLeader(shard, '/v1/following', undefined);
    case '/v1/following':
      return { ...log.following, token: '', positions: {}, stopReason: null };
    default:
      return 'NotFound';
  }
}

function changeMembership(shard: Shard, { change, memberId }: MembershipRequest): PodReply {
  const [voters, learners] = [shard.log.voters, shard.log.learners].map((ids) =>
    ids.filter((id) => id !== memberId),
  );
  if (change === 'promote') voters.push(memberId);
  if (change === 'add-learner') learners.push(memberId);
  if (!shard.hasMajority(voters) || memberId === shard.leader?.memberId) return 'Unsafe';
  shard.commit({ voters, learners, configIndex: shard.log.index + 1 });
  return { index: shard.log.index };
}
