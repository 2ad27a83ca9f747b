/**
 * Tracks the names and addresses of this shard's members, and builds the descriptor that gossip distributes (the
 * shard's slots, primary and members). The sources are the bootstrap record, the operator's address hints and the hello
 * that a member sends when it connects; the newest information wins. Safety never depends on an address.
 *
 * The log records only memberIds, in Raft's config entries. A member's name and kind (data member or log member) are
 * not logged, because correctness does not depend on them. A leader picks a switchover target only among reachable
 * members, and these have declared their kind in their hello. Names serve for display and to look up the host that is
 * advertised to clients.
 */
import { CLIENT_LISTENER, SENTINEL_LISTENER } from '#protocol/slots/descriptor.ts';
import type { Endpoint, MemberDescriptor, ShardDescriptor } from '#protocol/slots/descriptor.ts';
import type { LinksDown } from '#node/cluster/links-down.ts';
import type { Raft } from '#node/raft/raft.ts';
import { EXTERNAL_LISTENER } from '#node/session/connection/connection.ts';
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
  /** The Sentinel port; 0 if the member has none; absent if the source does not report it. */
  readonly sentinelPort?: number;
  /** The highest format level that the member reads; absent if the source does not report it. */
  readonly formatLevel?: number;
}

/** The address of a member's heartbeat thread. */
export interface HeartbeatAddress {
  readonly memberId: string;
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** The addresses that the operator assigns to a member. */
export interface ClientAddresses {
  /** The host for clients, if it differs from the host for peers. */
  readonly host: string | undefined;
  /** The address for clients outside Kubernetes. Without one, the member is not advertised to them. */
  readonly external: Pick<Endpoint, 'host' | 'port'> | undefined;
}

export interface DirectoryOptions {
  readonly shard: string;
  readonly ownership: Ownership;
  /** Clients use TLS for all members or for none. */
  readonly clientTls: boolean;
  /** The primary marks a member offline after this many milliseconds without contact. */
  readonly offlineMs: number;
  /** The primary marks these members offline at once. */
  readonly linksDown?: () => LinksDown;
}

/** The interval between checks of which members are online. Changes of term, members or slots are seen immediately. */
const CHECK_MS = 100;
/** The gap between ticks that counts as a pause, as a fraction of `offlineMs`. A resting member has shorter gaps. */
const PAUSE_FRACTION = 0.75;

export class Directory {
  /** Increases with each update. */
  revision = 0;
  /** The memberIds of the log members. */
  readonly logMembers = new Set<string>();
  /** The format level that each member has reported, by memberId. */
  readonly formatLevels = new Map<string, number>();
  readonly #options: DirectoryOptions;
  readonly #members = new Map<string, MemberAddress>();
  /** By member name. */
  #clientAddresses: ReadonlyMap<string, ClientAddresses> = new Map();
  #version = 0;
  #published = '';
  /** The time and inputs of the last check, so that most ticks can skip it. */
  #checkedAtMs = Number.NEGATIVE_INFINITY;
  #checkedTerm = 0;
  #checkedConfigIndex = 0;
  #checkedSlots: Ownership['ranges'] = [];
  /** The time of the last tick, and of the first tick after this process was paused or stalled. */
  #tickedAtMs = Number.POSITIVE_INFINITY;
  #resumedAtMs = Number.NEGATIVE_INFINITY;
  /** The memberIds that the last check marked offline. */
  #offline = new Set<string>();

  constructor(options: DirectoryOptions) {
    this.#options = options;
  }

