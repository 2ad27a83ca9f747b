/** Requests an archiver's status. */
import { GAP_REASONS } from '#api/point-in-time.ts';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import {
  isTime,
  oneOf,
  orNull,
  record,
  records,
  requestJson,
  text,
} from '#clients/companion/request.ts';

const isSplitCheck = record({ epoch: Number.isSafeInteger, split: text() });
const isStatus = record({
  clusterId: text(),
  windows: records({ fromMs: isTime, toMs: isTime }),
  gaps: records({
    fromMs: isTime,
    toMs: orNull(isTime),
    shard: text(63),
    reason: oneOf(GAP_REASONS),
  }),
  lagMs: isTime,
  shards: records({ name: text(), state: text(), timeMs: isTime }),
  base: text(1024),
  missingKeys: (value) => value === undefined || (Array.isArray(value) && value.every(text(64))),
  splitCheck: (value) => value === undefined || isSplitCheck(value),
  error: orNull(record({ message: text() })),
});

export async function requestStatus(host: string, port: number): Promise<ArchiverStatus> {
  return (await requestJson(host, port, '/status', isStatus)) as ArchiverStatus;
}
