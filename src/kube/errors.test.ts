import { expect, test } from 'vitest';
import { apiErrorFrom, isConflict, isRefusal } from './errors.ts';

/** The response of Kubernetes 1.34 to a patch that changes these immutable fields. */
function invalid(fields: string[]) {
  const causes = fields.map((field) => ({
    reason: 'FieldValueInvalid',
    message: 'Invalid value: "abc": field is immutable',
    field,
  }));
  const details = { name: 'p', kind: 'Pod', causes };
  const status = { kind: 'Status', message: 'Pod "p" is invalid', reason: 'Invalid', details };
  return apiErrorFrom(422, JSON.stringify(status), '');
}

test.each([
  [['metadata.uid']],
  [['metadata.uid', 'metadata.uid']],
  [['spec.nodeName', 'metadata.uid']],
])('a write to an object that was replaced is a conflict: %j', (fields) => {
  const error = invalid(fields);
  expect([isConflict(error), isRefusal(error), error.code]).toEqual([true, false, 'Conflict']);
});

test.each([[[]], [['spec.nodeName']], [['metadata.ownerReferences.uid']]])(
  'any other invalid write is a refusal: %j',
  (fields) => {
    const error = invalid(fields);
    expect([isConflict(error), isRefusal(error), error.code]).toEqual([false, true, 'Invalid']);
  },
);
