/** The errors for commands that this member cannot serve in its current role. */
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Denial, Refusal } from '#node/session/host.ts';

export const CLUSTER_DOWN: Refusal = { kind: 'error', line: ERRORS.clusterDownNoPrimary };
export const STALE: Refusal = { kind: 'error', line: ERRORS.clusterDownStale };
export const LOSS_BOUND: Denial = { kind: 'denied', line: ERRORS.lossBound };
export const READ_ONLY: Denial = { kind: 'denied', line: ERRORS.readOnlyReplica };
export const FOLLOWING: Denial = { kind: 'denied', line: ERRORS.following };
