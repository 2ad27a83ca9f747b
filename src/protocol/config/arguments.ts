/**
 * Parses a node's command-line arguments (`--kebab-case value` or `--kebab-case=value`, each at most once) and renders
 * their help. Errors are returned as messages that name the option, the value and the rule, so that the pod's log shows
 * what to change.
 */
import { sizedDefaults } from './budget.ts';
import { kebabCase } from './option.ts';
import { OPTION_GROUPS, OPTION_KEYS, optionRow } from './options.ts';
import type { OptionKey, Options } from './options.ts';

export type ParsedArguments =
  { readonly options: Options } | { readonly help: true } | { readonly errors: readonly string[] };

/** Returns the name of `key` as an argument or parameter, without leading hyphens. */
export function optionName(key: OptionKey): string {
  return optionRow(key).name ?? kebabCase(key);
}

const KEY_OF_NAME = new Map(OPTION_KEYS.map((key) => [optionName(key), key]));

/** Returns the key of the option named `name`. */
export function optionKey(name: string): OptionKey | undefined {
  return KEY_OF_NAME.get(name);
}

/**
 * Reads the arguments that follow the script's name.
 * @param containerBytes the cgroup's memory limit, or 0 for none. If it is omitted, no default is derived.
 */
export function parseArguments(args: readonly string[], containerBytes?: number): ParsedArguments {
  if (args.includes('--help')) return { help: true };
  const errors: string[] = [];
  const given = new Map<OptionKey, string>();
  for (let at = 0; at < args.length; at++) {
    const equals = args[at].indexOf('=');
    const flag = equals < 0 ? args[at] : args[at].slice(0, equals);
    const key = flag.startsWith('--') ? optionKey(flag.slice(2)) : undefined;
    if (key === undefined) {
      errors.push(`${flag} is not an option (see --help)`);
      if (equals < 0 && at + 1 < args.length && !args[at + 1].startsWith('--')) at++;
      continue;
    }
    const value = equals < 0 ? args[++at] : args[at].slice(equals + 1);
    if (value === undefined) errors.push(`${flag} needs a value`);
    else if (given.has(key)) errors.push(`${flag} is given twice`);
    else given.set(key, value);
  }
  return finish(given, errors, containerBytes);
}

/** Returns the defaults overridden by `values`, for tests and embedding. `values` is not validated. */
export function withDefaults(
  values: Partial<Options> & Pick<Options, 'member' | 'shard' | 'cluster' | 'dataDir'>,
): Options {
  const options: Record<string, unknown> = {};
  for (const key of OPTION_KEYS) options[key] = optionRow(key).default;
  return { ...options, ...values } as Options;
}

/** Checks the rules that involve several options, and returns one message for each violation. */
export function checkTogether(options: Options): string[] {
  const broken: string[] = [];
  const rule = (holds: boolean, sentence: string): void => {
    if (!holds) broken.push(sentence);
  };
  rule(
    options.heartbeatMs * 4 <= options.electionTimeoutMs,
    `--heartbeat-ms ${options.heartbeatMs} must be at most a quarter of --election-timeout-ms ${options.electionTimeoutMs}`,
  );
  rule(
    options.clientAuth === 'none' || options.clientTlsDir !== '',
    `--client-auth ${options.clientAuth} needs --client-tls-dir`,
  );
  rule(
    options.reads === 'lease' || options.durability === 'sync',
    `--reads ${options.reads} needs --durability sync`,
  );
  rule(
    options.peerMaxFrameBytes > options.maxBatchBytes + options.maxAppendBytes,
    '--peer-max-frame-bytes must be above --max-batch-bytes and --max-append-bytes together',
  );
  rule(
    options.maxResidentBytes === 0 || options.maxmemory > 0,
    '--max-resident-bytes needs --maxmemory',
  );
  rule(
    options.maxInFlightBytes >= options.maxBatchBytes,
    '--max-in-flight-bytes must be at least --max-batch-bytes',
  );
  rule(
    options.diskStallMs >= options.heartbeatMs,
    '--disk-stall-ms must be at least --heartbeat-ms',
  );
  return broken;
}

/** The text of `--help`. */
export function renderHelp(): string {
  const lines = ['holdfast node: one member of a shard', '', 'Every option takes a value.'];
  for (const { title, rows } of OPTION_GROUPS) {
    lines.push('', `${title}:`);
    for (const key of Object.keys(rows) as OptionKey[]) {
      const row = optionRow(key);
      const preset = row.default === undefined ? 'required' : `default ${printed(key)}`;
      lines.push(`  --${optionName(key)} <${row.unit}>  (${row.bounds}; ${preset})`);
      lines.push(`      ${row.description}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

/** The text of docs/reference/options.md. */
export function renderOptions(): string {
  const lines = [
    '# Member options',
    '',
    '<!-- Written by `node src/protocol/config/generate.ts` from src/protocol/config/options.ts. -->',
    '',
    'The operator passes these options to each member as arguments (`--name value`). They are read at startup. `--help` also lists them.',
    '',
    'The last table lists the names that `spec.parameters` of a `MemoryCluster` accepts. A change applies to all members immediately, without a',
    'restart.',
    '',
    'A small member lowers the defaults of several limits to fit its memory; [Limits](limits.md) lists them.',
  ];
  for (const { title, rows } of OPTION_GROUPS) {
    lines.push('', `## ${title}`, '');
    lines.push('| Option | Unit | Default | Allowed values | Description |');
    lines.push('|---|---|---|---|---|');
    for (const key of Object.keys(rows) as OptionKey[]) lines.push(tableLine(key));
  }
  return `${lines.join('\n')}\n`;
}

function tableLine(key: OptionKey): string {
  const row = optionRow(key);
  const preset = row.default === undefined ? 'required' : printed(key) || '(empty)';
  const cells = [`\`${optionName(key)}\``, row.unit, preset, row.bounds, row.description];
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

function printed(key: OptionKey): string {
  const row = optionRow(key);
  return row.print(row.default);
}

function finish(
  given: ReadonlyMap<OptionKey, string>,
  errors: string[],
  containerBytes?: number,
): ParsedArguments {
  const options: Record<string, unknown> = {};
  for (const key of OPTION_KEYS) {
    const row = optionRow(key);
    const text = given.get(key);
    if (text === undefined) {
      if (row.default === undefined) errors.push(`--${optionName(key)} must be given`);
      options[key] = row.default;
      continue;
    }
    const parsed = row.parse(text);
    if ('rule' in parsed) errors.push(`--${optionName(key)} '${text}' must be ${parsed.rule}`);
    else options[key] = parsed.value;
  }
  if (errors.length > 0) return { errors };
  if (containerBytes !== undefined) {
    for (const [key, value] of Object.entries(sizedDefaults(options as Options, containerBytes))) {
      if (!given.has(key as OptionKey) || options[key] === 0) options[key] = value;
    }
  }
  const together = checkTogether(options as Options);
  return together.length > 0 ? { errors: together } : { options: options as Options };
}
