/**
 * Defines validation rules that a schema cannot express. Each rule is written twice: as CEL for the API server, and as
 * a function for local mode and the operator. rule-samples.ts has objects on which both must agree.
 *
 * Invariants:
 * - The function gets the parsed value, in which all defaults are filled in. The CRD omits empty defaults, so the CEL
 *   must handle the absence of every field that has no default in the CRD.
 * - A rule that compares with the previous value (`oldSelf`) is attached to `spec` and not to the field. Otherwise,
 *   removing the field would bypass it.
 */
import type { ObjectMeta } from '#api/object.ts';

export interface Rule<Self> {
  /** A short, stable ID, such as N1 or S1. */
  readonly id: string;
  /** CamelCase, for conditions and tests. */
  readonly name: string;
  readonly cel: string;
  readonly message: string;
  /** The field that the error names, relative to the object that the rule is attached to. */
  readonly field: string;
  /** The invalid value may be a secret, so errors must not include it. */
  readonly isSecret?: true;
  /**
   * The rule is checked only when an object is written, not again by the operator. The API server rejects such values
   * anyway when they are copied into another object, and an object that predates the rule must keep working.
   */
  readonly onlyWhenWritten?: true;
  /**
   * Accepts an update of an object that predates the rule and violates it. The CEL reads the previous value as
   * `oldSelf.value()`.
   */
  readonly exemption?: { readonly cel: string; readonly check: (self: Self, old: Self) => boolean };
  /** Returns whether `self` is valid. It always returns true for a transition rule. */
  readonly check: (self: Self) => boolean;
  /** Returns whether the change from `old` to `self` is allowed. Set only for transition rules. */
  readonly checkTransition?: (self: Self, old: Self) => boolean;
}

/** Declares a rule that validates a single version of an object. */
export function rule<Self>(definition: Omit<Rule<Self>, 'checkTransition'>): Rule<Self> {
  return definition;
}

/** Declares a rule that validates a change. */
export function transition<Self>(
  definition: Omit<Rule<Self>, 'check' | 'checkTransition'> & {
    readonly check: (self: Self, old: Self) => boolean;
  },
): Rule<Self> {
  return { ...definition, check: () => true, checkTransition: definition.check };
}

/**
 * Returns CEL for the string at `fields` below `path`, or '' if it is unset. It uses has() because optionals hide the
 * maximum length from the API server's cost estimate.
 */
export function orEmpty(path: string, fields: readonly string[]): string {
  const steps = fields.map((_, at) => [path, ...fields.slice(0, at + 1)].join('.'));
  const given = steps.map((step) => `has(${step})`).join(' && ');
  return `(${given} ? ${steps.at(-1)} : '')`;
}

/** The part of an object that root-level rules can access. */
export interface Named {
  readonly metadata: Pick<ObjectMeta, 'name'>;
}

const NAME_PATTERN = '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$';
const NAME = new RegExp(NAME_PATTERN);

/** Returns whether `name` is a valid resource name. It becomes part of names that are limited to 63 characters. */
export function isName(name: string): boolean {
  return NAME.test(name) && !name.includes('--');
}

/** N1, A1, U1: the names of clusters, ACLs and users. */
export function nameRule(id: string): Rule<Named> {
  return rule({
    id,
    name: 'Name',
    field: 'metadata.name',
    cel: `self.metadata.name.matches('${NAME_PATTERN}') && !self.metadata.name.contains('--')`,
    message:
      'the name must be 1 to 40 lower-case letters, digits and single hyphens, ' +
      'start with a letter and end with a letter or digit',
    check: (self) => isName(self.metadata.name),
  });
}
