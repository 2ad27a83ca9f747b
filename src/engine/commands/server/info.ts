/** Implements INFO, which returns server state and counters in the Redis text format. */
import type { CommandIndex } from '#engine/commands/command-index.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { mayHoldKeys } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { InfoData } from './info-data.ts';
import { SECTIONS } from './info-sections.ts';

/**
 * Renders the requested `sections`: section names, `default` (implied by an empty list), `all` or `everything`. Unknown
 * names are ignored. Lines end in CRLF, and an empty line separates sections.
 */
export function renderInfo(
  data: InfoData,
  commands: CommandIndex,
  sections: readonly string[],
): string {
  const wanted = new Set(sections.map((section) => section.toLowerCase()));
  const all = wanted.has('all') || wanted.has('everything');
  const byDefault = wanted.size === 0 || wanted.has('default');
  const parts: string[] = [];
  for (const [name, section] of Object.entries(SECTIONS)) {
    if (!all && !(byDefault && section.byDefault) && !wanted.has(name)) continue;
    let part = `# ${section.title}\r\n`;
    for (const [key, value] of section.fields(data, commands)) part += `${key}:${value}\r\n`;
    parts.push(part);
  }
  return parts.join('\r\n');
}

function run(context: CommandContext): void {
  const { args, reply, node, session } = context;
  if (!mayHoldKeys(context, args.count)) return;
  const sections: string[] = [];
  for (let at = 1; at < args.count; at++) sections.push(args.text(at));
  reply.verbatim('txt', node.info(sections, session));
}

export const info = serverCommand({
  name: 'info',
  arity: -1,
  since: '1.0.0',
  summary: 'Returns the state and counters of this member, grouped into sections.',
  complexity: 'O(1)',
  flags: ['loading', 'stale'],
  categories: ['dangerous'],
  tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
  arguments: [{ name: 'section', type: 'string', flags: ['optional', 'multiple'] }],
  run,
});
