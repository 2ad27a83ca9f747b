/** Requests a replicator's status, its cutover check and the fence of its source. */
import { createHash } from 'node:crypto';
import { type Check, oneOf, orNull, record, records, requestJson, text } from './request.ts';
import { FENCE_TOKEN_PREFIX } from '#protocol/replicator/config.ts';
import {
  CUTOVER_TIMEOUT_MS,
  type CutoverCheck,
  type CutoverStep,
  type ReplicatorStatus,
} from '#protocol/replicator/status.ts';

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
  fence: (value) => value === undefined || text()(value),
});

const isReady = record({
  ...ORIGIN,
  result: oneOf(['ready']),
  token: text(1024),
  isUnverified: oneOf([undefined, true, false]),
});
const isNotReady = record({ ...ORIGIN, ...PROBLEM, result: oneOf(['waiting', 'refused']) });
const isCutover: Check = (value) => isReady(value) || isNotReady(value);

export async function requestReplicatorStatus(
  host: string,
  port: number,
): Promise<ReplicatorStatus> {
  return (await requestJson(host, port, '/status', isStatus)) as ReplicatorStatus;
}

/** Returns null after `unfence`. Only the steps that change the source need the content of the spool's key file. */
export async function requestCutover(
  host: string,
  port: number,
  step: CutoverStep,
  spoolKey: string,
): Promise<CutoverCheck | null> {
  const workMs = CUTOVER_TIMEOUT_MS;
  if (step === 'check')
    return (await requestJson(host, port, '/cutover', isCutover, { workMs })) as CutoverCheck;
  const token = createHash('sha256').update(`${FENCE_TOKEN_PREFIX}${spoolKey}`).digest('hex');
  // A replicator that has no fence ignores the token of `/cutover`.
  const path = step === 'fence' ? '/fence' : '/cutover';
  if (step !== 'unfence')
    return (await requestJson(host, port, path, isCutover, { token, workMs })) as CutoverCheck;
  await requestJson(host, port, '/unfence', record({}), { token });
  return null;
}
