/** Implements UNLINK, which deletes keys. In Holdfast it is identical to DEL. */
import { genericCommand, KEYS, remainingKeys } from '#engine/commands/define.ts';
import { deleteKeys } from './del.ts';

export const unlink = genericCommand({
  name: 'unlink',
  arity: -2,
  since: '4.0.0',
  summary: 'Deletes the given keys, exactly as DEL does.',
  complexity: 'O(N), N = keys; large values are freed incrementally afterward',
  flags: ['write', 'fast'],
  keys: [remainingKeys(1, ['RM', 'delete'])],
  arguments: [KEYS],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run: deleteKeys,
});
