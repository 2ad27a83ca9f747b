/** Tests `promote`, `demote` and the following state in `status`, against a fake API server. */
import { PassThrough } from 'node:stream';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { FollowStatus } from '#api/follow/status.ts';
import { CLUSTERS, Kubernetes, withCondition } from '#cli/testing/kubernetes.ts';
import { KubeClient } from '#kube/client.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { requestPromotion, waitForRoleChange } from '#management/following.ts';
import { inheritance } from '#management/model/inheritance.ts';

const EARLY = '2026-03-01T14:30:10.020Z';
const LATE = '2026-03-01T14:30:12.345Z';
const FOLLOWING: FollowStatus = {
  phase: 'following',
  epoch: 1,
  source: 'redis:6379',
  lagSeconds: 3,
  findings: [],
  streams: [
    { name: '0001', offset: 81, time: LATE },
    { name: '0002', offset: 79, time: EARLY },
  ],
};
const FORCED = { phase: 'promoted', promotion: { time: LATE, forced: true } } as const;
const ARCHIVING = { pointInTimeRecovery: { retentionDays: 7 } };

let kube: Kubernetes;

beforeEach(async () => {
  kube = new Kubernetes();
  await kube.start();
  return () => kube.stop();
});

function putFollower(change: Partial<FollowStatus> = {}, reason = 'Replicating'): KubeObject {
  const holds = reason === 'Replicating' ? 'True' : 'False';
  return kube.putCluster({}, (status) => {
    const following = withCondition(status, 'Following', 'True', reason, '');
    const follow = { ...FOLLOWING, ...change };
    return { ...withCondition(following, 'Following', holds, reason, 'the cause'), follow };
  });
}

function stored(): KubeObject | undefined {
  return kube.server.object(`${CLUSTERS}/shop`);
}

function annotation(name: string): string {
  return stringAt(stored(), 'metadata', 'annotations', `holdfast.dev/${name}`);
}

/** Simulates the operator: ends the named request when the cluster is next polled. */
function operatorReports(name: string, result: string, change: Partial<FollowStatus>): void {
  kube.refuse = () => {
    const cluster = stored();
    const [, token] = annotation(name).split('@');
    const status = { commands: [{ name, token, result }], follow: { ...FOLLOWING, ...change } };
    if (cluster && token) kube.server.put(CLUSTERS, { ...cluster, status });
    return null;
  };
}

/** Requests a promotion, and stops waiting for it at once. */
async function interruptPromotion(cluster: KubeObject): Promise<void> {
  const client = new KubeClient({ config: kube.server.config() });
  const objects = { client, namespace: 'app', fieldManager: 'test' };
  try {
    const request = await requestPromotion(objects, cluster, 'force');
    await waitForRoleChange(objects, request, () => {}, AbortSignal.abort());
  } finally {
    client.close();
  }
}

test('a planned promotion reports no loss', async () => {
  putFollower();
  operatorReports('promote', 'Done', { ...FORCED, promotion: { time: LATE, forced: false } });
  expect(await kube.runLine('promote shop --yes')).toEqual({
    stdout: 'shop is promoted and accepts writes\n',
    stderr: '',
    exitCode: 0,
  });
  expect(annotation('promote')).toMatch(/^@\w+$/);
});

test('a fenced promotion prints how to undo the fence, and the indexes that are missing', async () => {
  putFollower();
  operatorReports('promote', 'Done', {
    phase: 'promoted',
    fence: 'run this',
    findings: [{ severity: 'warning', code: 'IndexesSkipped', message: 'places is missing' }],
  });
  const { stdout } = await kube.runLine('promote shop --fence --yes');
  expect(stdout).toContain('To undo that, run this.');
  expect(stdout).toContain('Warning: places is missing');
  expect(annotation('promote')).toMatch(/^fence@\w+$/);
  await expect(kube.runLine('promote shop --fence --force --yes')).rejects.toThrow('combined');
});

