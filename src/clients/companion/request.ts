/** Requests JSON from a companion. The body is checked, because a bad value would block every status update. */
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { isRecord } from '#kube/object.ts';

const TIMEOUT_MS = 3000;
const MAX_BODY_CHARACTERS = 2 ** 22;
const MAX_TIME_MS = Date.UTC(9999, 0);

export type Check = (value: unknown) => boolean;

export const isTime: Check = (value) => typeof value === 'number' && Math.abs(value) <= MAX_TIME_MS;

export function text(maxLength = Infinity): Check {
  return (value) => typeof value === 'string' && value.length <= maxLength;
}

export function orNull(check: Check): Check {
  return (value) => value === null || check(value);
}

export function record(fields: Readonly<Record<string, Check>>): Check {
  return (value) =>
    isRecord(value) && Object.entries(fields).every(([name, check]) => check(value[name]));
}

export function records(fields: Readonly<Record<string, Check>>): Check {
  return (value) => Array.isArray(value) && value.every(record(fields));
}

export function oneOf(values: readonly unknown[]): Check {
  return (value) => values.includes(value);
}

interface RequestOptions {
  /** Makes the request a POST with this bearer token. */
  readonly token?: string;
  /** The time that the companion may work on the request, which extends the timeout. */
  readonly workMs?: number;
}

export async function requestJson(
  host: string,
  port: number,
  path: string,
  check: Check,
  { token, workMs = 0 }: RequestOptions = {},
): Promise<unknown> {
  const signal = AbortSignal.timeout(TIMEOUT_MS + workMs);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const post = token && { method: 'POST', headers: { authorization: `Bearer ${token}` } };
    request({ host, port, path, agent: false, signal, ...post }, resolve)
      .on('error', reject)
      .end();
  });
  let body = '';
  for await (const chunk of response.setEncoding('utf8')) {
    body += String(chunk);
    if (body.length > MAX_BODY_CHARACTERS) throw new Error('its status is too large');
  }
  if (response.statusCode !== 200) throw new Error(`HTTP status ${String(response.statusCode)}`);
  const status: unknown = JSON.parse(body);
  if (!check(status)) throw new Error('its status has an unknown format');
  return status;
}
