/** Implements PFSELFTEST, which checks the accuracy of HyperLogLog estimates. */
import { hyperLogLogCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { element, hashElement } from './element-hash.ts';
import { estimate } from './estimate.ts';
import { countValues, REGISTERS, Registers } from './registers.ts';

const MAX_ELEMENTS = 100_000;
/** Six times the standard error. */
const ALLOWED_ERROR = (6 * 1.04) / Math.sqrt(REGISTERS);

/** Adds 100,000 elements, different on each call, in both encodings. Redis adds ten million. */
function run({ keyspace, node, reply }: CommandContext): void {
  const sparse = new Registers();
  sparse.clear();
  sparse.maxSparseBytes = node.settings.maxSparseBytes;
  const dense = new Registers();
  dense.clear();
  dense.toDense();
  const drawn = new Uint32Array([keyspace.random.uint32(), 0]);
  const bytes = new Uint8Array(drawn.buffer);
  let next = 10;
  for (let count = 1; count <= MAX_ELEMENTS; count++) {
    drawn[1] = count;
    hashElement(bytes, 0, bytes.length);
    dense.raise(element.register, element.run);
    sparse.raise(element.register, element.run);
    if (count !== next) continue;
    next *= 10;
    const estimated = estimateOf(dense);
    if (estimateOf(sparse) !== estimated) {
      reply.error(ERRORS.hyperLogLogEncodings);
      return;
    }
    if (Math.abs(estimated - count) > Math.ceil(count * ALLOWED_ERROR)) {
      reply.error(ERRORS.hyperLogLogError(count, Math.abs(estimated - count)));
      return;
    }
  }
  reply.ok();
}

function estimateOf(registers: Registers): number {
  const histogram = new Int32Array(64);
  countValues(registers.range, histogram);
  return estimate(histogram);
}

export const pfselftest = hyperLogLogCommand({
  name: 'pfselftest',
  arity: 1,
  since: '2.8.9',
  summary: 'Checks that HyperLogLog estimates are within the expected error.',
  complexity: 'O(1), a few milliseconds',
  flags: ['admin'],
  categories: ['admin', 'dangerous', 'hyperloglog'],
  keys: [],
  run,
});
