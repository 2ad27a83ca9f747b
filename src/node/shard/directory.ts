/**
 * Names and addresses of this shard's members, from whoever knows: the bootstrap record, the operator's
 * hints, and hellos on peer links (the newest word wins). Only hints: safety never depends on an address.
 *
 * The log says which memberIds there are (Raft's config entries) and nothing else of them. Names and kinds are not
 * logged: nothing that must be right rests on them. A leader that looks for a member to hand over to asks only
 * those that it hears, and who is heard has said hello with its kind; a name only tells people whom is meant.
 */
import { CLIENT_LISTENER, SENTINEL_LISTENER } from '#node/cluster/descriptor.ts';
import type { Endpoint, MemberDescriptor, ShardDescriptor } from '#node/cluster/descriptor.ts';
import type { Raft } from '#node/raft/raft.ts';
import type { Ownership } from './slots/ownership.ts';

export interface MemberAddress {
  readonly memberId: string;
  readonly name: string;
  readonly kind: 'data' | 'log';
  readonly host: string;
  readonly peerPort: number;
  /** 0 while unknown. */
  readonly clientPort: number;
  /** 0 while unknown, and for a member that has none. */
  readonly pulsePort: number;
  /** Where it answers as a Sentinel; 0: nowhere; absent where that is not said. */
  readonly sentinelPort?: number;
  /** Up to which format level it reads the log; absent where that is not said. */
  readonly formatLevel?: number;
}

/** Where the pulse of a member is. */
export interface PulseAddress {
  readonly memberId: string;
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface DirectoryOptions {
  readonly shard: string;
  readonly ownership: Ownership;
  /** Clients reach all members by TLS, or none. */
  readonly clientTls: boolean;
  /** Silence in milliseconds after which the primary calls a member offline. */
  readonly offlineMs: number;
}

/** How often it is judged who is online; a change of term, members or slots is seen at once. */
const LOOK_MS = 100;

export class Directory {
  /** Rises with all that is learnt. */
  revision = 0;
  /** memberIds of those who hold no keyspace. */
  readonly logMembers = new Set<string>();
  /** By memberId what each has said of itself. */
  readonly formatLevels = new Map<string, number>();
  readonly #options: DirectoryOptions;
  readonly #members = new Map<string, MemberAddress>();
  /** By name: where clients find a member, if not where members do. */
  #clientHosts: ReadonlyMap<string, string> = new Map();
  #version = 0;
  #published = '';
  /** What the last look was at, so that most ticks need none. */
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #lookedTerm = 0;
  #lookedConfigIndex = 0;
  #lookedSlots: Ownership['ranges'] = [];

  constructor(options: DirectoryOptions) {
    this.#options = options;
  }

  /** Takes what is said of a member; what it leaves out stays. */
  learn(address: MemberAddress): void {
    const known = this.#members.get(address.memberId);
    const clientPort = address.clientPort || (known?.clientPort ?? 0);
    const pulsePort = address.pulsePort || (known?.pulsePort ?? 0);
    const sentinelPort = address.sentinelPort ?? known?.sentinelPort ?? 0;
    this.#members.set(address.memberId, { ...address, clientPort, pulsePort, sentinelPort });
    const { memberId, formatLevel } = address;
    if (formatLevel !== undefined) this.formatLevels.set(memberId, formatLevel);
    if (address.kind === 'log') this.logMembers.add(address.memberId);
    this.revision++;
    this.#lookedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Where clients find members, by name; whoever is not among them is found where members find it. */
  setClientHosts(hosts: ReadonlyMap<string, string>): void {
    this.#clientHosts = hosts;
    this.#lookedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** '' when it was never heard of. */
  nameOf(memberId: string): string {
    return this.#members.get(memberId)?.name ?? '';
  }

  /** Where the pulses of all other present members are, as far as they have told. */
  pulses(raft: Raft): PulseAddress[] {
    const { voters, learners } = raft.membership;
    const found: PulseAddress[] = [];
    for (const memberId of [...voters, ...learners]) {
      const known = this.#members.get(memberId);
      if (memberId === raft.id || known === undefined || known.pulsePort === 0) continue;
      found.push({ memberId, name: known.name, host: known.host, port: known.pulsePort });
    }
    return found;
  }

  /** The shard as it is known before its first primary has spoken. */
  initial(voters: readonly string[]): ShardDescriptor {
    return this.#descriptor(0, '', voters, () => ({ role: 'unknown', state: 'loading' }));
  }

  /** The shard's new descriptor if this member leads and something has changed since the last one. */
  changed(raft: Raft, nowMs: number): ShardDescriptor | null {
    if (raft.role !== 'leader') {
      this.#published = '';
      this.#lookedTerm = 0;
      return null;
    }
    const { term, configIndex } = raft;
    const { ranges } = this.#options.ownership;
    const isSameConfig = configIndex === this.#lookedConfigIndex && ranges === this.#lookedSlots;
    const same = term === this.#lookedTerm && isSameConfig;
    if (same && nowMs - this.#lookedAtMs < LOOK_MS) return null;
    this.#lookedAtMs = nowMs;
    this.#lookedTerm = term;
    this.#lookedConfigIndex = configIndex;
    this.#lookedSlots = ranges;
    const contact = new Map(raft.progress().map(({ id, lastContactMs }) => [id, lastContactMs]));
    const { voters, learners } = raft.membership;
    const judge = (id: string, kind: 'data' | 'log'): Pick<MemberDescriptor, 'role' | 'state'> => {
      if (id === raft.id) return { role: kind === 'log' ? 'log' : 'primary', state: 'online' };
      const silentMs = nowMs - (contact.get(id) ?? 0);
      const role = learners.includes(id) ? 'learner' : kind === 'log' ? 'log' : 'replica';
      return { role, state: silentMs > this.#options.offlineMs ? 'offline' : 'online' };
    };
    const next = this.#descriptor(raft.term, raft.id, [...voters, ...learners], judge);
    const content = JSON.stringify(next);
    if (content === this.#published) return null;
    this.#published = content;
    this.#version++;
    return { ...next, version: this.#version };
  }

  #descriptor(
    term: number,
    primary: string,
    ids: readonly string[],
    judge: (id: string, kind: 'data' | 'log') => Pick<MemberDescriptor, 'role' | 'state'>,
  ): ShardDescriptor {
    const members: MemberDescriptor[] = [];
    for (const id of ids) {
      const known = this.#members.get(id);
      if (known === undefined) continue;
      const { name, kind, host, peerPort } = known;
      members.push({
        memberId: id,
        name,
        kind,
        ...judge(id, kind),
        peerHost: host,
        peerPort,
        endpoints: this.#endpointsOf(known),
      });
    }
    return {
      shard: this.#options.shard,
      term,
      version: 0,
      primary,
      slots: this.#options.ownership.ranges,
      members: this.#options.ownership.retired ? [] : members,
    };
  }

  /** The first is for clients. */
  #endpointsOf({ name, kind, host, clientPort, sentinelPort = 0 }: MemberAddress): Endpoint[] {
    if (kind === 'log' || clientPort === 0) return [];
    const { ownership, clientTls: tls } = this.#options;
    const place = { host: this.#clientHosts.get(name) ?? host, tls };
    const endpoints = [{ listener: CLIENT_LISTENER, port: clientPort, ...place }];
    if (sentinelPort !== 0 && ownership.isWhole) {
      endpoints.push({ listener: SENTINEL_LISTENER, port: sentinelPort, ...place });
    }
    return endpoints;
  }
}
