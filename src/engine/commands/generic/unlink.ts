/** Implements UNLINK, which deletes keys. In Holdfast it is identical to DEL. */
import type { CommandSpec } from '#engine/commands/spec.ts';
import { deleteKeys } from './del.ts';

export const unlink: CommandSpec = {
  name: 'unlink',
  arity: -2,
  group: 'generic',
  since: '4.0.0',
  summary: 'Deletes the given keys, exactly as DEL does.',
  complexity: 'O(N), N = keys; large values are freed incrementally afterward',
  flags: ['write', 'fast'],
  categories: ['keyspace', 'write'],
  keys: [{ flags: ['RM', 'delete'], begin: { index: 1 }, find: { last: -1, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [{ name: 'key', type: 'key', keySpecIndex: 0, flags: ['multiple'] }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
  run: deleteKeys,
};
