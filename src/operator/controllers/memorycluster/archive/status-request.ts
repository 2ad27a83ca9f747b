/** Requests an archiver's status. The body is checked, because a bad value would block every status update. */
import { get } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { GAP_REASONS } from '#api/point-in-time.ts';
import type { ArchiverStatus } from '#backup/catalog/archiver.ts';
import { isRecord } from '#kube/object.ts';

const TIMEOUT_MS = 3000;
const MAX_BODY_CHARACTERS = 2 ** 22;
const MAX_TIME_MS = Date.UTC(9999, 0);

type Check = (value: unknown) => boolean;

const isTime: Check = (value) => typeof value === 'number' && Math.abs(value) <= MAX_TIME_MS;

function text(maxLength = Infinity): Check {
  return (value) => typeof value === 'string' && value.length <= maxLength;
}

function orNull(check: Check): Check {
  return (value) => value === null || check(value);
}

function record(fields: Readonly<Record<string, Check>>): Check {
  return (value) =>
    isRecord(value) && Object.entries(fields).every(([name, check]) => check(value[name]));
}

function records(fields: Readonly<Record<string, Check>>): Check {
  return (value) => Array.isArray(value) && value.every(record(fields));
}

const isStatus = record({
  clusterId: text(),
  windows: records({ fromMs: isTime, toMs: isTime }),
  gaps: records({
    fromMs: isTime,
    toMs: orNull(isTime),
    shard: text(63),
    reason: (value) => GAP_REASONS.some((reason) => reason === value),
  }),
  lagMs: isTime,
  shards: records({ name: text(), state: text(), timeMs: isTime }),
  base: text(1024),
  error: orNull(record({ message: text() })),
});

export async function requestStatus(host: string, port: number): Promise<ArchiverStatus> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host, port, path: '/status', agent: false, signal }, resolve).on('error', reject);
  });
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) {
    body += String(chunk);
    if (body.length > MAX_BODY_CHARACTERS) throw new Error('its status is too large');
  }
  if (response.statusCode !== 200) throw new Error(`HTTP status ${String(response.statusCode)}`);
  const status: unknown = JSON.parse(body);
  if (!isStatus(status)) throw new Error('its status has an unknown format');
  return status as ArchiverStatus;
}
