/** Checks parameters, ACL rules and memory limits, which the API server accepts but the operator would reject later. */
import { parseQuantity } from '#api/schema/quantity.ts';
import { setsPassword } from '#api/user.ts';
import { fieldAt, isRecord, stringAt } from '#kube/object.ts';
import type { InputError } from '#management/model/objects/change.ts';
import type { Spec } from '#management/model/objects/spec.ts';
import { isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { checkParameters, isParameter } from '#protocol/config/parameters.ts';
import { MIN_DATA_MEMORY_BYTES } from '#control/resources/memory.ts';

/** @param edited the spec of a new object, or the patch of an update */
export function engineErrors(edited: Spec): InputError[] {
  return [
    ...parameterErrors(edited['parameters']),
    ...accessErrors(stringAt(edited, 'accessString')),
    ...memoryErrors(fieldAt(edited, 'resources', 'limits', 'memory')),
  ];
}

function memoryErrors(limit: unknown): InputError[] {
  if ((parseQuantity(String(limit)) ?? Infinity) >= MIN_DATA_MEMORY_BYTES) return [];
  const message = `must be at least ${MIN_DATA_MEMORY_BYTES / 2 ** 20}Mi; use the unit Mi or Gi`;
  return [{ field: 'spec.resources.limits.memory', message }];
}

/** Unknown parameters are allowed, and have no effect. */
function parameterErrors(parameters: unknown): InputError[] {
  const texts = Object.entries(isRecord(parameters) ? parameters : {})
    .filter(([name, value]) => isParameter(name) && value !== null)
    .map(([name, value]) => [name, String(value)] as const);
  const messages = checkParameters(Object.fromEntries(texts));
  return messages.map((message) => ({ field: 'spec.parameters', message }));
}

function accessErrors(accessString: string): InputError[] {
  // The schema rejects a password without quoting it.
  if (accessString === '' || setsPassword(accessString)) return [];
  const rules = parseAccessString(accessString, REDIS_CATALOG);
  return isAccessError(rules) ? [{ field: 'spec.accessString', message: rules.message }] : [];
}
