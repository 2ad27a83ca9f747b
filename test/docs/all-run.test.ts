/**
 * Checks that a test runs every line of every code block in the README and the manual, unless the line is listed here
 * with a reason. This file finds the calls in the test sources, and the full run fails unless each of them is executed.
 */
import { expect, test } from 'vitest';
import { TEST_FILES } from '../tiers/test-files.ts';
import { callsIn } from './excerpt-calls.ts';
import { excerpt, LINES } from './excerpts.ts';

/** The lines that no test runs, by reason. commands.test.ts still checks the names in them. */
const NOT_RUN = {
  'runs the quick test tier, with which .ci/run begins': [excerpt('line', 'README.md', 'npm test')],
  'needs Docker; the driver of test/e2e builds the same Dockerfile': [
    excerpt('line', 'README.md', 'docker build'),
    excerpt('line', 'docs/how-to/install.md', 'docker build'),
  ],
  'needs Docker and kind; the kind driver of test/e2e uses the same configuration': [
    excerpt('block', 'docs/tutorial/kubernetes.md', 'kind create'),
    excerpt('block', 'docs/tutorial/kubernetes.md', 'kind delete'),
  ],
  'needs an external bucket; test/e2e/backup.test.ts runs its own': [
    excerpt('block', 'docs/how-to/back-up.md', 'minio.example'),
    excerpt('block', 'docs/how-to/back-up.md', 'copyOf'),
    excerpt('block', 'docs/how-to/restore.md', 'manifest: shop/'),
  ],
  'needs a cloud account; the tests of src/backup/store use emulators': [
    excerpt('block', 'docs/how-to/backup-stores.md', 'gcs:'),
    excerpt('block', 'docs/how-to/backup-stores.md', 'azure:'),
  ],
  'needs cert-manager; test/e2e/cert-manager.test.ts creates its own issuers': [
    excerpt('block', 'docs/how-to/tls-and-encryption.md', 'issuerRef'),
  ],
  'needs an application image; test/e2e/gateway.test.ts mounts such a token in its own pod': [
    excerpt('block', 'docs/how-to/token-login.md', 'serviceAccountToken'),
  ],
  'needs prometheus-adapter': [
    excerpt('block', 'docs/how-to/autoscale.md', 'externalRules'),
    excerpt('block', 'docs/how-to/autoscale.md', 'type: External'),
  ],
};

const excused = Object.values(NOT_RUN).flat(2);
const taken = TEST_FILES.flatMap(callsIn).flatMap(({ extent, page, words }) =>
  excerpt(extent, page, words),
);

test('every line of a code block is run by a test or listed with a reason', () => {
  const left = LINES.filter((line) => !taken.includes(line) && !excused.includes(line));
  expect(left.map(({ path, text }) => `${path}: ${text}`)).toEqual([]);
});

test('no line is both run and listed with a reason', () => {
  expect(excused.filter((line) => taken.includes(line))).toEqual([]);
});

test('an excerpt lookup fails if it has no match or several matches', () => {
  expect(() => excerpt('block', 'README.md', 'helm unheard-of')).toThrow('0 blocks');
  expect(() => excerpt('line', 'README.md', 'npm ')).toThrow(/has [1-9]\d* lines/);
});
