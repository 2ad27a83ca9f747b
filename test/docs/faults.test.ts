/**
 * Checks the symptom table of the troubleshooting page. For each fault, `holdfast status` must print text that leads
 * to the right row, and the table must quote only text that the product prints.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { status } from '#cli/commands/status.ts';
import type { Observed, PodFailure } from '#operator/controllers/memorycluster/observed.ts';
import { plan } from '#operator/controllers/memorycluster/plan.ts';
import { whyPending } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';
import {
  NO_ROOM,
  SimulatedCluster,
} from '#operator/controllers/memorycluster/testing/reconciles.ts';
import {
  changed,
  NOW,
  serving,
  withMember,
} from '#operator/controllers/memorycluster/testing/observations.ts';
import { Kubernetes } from '../../src/cli/testing/kubernetes.ts';
import { PAGES, ROOT } from './pages.ts';

const page = PAGES.find(({ path }) => path === 'docs/how-to/troubleshoot.md');
const [, table = ''] = /^## Symptoms\n([^]+?)^## /m.exec(page?.markdown ?? '') ?? [];
/** The quoted texts of each row, by cause. */
const lines = new Map(
  [...table.matchAll(/^\| (`.+?) \| (.+?) \|/gm)].map(([, cell, meaning]) => [
    meaning,
    [...cell.matchAll(/`([^`]+)`/g)].map(([, word]) => word),
  ]),
);

/** Texts that Kubernetes prints, which are not in the Holdfast sources. */
const KUBERNETES_TEXTS = [
  'ErrImagePull',
  'ImagePullBackOff',
  'storageclass.storage.k8s.io "…" not found',
  'Startup probe failed',
  'Readiness probe failed',
];

test('every quoted text comes from Holdfast or from Kubernetes', () => {
  const sources = [
    'clients/admin',
    'api',
    'backup',
    'cli',
    'control',
    'kube',
    'local',
    'management',
    'operator',
    'protocol/backup',
    'protocol/resp',
  ]
    .map((name) => `src/${name}`)
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.ts') && !/testing|\.test\.ts$/.test(file))
        .map((file) => readFileSync(join(ROOT, folder, file), 'utf8')),
    );
  const ours = sources.join('');
  const words = [...lines.values()].flat().filter((word) => !word.startsWith('kubectl '));
  expect(words.filter((word) => !ours.includes(word))).toEqual(KUBERNETES_TEXTS);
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
const withPodFailure = (reason: PodFailure['reason'], message: string): Observed => ({
  ...base,
  podFailures: [{ member: REPLICA, reason, message }],
});

function withoutNode(unschedulable: string): Observed {
  const observed = changed(base, REPLICA, {});
  const pod = observed.pod === null ? null : { ...observed.pod, unschedulable };
  return withMember(base, { ...observed, pod, status: null });
}

function withOldCertificate(): Observed {
  const ours = serving({ spec: { tls: { secretName: 'ours' } } });
  const shown = { namesMembers: true, notAfter: '2025-12-31T00:00:00.000Z' };
  const certificates = { ...ours.certificates, shown, given: { problem: null, ca: 'CA' } };
  return { ...ours, certificates };
}

const classless = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'shop-0001-002-1' },
  status: { phase: 'Pending' },
};

function withBlockedChange(): Observed {
  const simulation = new SimulatedCluster().write({ resources: { limits: { memory: '4Ti' } } });
  simulation.scheduler = () => NO_ROOM;
  simulation.settle();
  return simulation.observed;
}

const FAULTS: readonly (readonly [string, Observed])[] = [
  ['The image cannot be pulled', withPodFailure('ImageUnavailable', 'Back-off pulling image "x"')],
  [
    'The StorageClass does not exist',
    withPodFailure('VolumeUnavailable', 'class "fast" not found'),
  ],
  [
    'Kubernetes has no default StorageClass',
    withPodFailure('VolumeUnavailable', whyPending(classless, '')),
  ],
  ['The new pod of a changed member fits no node, or would be rejected', withBlockedChange()],
  ['A quota of the namespace is exhausted', withPodFailure('PodRefused', 'exceeded quota: small')],
  ['No node has enough memory for a member', withoutNode('0/3 nodes: 3 Insufficient memory')],
  [
    'A member exceeded its memory limit',
    withPodFailure('ContainerFailing', 'the container keeps crashing: OOMKilled, exit code 137'),
  ],
  [
    'A node or a zone is down',
    withMember(base, { ...changed(base, REPLICA, {}), pod: null, status: null }),
  ],
  [
    'The ACL in `aclName` does not exist',
    { ...base, acl: { state: 'missing', name: 'staf', users: [] } },
  ],
  [
    'A password is invalid, or its Secret is missing',
    {
      ...base,
      acl: {
        state: 'found',
        name: 'staff',
        users: [{ name: 'app', uid: 'u', setting: null, hasFault: true }],
      },
    },
  ],
  ['The certificate in `tls.secretName` has expired', withOldCertificate()],
];

test.each(FAULTS)('%s: the output of `status` leads to that row', async (meaning, observed) => {
  kube.putCluster({}, () => plan(observed, NOW).status);
  const { stdout, exitCode } = await kube.run(status, ['shop']);
  expect(exitCode).toBe(1);
  const words = lines.get(meaning) ?? [];
  expect([stdout, words.filter((word) => stdout.includes(word))]).not.toEqual([stdout, []]);
});