function putRedisFollower(): void {
  const spec = { follow: { redis: { host: 'redis', port: 6379 } } };
  kube.server.put(CLUSTERS, { ...putFollower(), spec });
}

/** Simulates a terminal on which the user types one line after each question. */
function answer(...lines: string[]): void {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  // Each question starts to read the input.
  const resume = input.resume.bind(input);
  input.resume = () => {
    if (input.readableFlowing !== true) setImmediate(() => input.write(`${lines.shift()}\n`));
    return resume();
  };
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as never);
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  onTestFinished(() => {
    stdin.mockRestore();
    process.stderr.isTTY = isTTY;
  });
}

test.each([
  ['', ''],
  ['n', ''],
  ['y', 'no-fence'],
])('the answer "%s" to the question about the fence requests "%s"', async (line, argument) => {
  putRedisFollower();
  operatorReports('promote', 'Done', { phase: 'promoted' });
  answer(line, 'y');
  const { stderr } = await kube.runLine('promote shop');
  expect(stderr).toMatch(/redis:6379 will be fenced.*Leave it writable instead\?.*Continue\?/s);
  expect(annotation('promote').split('@')[0]).toBe(argument);
});

test('a promotion that is canceled after the question about the fence requests nothing', async () => {
  putRedisFollower();
  answer('n', '');
  await expect(kube.runLine('promote shop')).rejects.toThrow('canceled');
  expect(annotation('promote')).toBe('');
});

test.each(['--yes', '--yes --no-fence'])(
  'promote %s reports a Redis source that stays writable',
  async (flags) => {
    putRedisFollower();
    operatorReports('promote', 'Done', { phase: 'promoted' });
    const { stdout } = await kube.runLine(`promote shop ${flags}`);
    expect(stdout).toContain('The source is not fenced');
    expect(annotation('promote').startsWith('no-fence@')).toBe(flags.includes('no-fence'));
  },
);

test('a forced promotion reports the last known positions, and then the final ones', async () => {
  putFollower();
  const streams = [{ name: '0002', offset: 90, time: LATE }];
  operatorReports('promote', 'Done', { ...FORCED, streams });
  const { stdout, stderr } = await kube.runLine('promote shop --force --yes');
  expect(stderr).toContain(`Writes to redis:6379 since ${EARLY} may be missing.`);
  expect(stdout.trimEnd().split('\n')).toEqual([
    'shop is promoted and accepts writes',
    `Writes to redis:6379 since ${LATE} may be missing.`,
    'STREAM  POSITION  COMPLETE UNTIL',
    `0002    90        ${LATE}`,
  ]);
  expect(annotation('promote')).toMatch(/^force@\w+$/);
});

test('a forced promotion warns of evictions before the confirmation and in its result', async () => {
  const findings = [{ severity: 'warning', code: 'NoRoomToPromote', message: 'evicts' } as const];
  putFollower({ findings });
  operatorReports('promote', 'Done', { ...FORCED, findings });
  const { stdout, stderr } = await kube.runLine('promote shop --force --yes');
  expect(stderr).toContain('Warning: evicts\n');
  expect(stdout).toContain('Warning: evicts (measured before the promotion)');
  expect(stdout).toMatch(/^shop is promoted, but a shard is full\n/);
});

test('a repeated promotion prints the report and requests nothing', async () => {
  putFollower(FORCED);
  expect(JSON.parse((await kube.runLine('promote shop -o json')).stdout)).toMatchObject(FORCED);
  expect(annotation('promote')).toBe('');
});

test('a refused promotion fails with the reason', async () => {
  putFollower();
  operatorReports('promote', 'Refused: the source is still written', {});
  await expect(kube.runLine('promote shop --yes')).rejects.toThrow(
    'cannot promote shop: the source is still written',
  );
});

