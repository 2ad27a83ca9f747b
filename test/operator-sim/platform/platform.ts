/**
 * Replaces the clock, timers, randomness, HTTP and certificates of this process, so that the unchanged operator runs
 * deterministically and opens no socket. Call {@link install} before the operator is imported.
 */
import crypto from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import { registerHooks, syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import tls from 'node:tls';
import { Prng } from '#base/prng.ts';
import { X509Certificate } from './x509.ts';

export interface Credentials {
  readonly cert: string;
  readonly ca: string;
}

export interface PodRequest {
  readonly host: string;
  readonly path: string;
  readonly body: unknown;
  readonly credentials: Credentials | undefined;
}

/** A string is an error code, and null is a failed connection. */
export type PodReply = object | string | null;

const START_MS = Date.UTC(2030, 0, 7, 12);
const REFUSED = new Error('connection refused');

export const platform = {
  elapsedMs: 0,
  random: new Prng(0),
  /** Only the operator sets timers. */
  timers: new Set<{ readonly dueMs: number; readonly run: () => void }>(),
  serve: (_request: PodRequest): PodReply => null,
};

/** Runs the timers that are due. They may be late, as on a busy machine, which lets a run skip idle polls. */
export function runTimers(): void {
  for (const timer of [...platform.timers].filter(({ dueMs }) => dueMs <= platform.elapsedMs)) {
    if (platform.timers.delete(timer)) timer.run();
  }
}

export function randomHex(digits: number): string {
  let text = '';
  while (text.length < digits) text += platform.random.uint32().toString(16).padStart(8, '0');
  return text.slice(0, digits);
}

export function randomUuid(): string {
  return [8, 4, 4, 4, 12].map(randomHex).join('-');
}

export function pick<T>(items: readonly T[]): T {
  return items[platform.random.below(items.length)];
}

export function chance(probability: number): boolean {
  return platform.random.chance(probability);
}

export function install(): void {
  installTime();
  Math.random = () => platform.random.uint32() / 2 ** 32;
  Object.assign(crypto, {
    X509Certificate,
    randomUUID: randomUuid,
    randomBytes: (count: number) => Buffer.from(randomHex(2 * count), 'hex'),
  });
  const same = (_format: string, key: string) => key;
  Object.assign(crypto.webcrypto.subtle, {
    generateKey: () => {
      const key = randomHex(16);
      return { publicKey: key, privateKey: key };
    },
    exportKey: same,
    importKey: same,
  });
  Object.assign(tls, { createSecureContext: (credentials: Credentials) => credentials });
  Object.assign(http, { request });
  Object.assign(https, { request });
  syncBuiltinESMExports();
  const url = import.meta.resolve('./x509.ts');
  registerHooks({
    resolve: (specifier, context, next) =>
      next(specifier === '@peculiar/x509' ? url : specifier, context),
  });
}

function installTime(): void {
  const now = () => START_MS + platform.elapsedMs;
  const start = (run: (value: unknown) => void, delayMs: number, value?: unknown) => {
    const timer = { dueMs: platform.elapsedMs + delayMs, run: () => run(value) };
    platform.timers.add(timer);
    return timer;
  };
  Object.assign(globalThis, {
    setTimeout: start,
    clearTimeout: (timer: ReturnType<typeof start>) => platform.timers.delete(timer),
    Date: class extends Date {
      static override now = now;
      constructor(...parts: [number] | []) {
        super(...(parts.length === 0 ? ([now()] as const) : parts));
      }
    },
  });
  Object.assign(timers, {
    setTimeout: (delayMs: number) => new Promise((resolve) => start(resolve, delayMs)),
  });
  performance.now = () => platform.elapsedMs;
  const { signal } = new AbortController();
  AbortSignal.timeout = () => signal;
}

function request(
  options: { host: string; path: string; agent?: { options?: { secureContext: Credentials } } },
  onResponse: (response: object) => void,
) {
  let onError = (_error: Error): void => {};
  const sent = {
    on: (_event: 'error', listener: typeof onError) => {
      onError = listener;
      return sent;
    },
    end: (payload?: Uint8Array) => {
      const { host, path, agent } = options;
      const body: unknown = payload && JSON.parse(Buffer.from(payload).toString());
      const reply = platform.serve({
        host,
        path: path.split('?')[0],
        body,
        credentials: agent?.options?.secureContext,
      });
      if (reply === null) return onError(REFUSED);
      const text = JSON.stringify(typeof reply === 'string' ? { error: reply } : reply);
      return onResponse({
        statusCode: typeof reply === 'string' ? 409 : 200,
        headers: {},
        setEncoding: () => [text],
        on: (event: string, listener: (chunk?: Buffer) => void) => {
          if (event === 'data') listener(Buffer.from(text));
          if (event === 'end') listener();
        },
      });
    },
  };
  return sent;
}
