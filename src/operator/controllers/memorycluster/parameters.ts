/**
 * Validates `spec.parameters` so that a typo does not reset a parameter to its default. A parameter with an invalid
 * value keeps its applied value. So does a parameter that is removed while a new unknown name appears, because that
 * name is probably a misspelling. Pure.
 */
import { checkParameters, effectiveParameters } from '#protocol/config/parameters.ts';
import { PARAMETER_NAMES } from '#control/groups/evaluate.ts';
import { LOG_RETENTION_PARAMETER } from '#control/topology/archiving.ts';
import type { Observed } from './observed.ts';

type Parameters = Readonly<Record<string, string>>;

export interface ParametersDecision {
  /** The spec's parameters, with the applied value in place of each refused one. */
  readonly parameters: Parameters;
  /** One message for each refusal. */
  readonly errors: readonly string[];
}

export function decideParameters(
  { settings, previous }: Pick<Observed, 'settings' | 'previous'>,
  wanted: Parameters,
): ParametersDecision {
  const applied = effectiveParameters(settings?.parameters ?? {});
  const parameters = new Map(Object.entries(wanted));
  const errors: string[] = [];
  for (const [name, text] of Object.entries(wanted)) {
    const [error] = PARAMETER_NAMES.has(name) ? checkParameters({ [name]: text }) : [];
    if (error === undefined) continue;
    const isApplied = Object.hasOwn(applied, name);
    if (isApplied) parameters.set(name, applied[name]);
    else parameters.delete(name);
    errors.push(`parameters: ${error}; it stays ${isApplied ? `'${applied[name]}'` : 'unset'}`);
  }
  // Unknown names are accepted and listed in status.inactiveFields, because manifests carry MemoryDB parameters that
  // have no meaning here. A new unknown name that replaces an applied one is probably a misspelling of it.
  const unknown = Object.keys(wanted).filter(
    (name) =>
      !PARAMETER_NAMES.has(name) &&
      previous?.inactiveFields.includes(`parameters.${name}`) !== true,
  );
  const dropped = Object.keys(applied).filter(
    (name) => !Object.hasOwn(wanted, name) && name !== LOG_RETENTION_PARAMETER,
  );
  if (unknown.length > 0 && dropped.length > 0) {
    for (const name of unknown) parameters.delete(name);
    for (const name of dropped) parameters.set(name, applied[name]);
    const kept = dropped.map((name) => `${name} stays '${applied[name]}'`).join(', ');
    errors.push(`parameters: ${unknown.join(', ')} is not a parameter, so ${kept}`);
  }
  return { parameters: Object.fromEntries(parameters), errors };
}
