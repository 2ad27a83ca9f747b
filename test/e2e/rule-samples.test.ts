/**
 * Sends the validation samples to the API server. Its CEL rules must accept and reject the same objects as the parser
 * of local mode and the operator, and for the same reason.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import { RULE_SAMPLES } from '#api/schema/testing/rule-samples.ts';
import type { RuleSample, Spec } from '#api/schema/testing/valid-samples.ts';
import { API, Namespace } from './cluster.ts';
import { kubectl } from './shell.ts';

let namespace: Namespace;

beforeAll(async () => {
  namespace = await Namespace.create('e2e-rule-samples');
  // A transition rule needs a stored object. The quota keeps the operator from starting its pods and volumes.
  const hard = { pods: '0', persistentvolumeclaims: '0' };
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'nothing' },
    spec: { hard },
  });
});

afterAll(() => namespace.drop());

function manifestOf({ kind, name }: RuleSample, at: number, spec: Spec): object {
  return { apiVersion: API, kind, metadata: { name: name ?? `sample-${at}` }, spec };
}

/** Resolves to the output of kubectl, which is the API server's refusal if there is one. */
async function dryRun(sample: RuleSample, at: number): Promise<string> {
  const send = (spec: Spec, ...words: string[]): Promise<string> =>
    kubectl(['-n', namespace.name, ...words, '-f', '-'], {
      input: JSON.stringify(manifestOf(sample, at, spec)),
    });
  // Unlike `replace`, `apply` does not conflict with the operator's changes to the status.
  if (sample.previous !== undefined) await send(sample.previous, 'apply');
  const verb = sample.previous === undefined ? 'create' : 'apply';
  return send(sample.spec, verb, '--dry-run=server').catch((error: Error) => error.message);
}

/** Returns the text that the output must contain. */
function expectedOf(sample: RuleSample, at: number): string {
  const { kind, refusedBy, field = '', spec, previous } = sample;
  if (refusedBy === null) return '(server dry run)';
  // The API server has its own wording for schema keywords, such as `minimum`.
  if (!/^[A-Z]\d+ /.test(refusedBy)) return field;
  const before = previous && parseManifest(kind, manifestOf(sample, at, previous));
  const options = before?.ok ? { previous: before.value } : {};
  const parsed = parseManifest(kind, manifestOf(sample, at, spec), options);
  if (parsed.ok) throw new Error('the parser accepts the sample');
  return parsed.errors[0].message;
}

test.for(RULE_SAMPLES.map((sample, at) => [sample.title, sample, at] as const))(
  'the API server agrees with the parser on %s',
  async ([, sample, at]) => {
    expect(await dryRun(sample, at)).toContain(expectedOf(sample, at));
  },
);
