/** The callbacks through which a simulated shard reports events to the checks, the trace and the clients. */
import type { Member } from '#node/shard/member.ts';
import type { ServingState } from '#node/shard/options.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';

export interface Observer {
  /** Called after a member was created from its disk, before it runs. */
  started(place: SimMember): void;
  /** Called after any code ran on the member. */
  looked(place: SimMember, member: Member): void;
  stateChanged(place: SimMember, state: ServingState, term: number): void;
  connected(place: SimMember, connection: SimConnection): void;
  /** Called when the member finds that its keyspace differs from the primary's at entry `index`. */
  differs(place: SimMember, index: number): void;
  /** Adds an event description to the trace. */
  note(place: SimMember, event: string): void;
}

export const NO_OBSERVER: Observer = {
  started: () => {},
  looked: () => {},
  stateChanged: () => {},
  connected: () => {},
  differs: (place, index) => {
    throw new Error(`${place.name} differs at ${index}`);
  },
  note: () => {},
};
