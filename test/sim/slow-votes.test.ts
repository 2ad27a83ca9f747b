/** Tests that an election completes even if storing a vote takes longer than the election timeout. */
import { expect, test } from 'vitest';
import { pass } from './clients/ask.ts';
import { SimShard } from './parts/shard.ts';

const ELECTION_MS = 400;
const SEEDS = 30;

test('members whose disks take longer than an election timeout elect a primary', () => {
  const termsPassed: number[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const shard = new SimShard({ seed, electionTimeoutMs: ELECTION_MS, maxStallMs: 5000 });
    const primary = shard.ready();
    const { term } = primary.member?.raft ?? { term: 0 };
    shard.crash(primary);
    for (const { disk } of shard.members) disk.syncMs = [ELECTION_MS, 2 * ELECTION_MS];
    const leads = (): boolean => shard.members.some(({ member }) => member?.raft.role === 'leader');
    for (let waited = 0; !leads() && waited < 60_000; waited += ELECTION_MS)
      pass(shard, ELECTION_MS);
    expect(leads(), `seed ${seed}`).toBe(true);
    const last = Math.max(...shard.members.map(({ member }) => member?.raft.term ?? 0));
    termsPassed.push(last - term);
  }
  expect(Math.max(...termsPassed)).toBeLessThan(8);
});
