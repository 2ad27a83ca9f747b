/**
 * Validates and applies parameters, which are the options with scope `cluster`, under the names that `spec.parameters`
 * and CONFIG GET use. Parameters are replicated as log entries, so every member has the same values.
 */
import { optionKey, optionName } from './arguments.ts';
import { OPTION_KEYS, optionRow } from './options.ts';
import type { OptionKey, Options } from './options.ts';

/** Keys of all parameters in the order of the table. */
export const PARAMETER_KEYS: readonly OptionKey[] = OPTION_KEYS.filter(
  (key) => optionRow(key).scope === 'cluster',
);

/** Returns one error message for each unknown or invalid parameter. */
export function checkParameters(parameters: Readonly<Record<string, string>>): string[] {
  const broken: string[] = [];
  for (const [name, text] of Object.entries(parameters)) {
    const key = optionKey(name);
    if (key === undefined || optionRow(key).scope !== 'cluster') {
      broken.push(`${name} is not a parameter`);
      continue;
    }
    const parsed = optionRow(key).parse(text);
    if ('rule' in parsed) broken.push(`${name} '${text}' must be ${parsed.rule}`);
  }
  return broken;
}

/**
 * Returns `options` overridden by `parameters`. Unknown or invalid parameters are ignored: they come from a newer
 * version, because {@link checkParameters} rejects real mistakes before they are logged.
 */
export function withParameters(
  options: Options,
  parameters: Readonly<Record<string, string>>,
): Options {
  const changed: Record<string, unknown> = { ...options };
  for (const [name, text] of Object.entries(parameters)) {
    const key = optionKey(name);
    if (key === undefined || optionRow(key).scope !== 'cluster') continue;
    const parsed = optionRow(key).parse(text);
    if ('value' in parsed) changed[key] = parsed.value;
  }
  return changed as Options;
}

/** Returns the known, valid parameters, sorted by name. */
export function effectiveParameters(
  parameters: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const named = Object.entries(parameters).filter(
    ([name, text]) => isParameter(name) && checkParameters({ [name]: text }).length === 0,
  );
  return Object.fromEntries(named.toSorted(([one], [other]) => (one < other ? -1 : 1)));
}

/** Returns the unknown or invalid parameters, as paths for `status.inactiveFields`. */
export function inactiveParameters(parameters: Readonly<Record<string, string>>): string[] {
  const effective = effectiveParameters(parameters);
  const names = Object.keys(parameters).filter((name) => !Object.hasOwn(effective, name));
  return names.map((name) => `parameters.${name}`);
}

/** The values of all parameters, by Redis' names, as CONFIG GET prints them. */
export function printParameters(options: Options): ReadonlyMap<string, string> {
  return new Map(PARAMETER_KEYS.map((key) => [optionName(key), String(options[key])]));
}

export function isParameter(name: string): boolean {
  const key = optionKey(name);
  return key !== undefined && optionRow(key).scope === 'cluster';
}
