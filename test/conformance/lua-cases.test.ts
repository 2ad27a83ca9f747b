/**
 * Runs the Lua scripts that were used to evaluate Lua engines, and checks that their replies match a real server byte
 * for byte in RESP2 and RESP3. The scripts are stored outside the repository in ../shared, one per line. The test is
 * skipped if that file is missing.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startReplicated } from './redis-server.ts';
import { openStandalonePair } from './standalone-pair.ts';

const FILE = join(import.meta.dirname, '../../../shared/prototypes/scripting/compare/cases.txt');
const ARGUMENTS = ['2', 'k1', 'k2', 'a1', 'a\0\u00ff'];

/** Scripts that are not sent to Redis 7.0, and the reply that Holdfast must give. */
const OURS_ALONE = [
  // An error table without `err` crashes Redis 7.0.
  { script: /^error\((?:setmetatable\()?\{(?!err=)/, reply: /^-ERR unknown error script: / },
  // Redis has no memory limit for scripts.
  { script: /rep\('x', 1e9|1e9 do|while true do s =/, reply: /not enough memory/ },
  // Redis 7.0 refuses BLPOP in scripts. Redis 7.2 runs it without blocking.
  { script: /'BLPOP'/, reply: /^(?:\$-1|_)\r\n$/ },
];

/** Removes Redis's internal error handler from a list of globals. Scripts have no use for it. */
function withoutHandler(reply: string): string {
  const shorter = reply.replace('$21\r\n__redis__err__handler\r\n', '');
  return shorter === reply ? reply : shorter.replace(/\d+/, (count) => String(Number(count) - 1));
}

test.skipIf(!existsSync(FILE)).each([2, 3] as const)(
  'RESP%i: each script in ../shared replies as on Redis, except for the listed differences',
  async (protocol) => {
    // Use a non-cluster server, because the scripts use keys in any slot, and a fresh one, because they change cjson's
    // settings.
    const server = await startReplicated('redis-server', null);
    onTestFinished(() => server.stop());
    const { redis, run } = await openStandalonePair(server, protocol);
    onTestFinished(() => redis.close());
    const differences: object[] = [];
    let compared = 0;
    for (const line of readFileSync(FILE, 'latin1').trimEnd().split('\n')) {
      const request = ['EVAL', line.replace(/^(#!.*?)\\n/, '$1\n'), ...ARGUMENTS];
      const own = run(request);
      const known = OURS_ALONE.find(({ script }) => script.test(line));
      if (known === undefined) {
        const theirs = withoutHandler(await redis.call(...request));
        if (own !== theirs) differences.push({ line, theirs, own });
        compared++;
      } else if (!known.reply.test(own)) {
        differences.push({ line, expected: known.reply, own });
      }
    }
    expect(differences).toEqual([]);
    expect(compared).toBe(499);
  },
);
