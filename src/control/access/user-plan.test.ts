import { expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import { evaluateUser } from './evaluate-user.ts';
import type { Password } from './evaluate-user.ts';
import { planUser } from './user-plan.ts';

const NOW = '2026-01-01T00:00:00Z';
const OK: Password = { state: 'ok', sha256: 'aa' };

function user(accessString: string, passwords = 1) {
  return parseManifest('User', {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'User',
    metadata: { name: 'app-user' },
    spec: {
      accessString,
      authenticationMode:
        passwords === 0
          ? { type: 'no-password' }
          : {
              type: 'password',
              passwords: Array.from({ length: passwords }, () => ({ name: 's', key: 'password' })),
            },
    },
  });
}

test("a user's setting contains only the digests of its passwords", () => {
  const evaluation = evaluateUser(user('on ~* +@all', 2), [OK, { state: 'ok', sha256: 'bb' }]);
  expect(evaluation.setting).toEqual({
    name: 'app-user',
    on: true,
    passwordSha256: ['aa', 'bb'],
    passwordSources: ['s/password', 's/password'],
    noPassword: false,
    accessString: 'on ~* +@all',
  });
  expect(evaluation.passwordCount).toBe(2);
  expect(evaluation.accessString).toMatch(/^on ~\* /);
});

test('a user whose access string lacks "on" is disabled', () => {
  expect(evaluateUser(user('~* +@all', 0), []).setting).toMatchObject({
    on: false,
    noPassword: true,
  });
});

test('a rule may name any Redis command, and an unknown command is reported with its rule', () => {
  expect(evaluateUser(user('on ~* +@all -config -eval'), [OK])).toMatchObject({
    accessString: 'on ~* resetchannels +@all -config -eval',
    ready: { status: 'True' },
  });
  const { setting, accepted } = evaluateUser(user('on ~* +@all -cf.add'), [OK]);
  expect(setting?.hasInvalidRules).toBe(true);
  expect(accepted.message).toContain("modifier '-cf.add': Unknown command");
});

test('a warning about a password is reported, and the user is still ready', () => {
  const oddity = 'Secret s, key password: the password ends with a line end';
  const { ready } = evaluateUser(user('on ~* +@all'), [{ ...OK, oddity }]);
  expect(ready).toMatchObject({ status: 'True', message: `ready for use by ACLs; ${oddity}` });
});

test('selectors and key permissions need 7.0', () => {
  expect(evaluateUser(user('on %R~a* +@read'), [OK]).minimumEngineVersion).toBe('7.0');
  expect(evaluateUser(user('on ~a* +@read'), [OK]).minimumEngineVersion).toBe('6.2');
});

test.each([
  [
    'SecretNotFound',
    'Ready',
    evaluateUser(user('on'), [{ state: 'SecretNotFound', message: 'm' }]),
  ],
  [
    'SecretKeyMissing',
    'Ready',
    evaluateUser(user('on'), [{ state: 'SecretKeyMissing', message: 'm' }]),
  ],
  [
    'PasswordLength',
    'Ready',
    evaluateUser(user('on'), [{ state: 'PasswordLength', message: 'm' }]),
  ],
  ['AccessStringInvalid', 'Accepted', evaluateUser(user('on +@nonsense'), [OK])],
  ['Invalid', 'Accepted', evaluateUser(user('on >secret'), [OK])],
])(
  '%s: the user is failed, with the reason in condition %s and in an Event',
  (reason, type, evaluation) => {
    const { status, events } = planUser(
      {
        generation: 3,
        status: undefined,
        evaluation: evaluation,
        aclNames: ['b', 'a'],
        refusals: [],
      },
      NOW,
    );
    expect(status.phase).toBe('failed');
    expect(status.aclNames).toEqual(['a', 'b']);
    expect(status.conditions.find((condition) => condition.type === type)).toMatchObject({
      status: 'False',
      reason,
      observedGeneration: 3,
    });
    expect(events).toMatchObject([{ type: 'Warning', reason }]);
  },
);

test("a user that a member rejects is failed, with the member's message", () => {
  const evaluation = evaluateUser(user('on ~* +@all'), [OK]);
  const refusals = ['shop-0001-001 rejected user app-user: …'];
  const observed = { generation: 1, status: undefined, evaluation, aclNames: ['a'], refusals };
  const { status, events } = planUser(observed, NOW);
  expect(status.phase).toBe('failed');
  expect(events).toMatchObject([{ type: 'Warning', reason: 'Refused', note: refusals[0] }]);
});

test('an unchanged status records no Event and keeps its timestamps', () => {
  const evaluation = evaluateUser(user('on ~* +@all'), [OK]);
  const observed = { generation: 1, status: undefined, evaluation, aclNames: [], refusals: [] };
  const first = planUser(observed, NOW);
  const second = planUser({ ...observed, status: first.status }, '2027-01-01T00:00:00Z');
  expect(first.events).toMatchObject([{ type: 'Normal', reason: 'Active' }]);
  expect(second).toEqual({ status: first.status, events: [] });
});

test('a changed user is modifying until all its clusters have applied the change', () => {
  const old = evaluateUser(user('on'), [OK]);
  const evaluation = evaluateUser(user('on'), [{ state: 'ok', sha256: 'bb' }]);
  const observed = { generation: 2, status: undefined, evaluation, aclNames: [], refusals: [] };
  const phases = [[old, evaluation], [evaluation, evaluation], []].map((clusters) => {
    const confirmed = clusters.flatMap(({ setting }) => setting ?? []);
    return planUser({ ...observed, confirmed }, NOW).status.phase;
  });
  expect(phases).toEqual(['modifying', 'active', 'active']);
});
