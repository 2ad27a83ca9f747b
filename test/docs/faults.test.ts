/**
 * Somebody has a fault and only the docs: `holdfast status` prints words by which the table of docs/OPERATING.md,
 * "What is wrong?", has the right line, and that line has no others than are printed.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Observed, PodFailure } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import {
  changed,
  NOW,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { status } from '#cli/commands/status.ts';
import { Kubernetes } from '../../src/cli/testing/kubernetes.ts';
import { PAGES, ROOT } from './pages.ts';

const page = PAGES.find(({ path }) => path === 'docs/OPERATING.md');
const [, table = ''] = /^## What is wrong\?\n([^]+?)^## /m.exec(page?.markdown ?? '') ?? [];
/** By what it is: the words that lead there. */
const lines = new Map(
  [...table.matchAll(/^\| (`.+?) \| (.+?) \|/gm)].map(([, cell, meaning]) => [
    meaning,
    [...cell.matchAll(/`([^`]+)`/g)].map(([, word]) => word),
  ]),
);

/** Words of Kubernetes, which stand in no source of ours. */
const OF_KUBERNETES = [
  'ErrImagePull',
  'ImagePullBackOff',
  'storageclass.storage.k8s.io "…" not found',
  'exceeded quota',
  'Startup probe failed',
  'Readiness probe failed',
];

test('every word is printed by somebody', () => {
  const sources = [
    'admin-client',
    'api',
    'backup',
    'cli',
    'kube',
    'local',
    'management',
    'operator',
    'node/resp',
  ]
    .map((name) => `src/${name}`)
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.ts') && !/testing|\.test\.ts$/.test(file))
        .map((file) => readFileSync(join(ROOT, folder, file), 'utf8')),
    );
  const ours = sources.join('');
  const words = [...lines.values()].flat().filter((word) => !word.startsWith('kubectl '));
  expect(words.filter((word) => !ours.includes(word))).toEqual(OF_KUBERNETES);
});

let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
});

afterEach(async () => {
  await kube.stop();
});

const REPLICA = 'shop-0001-002';
const base = serving();
const trouble = (reason: PodFailure['reason'], message: string): Observed => ({
  ...base,
  podFailures: [{ member: REPLICA, reason, message }],
});

function withoutNode(unschedulable: string): Observed {
  const facts = changed(base, REPLICA, {});
  const pod = facts.pod === null ? null : { ...facts.pod, unschedulable };
  return withMember(base, { ...facts, pod, status: null });
}

function withOldCertificate(): Observed {
  const ours = serving({ spec: { tls: { secretName: 'ours' } } });
  const shown = { namesMembers: true, notAfter: '2025-12-31T00:00:00.000Z' };
  const certificates = { ...ours.certificates, shown, given: { problem: null, ca: 'CA' } };
  return { ...ours, certificates };
}

const FAULTS: readonly (readonly [string, Observed])[] = [
  ['the image cannot be pulled', trouble('ImageUnavailable', 'Back-off pulling image "x"')],
  ['the StorageClass does not exist', trouble('VolumeUnavailable', 'class "fast" not found')],
  ['a quota of the namespace is used up', trouble('PodRefused', 'exceeded quota: small')],
  ['no node has enough memory for a member', withoutNode('0/3 nodes: 3 Insufficient memory')],
  [
    'a member needs more than its memory limit',
    trouble('ContainerFailing', 'the container keeps crashing: OOMKilled, exit code 137'),
  ],
  [
    'a node or a zone is lost',
    withMember(base, { ...changed(base, REPLICA, {}), pod: null, status: null }),
  ],
  ['`aclName` names no ACL', { ...base, acl: { state: 'missing', name: 'staf', users: [] } }],
  [
    'a password does not fit, or its Secret is missing',
    {
      ...base,
      acl: { state: 'found', name: 'staff', users: [{ name: 'app', uid: 'u', setting: null }] },
    },
  ],
  ['the certificate of `tls.secretName` has ended', withOldCertificate()],
];

test.each(FAULTS)('%s: the words of `status` lead there', async (meaning, observed) => {
  kube.putCluster({}, () => plan(observed, NOW).status);
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(exitCode).toBe(1);
  const words = lines.get(meaning) ?? [];
  expect([stdout, words.filter((word) => stdout.includes(word))]).not.toEqual([stdout, []]);
});
