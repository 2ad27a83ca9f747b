/**
 * Renders the command-line arguments of a node process through its option table, so that a name or value that the node
 * would refuse cannot be rendered. All options are arguments in the pod template; there is no configuration file.
 */
import { invariant } from '#base/invariant.ts';
import { optionName } from '#protocol/config/arguments.ts';
import { OPTION_KEYS, optionRow } from '#protocol/config/options.ts';
import type { Options } from '#protocol/config/options.ts';

/** `--name value` for each given option, in the order of the table. */
export function nodeArguments(values: Partial<Options>): readonly string[] {
  return OPTION_KEYS.flatMap((key) => {
    const value = values[key];
    if (value === undefined) return [];
    const row = optionRow(key);
    const text = row.print(value);
    const parsed = row.parse(text);
    invariant('value' in parsed, `option ${key} cannot be ${text}`);
    return [`--${optionName(key)}`, text];
  });
}