  /** Merges information about a member. Missing fields keep their values. */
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
    this.#checkedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Sets the addresses for clients, by member name. Other members advertise their peer host. */
  setClientAddresses(addresses: ReadonlyMap<string, ClientAddresses>): void {
    this.#clientAddresses = addresses;
    this.#checkedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns '' for an unknown member. */
  nameOf(memberId: string): string {
    return this.#members.get(memberId)?.name ?? '';
  }

  /** Returns the known heartbeat addresses of all other current members. */
  heartbeatAddresses(raft: Raft): HeartbeatAddress[] {
    const { voters, learners } = raft.membership;
    const found: HeartbeatAddress[] = [];
    for (const memberId of [...voters, ...learners]) {
      const known = this.#members.get(memberId);
      if (memberId === raft.id || known === undefined || known.pulsePort === 0) continue;
      found.push({ memberId, name: known.name, host: known.host, port: known.pulsePort });
    }
    return found;
  }

  /** Returns the shard's descriptor for the time before its first primary has published one. */
  initial(voters: readonly string[]): ShardDescriptor {
    return this.#descriptor(0, '', voters, () => ({ role: 'unknown', state: 'loading' }));
  }

  /** The new descriptor if this member leads and something has changed since the last one. Call it at each tick. */
  changed(raft: Raft, nowMs: number): ShardDescriptor | null {
    if (nowMs - this.#tickedAtMs > this.#options.offlineMs * PAUSE_FRACTION)
      this.#resumedAtMs = nowMs;
    this.#tickedAtMs = nowMs;
    if (raft.role !== 'leader') {
      this.#published = '';
      this.#checkedTerm = 0;
      return null;
    }
    const { term, configIndex } = raft;
    const { ranges } = this.#options.ownership;
    const isSameConfig = configIndex === this.#checkedConfigIndex && ranges === this.#checkedSlots;
    const same = term === this.#checkedTerm && isSameConfig;
    if (same && nowMs - this.#checkedAtMs < CHECK_MS) return null;
    this.#checkedAtMs = nowMs;
    this.#checkedTerm = term;
    this.#checkedConfigIndex = configIndex;
    this.#checkedSlots = ranges;
    this.#offline = this.#findOffline(raft, nowMs);
    const { voters, learners } = raft.membership;
    const statusOf = (
      id: string,
      kind: 'data' | 'log',
    ): Pick<MemberDescriptor, 'role' | 'state'> => {
      if (id === raft.id) return { role: kind === 'log' ? 'log' : 'primary', state: 'online' };
      const role = learners.includes(id) ? 'learner' : kind === 'log' ? 'log' : 'replica';
      return { role, state: this.#offline.has(id) ? 'offline' : 'online' };
    };
    const next = this.#descriptor(raft.term, raft.id, [...voters, ...learners], statusOf);
    const content = JSON.stringify(next);
    if (content === this.#published) return null;
    this.#published = content;
    this.#version++;
    return { ...next, version: this.#version };
  }

  /**
   * Silence during this member's own pause does not count. Clients refresh their slot maps right after such a pause,
   * and a client that sees no replica has nobody to ask when the primary fails.
   */
  #findOffline(raft: Raft, nowMs: number): Set<string> {
    const { offlineMs, linksDown } = this.#options;
    const hasResumed = nowMs - this.#resumedAtMs <= offlineMs;
    const gone = raft.progress().filter(({ id, lastContactMs }) => {
      const isSilent = nowMs - lastContactMs > offlineMs && (!hasResumed || this.#offline.has(id));
      return isSilent || linksDown?.().has(id) === true;
    });
    return new Set(gone.map(({ id }) => id));
  }

  #descriptor(
    term: number,
    primary: string,
    ids: readonly string[],
    statusOf: (id: string, kind: 'data' | 'log') => Pick<MemberDescriptor, 'role' | 'state'>,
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
        ...statusOf(id, kind),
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

  /** The first endpoint is the one for clients. */
  #endpointsOf({ name, kind, host, clientPort, sentinelPort = 0 }: MemberAddress): Endpoint[] {
    if (kind === 'log' || clientPort === 0) return [];
    const { ownership, clientTls: tls } = this.#options;
    const assigned = this.#clientAddresses.get(name);
    const location = { host: assigned?.host ?? host, tls };
    const endpoints = [{ listener: CLIENT_LISTENER, port: clientPort, ...location }];
    if (sentinelPort !== 0 && ownership.isWhole) {
      endpoints.push({ listener: SENTINEL_LISTENER, port: sentinelPort, ...location });
    }
    if (assigned?.external !== undefined) {
      endpoints.push({ listener: EXTERNAL_LISTENER, ...assigned.external, tls });
    }
    return endpoints;
  }
}
