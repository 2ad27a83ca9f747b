/** Parses the command line of `npm run chaos`. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { WORKLOAD_NAMES, type WorkloadName } from './load/workloads.ts';
import { FAULT_KINDS, type FaultKind } from './plan.ts';
import { PREVIOUS_RELEASE } from '../released/previous.ts';

const BUGS = ['reply-before-commit', 'no-sync'] as const;
const SENTINEL_FAULTS: readonly FaultKind[] = ['kill', 'pause', 'partition'];

export const USAGE = `Usage: npm run chaos -- [OPTIONS]
  --minutes N       how long to inject faults (10)
  --seed N          repeats the faults and commands of an earlier run; the timing still differs
  --faults LIST     some of ${FAULT_KINDS.filter((kind) => kind !== 'upgrade').join(',')}
  --workloads LIST  some of ${WORKLOAD_NAMES.join(',')}
  --upgrade         start with the members of release ${PREVIOUS_RELEASE}, and upgrade them during the faults
  --bug NAME        test a build with a planted bug: ${BUGS.join(' or ')}
  --valkey          test Valkey with Sentinel instead; by default with registers, kills and partitions
  --one-shard       test one shard of Holdfast in the same way as Valkey
  --out FOLDER      a new or empty folder for the report and the data (.cache/chaos/TIME)`;

export type Bug = (typeof BUGS)[number];

export interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly faults: readonly FaultKind[];
  readonly workloads: readonly WorkloadName[];
  readonly upgrade: boolean;
  readonly bug: Bug | null;
  readonly valkey: boolean;
  /** All faults hit one shard. Also true for Valkey. */
  readonly oneShard: boolean;
  readonly out: string;
}

/** Returns null for `--help`. Throws if an option is invalid. */
export function parseOptions(args: readonly string[], now: Date): Options | null {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const texts = { minutes: text, seed: text, faults: text, workloads: text, bug: text, out: text };
  const options = { ...texts, upgrade: flag, valkey: flag, 'one-shard': flag, help: flag };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help) return null;
  const { upgrade, valkey } = values;
  const oneShard = valkey || values['one-shard'];
  if ([upgrade, valkey, values.bug !== undefined].filter(Boolean).length > 1) {
    throw new Error('use only one of --upgrade, --valkey and --bug');
  }
  // The previous release trusts the clock of its primary.
  const excluded = upgrade ? ['upgrade', 'clock'] : ['upgrade'];
  const possible = oneShard
    ? SENTINEL_FAULTS
    : FAULT_KINDS.filter((kind) => !excluded.includes(kind));
  const faults = choose('faults', values.faults ?? (oneShard ? 'kill,partition' : null), possible);
  const bugs = values.bug === undefined ? [null] : choose('bug', values.bug, BUGS);
  if (bugs.length > 1) throw new Error('--bug takes one name');
  const time = now.toISOString().slice(0, 19).replaceAll(':', '-');
  return {
    minutes: positive('minutes', values.minutes ?? '10', /^\d{1,4}(\.\d+)?$/),
    seed: positive('seed', values.seed ?? `${1 + (now.getTime() % 1_000_000)}`, /^\d{1,9}$/),
    faults: upgrade ? [...faults, 'upgrade'] : faults,
    workloads: choose('workloads', values.workloads, oneShard ? ['registers'] : WORKLOAD_NAMES),
    upgrade,
    bug: bugs[0],
    valkey,
    oneShard,
    out: resolve(values.out ?? `.cache/chaos/${time}`),
  };
}

function positive(option: string, text: string, form: RegExp): number {
  if (form.test(text) && Number(text) > 0) return Number(text);
  throw new Error(`--${option} must be a positive number, not ${JSON.stringify(text)}`);
}

/** Returns the names in a comma-separated list, or all names if there is no list. */
function choose<Name extends string>(
  option: string,
  list: string | null | undefined,
  all: readonly Name[],
): Name[] {
  const names = list?.split(',') ?? all;
  const unknown = names.find((name) => !all.some((known) => known === name));
  if (unknown === undefined) return all.filter((name) => names.includes(name));
  throw new Error(`--${option} takes ${all.join(', ')}, not ${JSON.stringify(unknown)}`);
}
