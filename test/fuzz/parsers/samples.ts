/** Valid data for the parser fuzzers to damage. */
import { Engine } from '#engine/commands/testing/engine.ts';

/** An engine with a key of each type, small and large. */
export function filledEngine(): Engine {
  const engine = new Engine();
  const run = (line: string): unknown => engine.call(...line.split(' '));
  run(`SET string ${'ab'.repeat(40)} PX 100000000`);
  for (const [name, count] of [
    ['small', 3],
    ['large', 140],
  ] as const) {
    for (let i = 1; i <= count; i++) {
      run(`HSET ${name}-hash f${i} ${i}`);
      run(`RPUSH ${name}-list ${i % 2 === 0 ? i : `e${i}`}`);
      run(`SADD ${name}-set ${i}`);
      run(`ZADD ${name}-zset ${i / 2} m${i}`);
      run(`XADD ${name}-stream ${i}-1 ${i % 3 === 0 ? 'g' : 'f'} ${i}`);
    }
    run(`XGROUP CREATE ${name}-stream group 0`);
    run(`XREADGROUP GROUP group consumer COUNT 2 STREAMS ${name}-stream >`);
    run(`XDEL ${name}-stream 2-1`);
  }
  return engine;
}
