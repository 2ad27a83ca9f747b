/**
 * Declares the MemoryCluster fields that set limits and timeouts of members. They have no defaults in the schema, so a
 * manifest without them adds no argument to a pod. `timingOptions` depends on their bounds.
 */
import { integer } from '#api/schema/schema.ts';

const RESTARTS = 'A change restarts the members one at a time.';

export const memberLimitFields = {
  maxConnections: integer(
    `The maximum number of client connections to each data member; 10000 if omitted. A member accepts fewer if it lacks the memory. ${RESTARTS}`,
    { minimum: 100, maximum: 65_000 },
  ),
  electionTimeoutMs: integer(
    `The milliseconds without contact from the primary after which a member starts an election; 400 if omitted. A higher value tolerates longer network delays, but prolongs each failover. ${RESTARTS}`,
    { minimum: 400, maximum: 2000 },
  ),
  maxStallMs: integer(
    `The milliseconds for which one command may block a primary before the shard elects another; 5000 if omitted. A script that cannot be paused may run for half of this time. ${RESTARTS}`,
    { minimum: 3000, maximum: 20_000 },
  ),
};
