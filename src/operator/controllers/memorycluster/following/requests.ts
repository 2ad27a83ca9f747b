/** Requests a replicator's status and its cutover check. */
import {
  type Check,
  oneOf,
  orNull,
  record,
  records,
  requestJson,
  text,
} from '#operator/controllers/memorycluster/companions/request.ts';
import type { CutoverCheck, ReplicatorStatus } from '#replicator/protocol/status.ts';

const isCount: Check = (value) => typeof value === 'number' && value >= 0;
const ORIGIN = { clusterId: text(), epoch: isCount };
const PROBLEM = { code: text(), message: text() };

const isStatus = record({
  ...ORIGIN,
  phase: text(),
  findings: records({ ...PROBLEM, severity: oneOf(['error', 'warning']) }),
  doneBytes: isCount,
  totalBytes: isCount,
  seeds: records({ shard: text(), digest: text() }),
  error: orNull(record(PROBLEM)),
  stopReason: orNull(record({ ...PROBLEM, isInconsistent: oneOf([true, false]) })),
});

const isReady = record({
  ...ORIGIN,
  result: oneOf(['ready']),
  token: text(1024),
  demotedUntilMs: (value) => value === undefined || isCount(value),
});
const isNotReady = record({ ...ORIGIN, ...PROBLEM, result: oneOf(['waiting', 'refused']) });
const isCutover: Check = (value) => isReady(value) || isNotReady(value);

export async function requestReplicatorStatus(
  host: string,
  port: number,
): Promise<ReplicatorStatus> {
  return (await requestJson(host, port, '/status', isStatus)) as ReplicatorStatus;
}

export async function requestCutover(host: string, port: number): Promise<CutoverCheck> {
  return (await requestJson(host, port, '/cutover', isCutover)) as CutoverCheck;
}
