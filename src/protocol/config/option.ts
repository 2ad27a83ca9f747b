/**
 * Defines the types and builders for one option: its parser, allowed values, scope and description. `options.ts` has
 * the table of all options, from which argument parsing, help, parameters and documentation are derived.
 *
 * The same validation applies to a process argument and to a value from `spec.parameters`.
 */

/** The unit or kind of a value, for documentation and error messages. */
export type Unit = 'ms' | 's' | 'µs' | 'bytes' | 'percent' | 'count' | 'port' | 'text' | 'choice';

/** The result of parsing a text: the value, or the rule that the text violates. */
export type Parsed<T> = { readonly value: T } | { readonly rule: string };

export interface OptionRow<T> {
  readonly unit: Unit;
  /** `undefined` means that the option is required. */
  readonly default: T | undefined;
  /** A description of the allowed values, such as `1 to 65535` or `sync or async`. */
  readonly bounds: string;
  /** `process`: an argument of one process; `cluster`: also a parameter that all members share. */
  readonly scope: 'process' | 'cluster';
  /** `live`: a new value takes effect at once; `restart`: at the next start of the process. */
  readonly change: 'live' | 'restart';
  /** The Redis or MemoryDB name, if it is not the key in kebab case. */
  readonly name?: string;
  readonly description: string;
  readonly parse: (text: string) => Parsed<T>;
  readonly print: (value: T) => string;
}

interface About {
  readonly description: string;
  readonly scope?: 'process' | 'cluster';
  readonly change?: 'live' | 'restart';
  readonly name?: string;
}

interface TextAbout extends About {
  readonly default?: string;
  /** The pattern that the text must match. `rule` describes it for error messages. */
  readonly pattern?: RegExp;
  readonly rule?: string;
}

/** Declares a text option, optionally restricted to a pattern. */
export function textOption(about: TextAbout): OptionRow<string> {
  const rule = about.rule ?? 'any text';
  return {
    ...shared(about),
    unit: 'text',
    default: about.default,
    bounds: rule,
    parse: (text) => (about.pattern?.test(text) === false ? { rule } : { value: text }),
    print: String,
  };
}

interface NumberAbout extends About {
  readonly unit: Exclude<Unit, 'bytes' | 'text' | 'choice'>;
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** If set, 0 is allowed although it is below `min`. The text describes what 0 means. */
  readonly zeroMeans?: string;
}

/** Declares an integer option in [min, max]. */
export function numberOption(about: NumberAbout): OptionRow<number> {
  const bounds =
    `${about.min} to ${about.max}` + (about.zeroMeans ? `, or 0: ${about.zeroMeans}` : '');
  const rule = `a whole number, ${bounds}`;
  return {
    ...shared(about),
    unit: about.unit,
    default: about.default,
    bounds,
    parse: (text) => {
      const value = /^-?\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
      const allowed = within(value, about.min, about.max, about.zeroMeans !== undefined);
      return allowed ? { value } : { rule };
    },
    print: String,
  };
}

interface BytesAbout extends About {
  readonly default: number;
  readonly min: number;
  readonly max: number;
  readonly zeroMeans?: string;
}

/** Declares a byte size option, such as `1048576`, `1mb` or `1Mi`. As in Redis, `1m` is 1000000. */
export function bytesOption(about: BytesAbout): OptionRow<number> {
  const bounds =
    `${printBytes(about.min)} to ${printBytes(about.max)}` +
    (about.zeroMeans ? `, or 0: ${about.zeroMeans}` : '');
  const rule = `bytes such as 1048576, 1mb or 1Mi, ${bounds}`;
  return {
    ...shared(about),
    unit: 'bytes',
    default: about.default,
    bounds,
    parse: (text) => {
      const value = parseBytes(text);
      const allowed = within(value, about.min, about.max, about.zeroMeans !== undefined);
      return allowed ? { value } : { rule };
    },
    print: printBytes,
  };
}

interface ChoiceAbout<T extends string> extends About {
  readonly of: readonly T[];
  readonly default: NoInfer<T>;
}

/** Declares an option whose value is one of a fixed set. */
export function choiceOption<const T extends string>(about: ChoiceAbout<T>): OptionRow<T> {
  const bounds = `${about.of.slice(0, -1).join(', ')} or ${about.of.at(-1)}`;
  return {
    ...shared(about),
    unit: 'choice',
    default: about.default,
    bounds,
    parse: (text) => {
      const value = about.of.find((word) => word === text);
      return value === undefined ? { rule: bounds } : { value };
    },
    print: String,
  };
}

/** Converts a key to the option's external name: `clientPort` → `client-port`. */
export function kebabCase(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

const SUFFIX_BYTES: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  k: 1000,
  kb: 1024,
  ki: 1024,
  m: 1000 ** 2,
  mb: 1024 ** 2,
  mi: 1024 ** 2,
  g: 1000 ** 3,
  gb: 1024 ** 3,
  gi: 1024 ** 3,
};

/** Parses a byte size with a Redis suffix or Kubernetes' Ki, Mi or Gi. Returns NaN if the text is invalid. */
export function parseBytes(text: string): number {
  const match = /^(\d{1,15})([a-z]{0,2})$/.exec(text.toLowerCase());
  return match ? Number(match[1]) * (SUFFIX_BYTES[match[2]] ?? Number.NaN) : Number.NaN;
}

/** Formats `bytes` in the largest of gb, mb and kb that divides it. */
export function printBytes(bytes: number): string {
  for (const [suffix, factor] of [
    ['gb', 1024 ** 3],
    ['mb', 1024 ** 2],
    ['kb', 1024],
  ] as const) {
    if (bytes >= factor && bytes % factor === 0) return `${bytes / factor}${suffix}`;
  }
  return String(bytes);
}

function within(value: number, min: number, max: number, zero: boolean): boolean {
  if (!Number.isSafeInteger(value)) return false;
  return (value >= min && value <= max) || (zero && value === 0);
}

type Shared = Pick<OptionRow<unknown>, 'scope' | 'change' | 'description' | 'name'>;

function shared(about: About): Shared {
  return {
    scope: about.scope ?? 'process',
    change: about.change ?? 'restart',
    description: about.description,
    ...(about.name === undefined ? {} : { name: about.name }),
  };
}
