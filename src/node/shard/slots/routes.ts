/**
 * Where a slot is served that is not served here: by another shard, which gossip knows, or by this one's primary.
 * Makes the redirects of Redis Cluster, with the endpoint of the listener that the client came by.
 */
import { endpointOf } from '#node/cluster/descriptor.ts';
import type { ShardDescriptor } from '#node/cluster/descriptor.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import { ERRORS } from '#node/resp/errors.ts';
import type { Refusal } from '#node/session/host.ts';

export interface RoutesOptions {
  readonly shard: string;
  readonly memberId: string;
  /** Everybody's slots as gossip has them. */
  readonly map: SlotMap;
  /** memberId of this shard's leader, '' when unknown. */
  readonly leader: () => string;
  /** This member knows what its shard owns. */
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
    const descriptor = map.ownerOf(slot);
    if (descriptor === null) return UNBOUND;
    // the log here is behind what gossip knows of this shard, or ahead of it: nobody is sent to where he is
    const primary = descriptor.shard === shard ? leader() : descriptor.primary;
    if (primary === memberId) return UNBOUND;
    // the slot may be this shard's by what is still to be read of the log: whoever is sent on would come back
    if (descriptor.shard !== shard && !this.#options.isInformed()) return NO_PRIMARY;
    return moved(descriptor, primary, listener) ?? NO_PRIMARY;
  }
}

/** The host asks again when that may have changed. */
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