test.each([
  ['promote shop --force', 'following', 'Pass --yes'],
  ['promote shop --force', 'demoted', 'both clusters will accept writes'],
  ['promote shop --force --yes', 'copying', 'while it is copying'],
  ['promote shop --yes', null, 'does not follow'],
  ['demote shop --to west --yes', 'following', 'already follows'],
  ['demote shop --to west --yes', null, 'set spec.pointInTimeRecovery'],
] as const)('%s changes nothing in the phase %s', async (line, phase, message) => {
  const before = phase === null ? kube.putCluster() : putFollower({ phase });
  await expect(kube.runLine(line)).rejects.toThrow(message);
  expect(stored()).toEqual(before);
});

test('a caller that stops waiting withdraws its request, unless the promotion has begun', async () => {
  await expect(interruptPromotion(putFollower())).rejects.toThrow('was withdrawn');
  expect(annotation('promote')).toBe('');
  const checked = putFollower({ request: { name: 'promote', token: '1', time: EARLY } });
  await expect(interruptPromotion(checked)).rejects.toThrow('first check had not finished');
  const begun = putFollower({ phase: 'promoting' });
  await expect(interruptPromotion(begun)).rejects.toThrow('the operation continues');
  expect(annotation('promote')).not.toBe('');
});

test('a request that cannot be withdrawn is reported as still pending', async () => {
  kube.refuse = ({ method }) => (method === 'GET' ? { status: 403, body: {} } : null);
  await expect(interruptPromotion(putFollower())).rejects.toThrow('may still run');
});

test.each([
  [{ redis: { host: 'redis' } }, ' --to west', ''],
  [{ archive: { clusterName: 'west', clusterId: 'a' } }, '', 'a'],
  [{ archive: { clusterName: 'west', clusterId: 'a' } }, ' --cluster-id b', 'b'],
  [{ archive: { clusterName: 'north', clusterId: 'a' } }, ' --to west', ''],
])('demote with the source %j and "%s" stores the standby', async (follow, flags, clusterId) => {
  kube.server.put(CLUSTERS, { ...kube.putCluster(), spec: { ...ARCHIVING, follow } });
  operatorReports('demote', 'Done', { phase: 'demoted' });
  const { stdout } = await kube.runLine(`demote shop --yes${flags}`);
  expect(stdout).toContain('now promote its standby west');
  expect(fieldAt(stored(), 'spec', 'follow')).toEqual({
    archive: { clusterName: 'west', clusterId },
  });
});

test('demote needs a standby', async () => {
  kube.server.put(CLUSTERS, { ...kube.putCluster(), spec: ARCHIVING });
  await expect(kube.runLine('demote shop --yes')).rejects.toThrow('standby of shop is unknown');
});

const stopReason = { code: 'SlotsMoved', message: 'slots moved', inconsistent: true };

test.each<[string, Partial<FollowStatus>, number, RegExp]>([
  ['Replicating', {}, 0, /is healthy and read-only.*source +redis:6379.*lag +3s/s],
  ['CopyingSource', { phase: 'copying', progressPercentage: 40 }, 0, /copied +40%/],
  ['Promoted', FORCED, 0, /is healthy\n.*forced.*may be missing/s],
  ['SplitBrain', FORCED, 1, /the cause.*Keep applications away/s],
  ['ReplicationStopped', { phase: 'stopped', stopReason }, 1, /but the cause.*→.*inconsistent/s],
  [
    'PreflightFailed',
    { phase: 'checking', findings: [{ severity: 'error', code: 'Module', message: 'uses bf' }] },
    1,
    /error +uses bf/,
  ],
])('status describes a cluster with the reason %s', async (reason, follow, exitCode, text) => {
  putFollower(follow, reason);
  expect(await kube.runLine('status shop')).toMatchObject({
    stdout: expect.stringMatching(text),
    exitCode,
  });
});

test('a restored cluster does not inherit the source', () => {
  const follow = { redis: { host: 'redis' } };
  expect(inheritance({ follow })).toEqual({ spec: {}, leftOut: ['follow'] });
});
