/** Waits for a new Snapshot or MemoryCluster from the command line, and prints its progress and outcome. */
import type { KubeObject } from '#kube/object.ts';
import type { Kube } from '#management/kube.ts';
import { waitUntilReady } from '#management/wait.ts';
import { planLines } from './format/recovery.ts';
import { wantsJson, writeJson } from './kube.ts';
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
    throw new UsageError(`invalid --timeout ${given}: expected a duration such as 90s, 10m or 2h`);
  const timeoutMs = options['no-wait'] === true ? null : Number(amount) * UNITS_MS[unit];
  return { timeoutMs, asJson: wantsJson(options) };
}

/** Prints the outcome. With `-o json`, prints the last observed object, even after a failure. */
export async function follow(
  kube: Kube,
  kind: 'Snapshot' | 'MemoryCluster',
  made: KubeObject,
  { timeoutMs, asJson }: WaitOptions,
): Promise<void> {
  const { namespace } = kube;
  const { name } = made.metadata;
  const what = `${kind} ${name}`;
  const hint = `check it with kubectl describe -n ${namespace} ${kind.toLowerCase()} ${name}`;
  if (timeoutMs === null) {
    if (asJson) writeJson(made);
    else process.stdout.write(`${what} was created; ${hint}\n`);
    return;
  }
  const { object, progress } = await waitUntilReady(kube, kind, made, timeoutMs, {
    onProgress: (text) => void process.stderr.write(`${what}: ${text}\n`),
    onPlan: (plan) => void process.stderr.write(`${planLines(plan).join('\n')}\n`),
  });
  const { state, text } = progress;
  if (asJson) writeJson(object);
  if (state === 'failed') throw new CommandError(`${what}: ${text}`);
  if (state !== 'done') {
    throw new CommandError(
      `${what} is not ready: ${text}\nIt was not deleted and may still become ready; ${hint}`,
    );
  }
  if (!asJson) process.stdout.write(`${what}: ${text}\n`);
}
