/** Runs the same commands on a real server and on Holdfast, and compares each reply. */
import { expect } from 'vitest';
import { isUnfinishedScan, normalize, REPLAYS, timesAgree } from './compare.ts';
import {
  isKnownDifference,
  mayAcceptCorruption,
  storesDifference,
  withSettledEncoding,
  withSettledExpiry,
} from './differences.ts';
import type { Line } from './draw.ts';
import { differOnlyInTies, mayStoreTie, type Ties, tiesOf } from './geo-ties.ts';
import type { OracleName } from './oracles.ts';
import type { RedisConnection } from './redis-server.ts';
import { parseReply } from './reply-parser.ts';
import { ShrunkLists } from './shrunk-lists.ts';

/** The context that a failure report includes besides the commands. */
export interface FailureContext {
  readonly oracle: OracleName;
  readonly seed: number;
}

const shrunkLists = new WeakMap<RedisConnection, ShrunkLists>();

/** Runs the commands on both servers and compares the replies. `run` returns Holdfast's reply to one command. */
export async function compareReplies(
  context: FailureContext,
  redis: RedisConnection,
  commands: readonly Line[],
  run: (line: Line) => string,
): Promise<void> {
  const shrunk = shrunkLists.getOrInsertComputed(redis, () => new ShrunkLists());
  const mayBeQuicklist: boolean[] = [];
  const lines: Line[] = [];
  const ties: Ties[] = [];
  const ours: string[] = [];
  const sent: Line[] = [];
  const expected: (string | null)[] = [];
  const pending = commands.flatMap(withSettledEncoding).flatMap(withSettledExpiry);
  for (let line = pending.shift(); line !== undefined; line = pending.shift()) {
    const tied = tiesOf(line, run);
    if (storesDifference(context.oracle, line) || mayStoreTie(line, tied)) continue;
    const reply = shrunk.run(line, run);
    if (mayAcceptCorruption(context.oracle, reply)) {
      // PFADD keeps the elements before the error. The oracle does not run it, so both sides delete the key.
      if (/^pfadd$/i.test(line[0])) pending.unshift(['DEL', line[1]]);
      continue;
    }
    lines.push(line);
    ties.push(tied);
    mayBeQuicklist.push(shrunk.isAskedBy(line));
    ours.push(reply);
    const replay = REPLAYS.get(line[0].toUpperCase())?.(line, parseReply(reply)) ?? null;
    sent.push(replay?.line ?? line);
    expected.push(replay?.reply ?? null);
  }
  const theirs = await redis.pipeline(sent);
  for (const [i, line] of lines.entries()) {
    if (timesAgree(line, ours[i], theirs[i])) continue;
    if (isUnfinishedScan(line, ours[i]) || isUnfinishedScan(line, theirs[i])) continue;
    if (mayBeQuicklist[i] && theirs[i].includes('quicklist')) continue;
    if (differOnlyInTies(ours[i], theirs[i], ties[i])) continue;
    if (isKnownDifference(context.oracle, line, ours[i], theirs[i])) continue;
    const seen = { ...context, before: lines.slice(Math.max(0, i - 3), i), line: sent[i] };
    const reply = expected[i] ?? ours[i];
    // The diff omits the fields that are equal.
    const command = JSON.stringify(line).slice(0, 200);
    expect({ ...seen, reply: normalize(sent[i], reply) }, `the reply to ${command}`).toEqual({
      ...seen,
      reply: normalize(sent[i], theirs[i]),
    });
  }
}
