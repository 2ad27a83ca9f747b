/** Lists the parameters that a parameter group can set through the AWS API, and checks their values. */
import type { Parameter } from '@aws-sdk/client-memorydb';
import { ENGINE_VERSIONS } from '#base/engine-version.ts';
import { invalidValue } from '#gateway/protocol/fault.ts';
import { optionName } from '#protocol/config/arguments.ts';
import { optionRow } from '#protocol/config/options.ts';
import { checkParameters, PARAMETER_KEYS } from '#protocol/config/parameters.ts';

/**
 * MemoryDB parameters that only tune Redis' memory management, with their defaults. They are stored and have no effect.
 * An unsupported parameter that would change what clients observe is refused instead.
 */
const INACTIVE: ReadonlyMap<string, string> = new Map([
  ['activedefrag', 'no'],
  ['active-defrag-cycle-min', '5'],
  ['active-defrag-cycle-max', '75'],
  ['active-defrag-ignore-bytes', '104857600'],
  ['active-defrag-max-scan-fields', '1000'],
  ['active-defrag-threshold-lower', '10'],
  ['active-defrag-threshold-upper', '100'],
  ['activerehashing', 'yes'],
  ['hll-sparse-max-bytes', '3000'],
  ['lazyfree-lazy-eviction', 'no'],
  ['lazyfree-lazy-expire', 'no'],
  ['lazyfree-lazy-server-del', 'no'],
  ['lazyfree-lazy-user-del', 'no'],
  ['list-compress-depth', '0'],
  ['stream-node-max-bytes', '4096'],
  ['stream-node-max-entries', '100'],
]);

function parameter(
  Name: string,
  Value: string,
  Description: string,
  AllowedValues: string,
): Parameter {
  const DataType = isInteger(Value) ? 'integer' : 'string';
  const [MinimumEngineVersion] = ENGINE_VERSIONS;
  return { Name, Value, Description, DataType, AllowedValues, MinimumEngineVersion };
}

/** All parameters with their default values. */
export const PARAMETERS: readonly Parameter[] = [
  ...PARAMETER_KEYS.map((key) => {
    const row = optionRow(key);
    return parameter(optionName(key), String(row.default), row.description, row.bounds);
  }),
  ...INACTIVE.entries().map(([name, value]) =>
    parameter(name, value, 'Has no effect in Holdfast.', isInteger(value) ? '0-' : 'yes,no'),
  ),
];

export function checkParameterName(name: string): void {
  if (PARAMETERS.some(({ Name }) => Name === name)) return;
  throw invalidValue(`Holdfast has no parameter ${name}; DescribeParameters lists all parameters`);
}

export function checkParameter(name: string, value: string): void {
  checkParameterName(name);
  const fallback = INACTIVE.get(name);
  if (fallback === undefined) {
    const problems = checkParameters({ [name]: value });
    if (problems.length > 0) throw invalidValue(problems.join('; '));
  } else if (isInteger(fallback) ? !isInteger(value) : !['yes', 'no'].includes(value)) {
    throw invalidValue(`${name} must be ${isInteger(fallback) ? 'an integer' : 'yes or no'}`);
  }
}

function isInteger(text: string): boolean {
  return /^\d+$/.test(text);
}
