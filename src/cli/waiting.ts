/** Waits for a new Snapshot or MemoryCluster to become ready and prints its progress. It never deletes the object. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Progress } from '#cli/words/progress.ts';
import { isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import { type Kube, wantsJson, writeJson } from './kube.ts';
import { CommandError, type Flags, type ParsedFlags, UsageError } from './subcommand.ts';

const DEFAULT_TIMEOUT = '1h';

export const WAIT_OPTIONS = {
  'no-wait': { type: 'boolean', help: 'Return as soon as the object is created.' },
  timeout: {
    type: 'string',
    value: 'DURATION',
    help: 'How long to wait, such as `90s`, `10m` or `2h`.',
    fallback: `\`${DEFAULT_TIMEOUT}\``,
  },
} as const satisfies Flags;

const POLL_INTERVAL_MS = 500;
/** Many blockers clear without intervention within this time. */
const STUCK_TIMEOUT_MS = 120_000;
const UNITS_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000 };

export interface WaitOptions {
  /** Null with `--no-wait`. */
  readonly timeoutMs: number | null;
  readonly asJson: boolean;
}

/** Call this before creating an object, so that an invalid command line creates nothing. */
export function readWaitOptions(options: ParsedFlags): WaitOptions {
  const given = String(options['timeout'] ?? DEFAULT_TIMEOUT);
  const [, amount, unit] = /^([1-9]\d*)([smh])$/.exec(given) ?? [];
  if (unit === undefined)
    throw new UsageError(`--timeout ${given} must be a duration such as 90s, 10m or 2h`);
  const timeoutMs = options['no-wait'] === true ? null : Number(amount) * UNITS_MS[unit];
  return { timeoutMs, asJson: wantsJson(options) };
}

/** Prints the outcome. With `-o json`, prints the last observed object, even after a failure. */
export async function follow(
  { client, namespace }: Kube,
  kind: 'Snapshot' | 'MemoryCluster',
  made: KubeObject,
  progressOf: (object: KubeObject) => Progress,
  { timeoutMs, asJson }: WaitOptions,
): Promise<void> {
  const { name, uid } = made.metadata;
  const what = `${kind} ${name}`;
  const hint = `check it with kubectl describe -n ${namespace} ${kind.toLowerCase()} ${name}`;
  if (timeoutMs === null) {
    if (asJson) writeJson(made);
    else process.stdout.write(`${what} was created; ${hint}\n`);
    return;
  }
  let movedMs = performance.now();
  const untilMs = movedMs + timeoutMs;
  let reported = '';
  for (;;) {
    const object = await client.get(kind, namespace, name).catch((error: unknown) => {
      if (isNotFound(error)) return null;
      throw error;
    });
    if (object === null || object.metadata.uid !== uid)
      throw new CommandError(`${what} was deleted`);
    const { state, text } = progressOf(object);
    const nowMs = performance.now();
    if (state !== 'stuck') movedMs = nowMs;
    const isTooLong = nowMs >= untilMs || nowMs - movedMs >= STUCK_TIMEOUT_MS;
    if (state === 'done' || state === 'failed' || isTooLong) {
      if (asJson) writeJson(object);
      if (state === 'failed') throw new CommandError(`${what}: ${text}`);
      if (state !== 'done') {
        throw new CommandError(
          `${what} is not ready: ${text}\nIt was not deleted and may still become ready; ${hint}`,
        );
      }
      if (!asJson) process.stdout.write(`${what}: ${text}\n`);
      return;
    }
    if (text !== reported) process.stderr.write(`${what}: ${text}\n`);
    reported = text;
    await sleep(POLL_INTERVAL_MS);
  }
}
