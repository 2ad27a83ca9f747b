/**
 * Builds Redis Cluster redirects for slots that this member does not serve: to another shard known from gossip, or to
 * this shard's primary. A member can advertise one address for each listener, so a redirect names the target's address
 * for the same listener through which the client connected here.
 */
import { endpointOf } from '#protocol/slots/descriptor.ts';
import type { ShardDescriptor } from '#protocol/slots/descriptor.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Refusal } from '#node/session/host.ts';

export interface RoutesOptions {
  readonly shard: string;
  readonly memberId: string;
  /** The slots of all shards, from gossip. */
  readonly map: SlotMap;
  /** memberId of this shard's leader, '' when unknown. */
  readonly leader: () => string;
  /** This member has caught up, so it knows which slots its shard owns. */
  readonly isInformed: () => boolean;
}

export class Routes {
  readonly #options: RoutesOptions;

  constructor(options: RoutesOptions) {
    this.#options = options;
  }

  /** `MOVED` to this shard's primary, or null when it is not known. */
  toPrimary(listener: string): Refusal | null {
    const { map, shard, leader } = this.#options;
    return moved(map.shard(shard), leader(), listener);
  }

  /** `MOVED` to the primary of the shard that owns `slot`, else `CLUSTERDOWN`. */
  toOwner(slot: number, listener: string): Refusal {
    const { map, shard, memberId, leader } = this.#options;
    const descriptor = map.advertisedOwnerOf(slot);
    if (descriptor === null) return UNBOUND;
    // This member's log and gossip may disagree about this shard. Never redirect a client to this same member.
    const primary = descriptor.shard === shard ? leader() : descriptor.primary;
    if (primary === memberId) return UNBOUND;
    // Unapplied entries may assign the slot to this shard, in which case the client would be redirected back.
    if (descriptor.shard !== shard && !this.#options.isInformed()) return NO_PRIMARY;
    return moved(descriptor, primary, listener) ?? NO_PRIMARY;
  }
}

/** Parks the command. The host retries it when the situation may have changed. */
export const PARK: Refusal = { kind: 'park' };
const UNBOUND: Refusal = { kind: 'error', line: ERRORS.clusterDownUnbound };
const NO_PRIMARY: Refusal = { kind: 'error', line: ERRORS.clusterDownPrimaryUnknown };

function moved(
  descriptor: ShardDescriptor | undefined,
  memberId: string,
  listener: string,
): Refusal | null {
  const member = descriptor?.members.find((candidate) => candidate.memberId === memberId);
  const endpoint = member && endpointOf(member, listener);
  if (endpoint === undefined) return null;
  return { kind: 'moved', endpoint: `${endpoint.host}:${endpoint.port}` };
}
