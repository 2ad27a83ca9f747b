import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { engineOf } from '#engine/commands/server/version.ts';
import { Engine } from '#engine/commands/testing/engine.ts';

test.each(['7.3', '8.0'] as const)(`the lag is never negative in %s (seed ${SEED})`, (version) => {
  const random = new Prng(SEED);
  const engine = new Engine([1, 2], version);
  engine.engine = engineOf('redis', version);
  const run = (line: string): string => engine.call(...line.split(' '));
  run('XADD s 1 a b');
  run('XGROUP CREATE s g 0 ENTRIESREAD 7');
  expect(run('XINFO GROUPS s')).toContain('lag\r\n:1\r\n');
  for (let id = 2; id < 500; id++) {
    const lines = [
      `XADD s ${id} a b`,
      `XDEL s ${random.below(id)}`,
      `XTRIM s MAXLEN ${random.below(9)}`,
      `XSETID s ${id} ENTRIESADDED ${random.below(20)}`,
      `XGROUP SETID s g ${random.below(id)} ENTRIESREAD ${random.below(40)}`,
      'XREADGROUP GROUP g c COUNT 2 NOACK STREAMS s >',
    ];
    run(lines[random.below(lines.length)]);
    expect(run('XINFO GROUPS s') + run('XINFO STREAM s FULL')).not.toContain('lag\r\n:-');
  }
});
