/** Validates a changed object without the API server, and attributes errors to fields. No error contains a value. */
import type { Kind } from '#api/kinds.ts';
import { type FieldError, parseManifest } from '#api/schema/parse.ts';
import type { KubeObject } from '#kube/object.ts';
import { REDACTED } from '#management/model/redact.ts';
import type { InputError } from './change.ts';
import { type Manifest, redactedPaths, redactText } from './redaction.ts';
import { compactSpec, patchBetween } from './spec.ts';

/** Matches the API server's text, because an `ApiError` has no list of causes. */
const REJECTED_FIELD = /(?:^|is invalid: \[?)((?:spec|metadata)\.[^\s:]+): (.*)/s;

/** Errors that `stored` also has are left to the API server, whose schema may be newer. */
export function inputErrors(kind: Kind, object: Manifest, stored: KubeObject | null): InputError[] {
  const previous = parseManifest(kind, stored, { unknownFields: 'ignore', mayExist: true });
  const errorsOf = (one: KubeObject | null): readonly FieldError[] => {
    const parsed = parseManifest(kind, one, previous.ok ? { previous: previous.value } : {});
    return parsed.ok ? [] : parsed.errors;
  };
  const existing = errorsOf(stored);
  const patch = patchBetween(compactSpec(kind, stored?.['spec']), object.spec);
  return [
    ...errorsOf(object)
      .filter(
        ({ field, rule }) => !existing.some((old) => old.field === field && old.rule === rule),
      )
      .map(({ field, message }) => ({ field, message })),
    ...redactedPaths(patch, 'spec').map((field) => ({
      field,
      message: `contains ${REDACTED}: enter the real value, or undo your edit`,
    })),
  ];
}

/** Attributes the message of a rejected request to the first field that it names. */
export function rejectionError(text: string): InputError {
  const [, field = '', message = text] = REJECTED_FIELD.exec(text) ?? [];
  return { field, message: redactText(message) };
}
