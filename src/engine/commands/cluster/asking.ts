/** Implements ASKING as a no-op. Slots migrate atomically, so Holdfast never sends an ASK redirect. */
import { clusterCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run({ node, reply }: CommandContext): void {
  if (node.clusterMode) reply.ok();
  else reply.error(ERRORS.noClusterMode);
}

export const asking = clusterCommand({
  name: 'asking',
  arity: 1,
  since: '3.0.0',
  summary: 'Does nothing, because slots migrate atomically and ASK redirects never occur.',
  complexity: 'O(1)',
  flags: ['fast'],
  categories: ['connection'],
  run,
});
