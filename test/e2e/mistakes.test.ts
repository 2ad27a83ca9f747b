/**
 * Makes random administrator mistakes under a recording writer. After each round of mistakes is reverted, the cluster
 * must converge and have every acknowledged write. README.md lists the variables.
 */
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Namespace } from './cluster.ts';
import { Administrator } from './mistakes/administrator.ts';
import { mayFollow, type Mistake, MISTAKES, pick } from './mistakes/catalog.ts';
import { baselineOf, converge, printEvidence } from './mistakes/convergence.ts';
import { RecordingWriter } from './mistakes/recording-writer.ts';
import { setKillable } from './operator-pods.ts';
import { sleep } from './shell.ts';
import { IS_FULL } from './size.ts';

const MINUTES = Number(process.env['MISTAKES_MINUTES'] ?? (IS_FULL ? 10 : 0));
const PREFIXES = (process.env['MISTAKES'] ?? '').split(',');
const SELECTED = MISTAKES.filter(({ name }) => PREFIXES.some((prefix) => name.startsWith(prefix)));
const MAX_OVERLAPPING = 3;
/** The time until the next mistake or the revert. */
const PAUSES_MS = [0, 1000, 5000, 15_000];
/** The kubelet takes up to this long to update a mounted Secret. */
const SECRET_SYNC_MS = 90_000;

async function makeMistakes(admin: Administrator, random: Prng): Promise<readonly Mistake[]> {
  const made: Mistake[] = [];
  for (let left = 1 + random.below(MAX_OVERLAPPING); left > 0; left--) {
    const allowed = SELECTED.filter((one) => !made.includes(one) && mayFollow(one, made));
    if (allowed.length === 0) break;
    // A request to stop members is most dangerous while they could not start again.
    const isEndangered = made.at(-1)?.effect === 'endangers';
    const risky = allowed.filter(({ effect }) => isEndangered && effect === 'requests');
    const mistake = pick(random, risky.length > 0 && random.chance(0.5) ? risky : allowed);
    admin.log(`mistake: ${mistake.name}`);
    // A separate generator keeps the sequence of mistakes independent of the objects that exist.
    await mistake.make(admin, new Prng(random.uint32()));
    made.push(mistake);
    await sleep(pick(random, PAUSES_MS));
  }
  if (made.some(({ name }) => name === 'replace-key')) await sleep(random.below(SECRET_SYNC_MS));
  return made;
}

async function runRounds(admin: Administrator): Promise<void> {
  const random = new Prng(SEED);
  await admin.create();
  const baseline = await baselineOf(admin);
  const writer = await RecordingWriter.start(admin.namespace);
  await writer.advance(50);
  const endMs = performance.now() + MINUTES * 60_000;
  for (let round = 1; performance.now() < endMs; round++) {
    await admin.saveCopies();
    const made = await makeMistakes(admin, random);
    admin.log('reverting');
    await admin.revert();
    const isRecreated = made.some(({ name }) => name.startsWith('recreate-'));
    const hasStopped = made.some(
      ({ name, effect }) => effect === 'stops' || name === 'spec-suspend',
    );
    await converge(admin, baseline, made.length > 1 && isRecreated && hasStopped);
    await writer.advance(20);
    admin.log(`round ${round} has converged with all ${await writer.verify()} writes`);
  }
  await writer.stop();
  admin.log(`all ${await writer.verify()} acknowledged writes are present`);
}

test.runIf(MINUTES > 0)(
  'the cluster recovers from administrator mistakes with every acknowledged write',
  { timeout: (MINUTES + 30) * 60_000 },
  async () => {
    console.log(`e2e: SEED=${SEED}`);
    const unknown = PREFIXES.filter(
      (prefix) => !MISTAKES.some(({ name }) => name.startsWith(prefix)),
    );
    expect(unknown, 'MISTAKES has unknown prefixes').toEqual([]);
    const admin = new Administrator(await Namespace.create('e2e-mistakes'), { numShards: 1 });
    onTestFinished(async () => {
      await admin.namespace.drop();
      await setKillable(null);
    });
    await setKillable(true);
    try {
      await runRounds(admin);
    } catch (error) {
      await printEvidence(admin);
      throw error;
    }
  },
);
