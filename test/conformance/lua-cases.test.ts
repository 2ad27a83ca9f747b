/**
 * The scripts that ways to run Lua were compared by answer as on a real server: the same bytes, in both protocols.
 * They lie beside the project, in ../shared, one a line; where they do not, this is skipped.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openPlainPair } from './standalone-pair.ts';
import { startReplicated } from './redis-server.ts';

const FILE = join(import.meta.dirname, '../../../shared/prototypes/scripting/compare/cases.txt');
const ARGUMENTS = ['2', 'k1', 'k2', 'a1', 'a\0\u00ff'];

/** Scripts for which Redis 7.0 is not asked, and what they answer here. */
const OURS_ALONE = [
  // an error that is a table without `err` crashes it
  { script: /^error\((?:setmetatable\()?\{(?!err=)/, reply: /^-ERR unknown error script: / },
  // it has no limit for the memory of scripts
  { script: /rep\('x', 1e9|1e9 do|while true do s =/, reply: /not enough memory/ },
  // it refuses BLPOP in scripts; 7.2 takes it, and does not wait
  { script: /'BLPOP'/, reply: /^(?:\$-1|_)\r\n$/ },
];

/** Among the globals Redis has its handler of errors, which scripts have no use for. */
function withoutHandler(reply: string): string {
  const shorter = reply.replace('$21\r\n__redis__err__handler\r\n', '');
  return shorter === reply ? reply : shorter.replace(/\d+/, (count) => String(Number(count) - 1));
}

test.skipIf(!existsSync(FILE)).each([2, 3] as const)(
  'RESP%i: each script of ../shared answers as on Redis, or as is explained',
  async (protocol) => {
    // no cluster, as they use keys of any slot; a new one, as they change the settings of cjson
    const server = await startReplicated('redis-server', null);
    onTestFinished(() => server.stop());
    const { redis, run } = await openPlainPair(server, protocol);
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
