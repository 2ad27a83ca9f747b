/** The callbacks through which a simulated shard reports events to the checks, the trace and the clients. */
import type { Member } from '#node/shard/member.ts';
import type { ServingState } from '#node/shard/options.ts';
import type { SimConnection } from './clients/client.ts';
import type { SimMember } from './parts/member.ts';

export interface Observer {
  /** Called after a member was created from its disk, before it runs. */
  started(node: SimMember): void;
  /** Called after any code ran on the member. */
  ran(node: SimMember, member: Member): void;
  stateChanged(node: SimMember, state: ServingState, term: number): void;
  connected(node: SimMember, connection: SimConnection): void;
  /** Called when the member finds that its keyspace differs from the primary's at entry `index`. */
  differs(node: SimMember, index: number): void;
  /** Adds an event description to the trace. */
  note(node: SimMember, event: string): void;
}

export const NO_OBSERVER: Observer = {
  started: () => {},
  ran: () => {},
  stateChanged: () => {},
  connected: () => {},
  differs: (node, index) => {
    throw new Error(`${node.name} differs at ${index}`);
  },
  note: () => {},
};
