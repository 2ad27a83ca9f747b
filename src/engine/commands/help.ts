/** Builds the HELP subcommand of a container command, with the same reply format as Redis. */
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { defineCommand } from './define.ts';
import type { AclCategory, CommandGroup, CommandSpec } from './spec.ts';

/** The properties of the container that {@link helpOf} needs. */
export interface HelpOptions {
  /** The container's name in lowercase. */
  readonly container: string;
  readonly group: CommandGroup;
  readonly since: string;
  readonly categories: readonly AclCategory[];
  /** One line for each subcommand, followed by description lines indented by four spaces. */
  readonly lines: readonly string[];
}

/** Creates the spec of a container's HELP subcommand. */
export function helpOf({ container, group, since, categories, lines }: HelpOptions): CommandSpec {
  const name = container.toUpperCase();
  return defineCommand({
    name: 'help',
    arity: 2,
    group,
    since,
    summary: 'Returns a short description of each subcommand.',
    complexity: 'O(1)',
    flags: ['loading', 'stale'],
    categories,
    keys: [],
    scope: 'none',
    helpLines: lines,
    run: ({ reply }) => writeHelp(reply, name, lines),
  });
}

/** Returns a copy of `container` with more HELP lines, in which `added` replace or follow its subcommands. */
export function withSubcommands(
  container: CommandSpec,
  added: readonly CommandSpec[],
  moreLines: readonly string[],
): CommandSpec {
  const kept = (container.subcommands ?? [])
    .filter(({ name }) => !added.some((spec) => spec.name === name))
    .map((spec) => {
      if (spec.helpLines === undefined) return spec;
      return helpOf({
        ...spec,
        container: container.name,
        lines: [...spec.helpLines, ...moreLines],
      });
    });
  return defineCommand({ ...container, subcommands: [...kept, ...added] });
}

/** Writes the HELP reply. `name` is the container's name in uppercase. */
export function writeHelp(reply: ReplyWriter, name: string, lines: readonly string[]): void {
  reply.array(lines.length + 3);
  reply.simple(`${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`);
  for (const line of lines) reply.simple(line);
  reply.simple('HELP');
  reply.simple('    Show this help text.');
}
