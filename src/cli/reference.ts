/** Renders docs/reference/cli.md from the table of subcommands. */
import { join } from 'node:path';
import { SUBCOMMANDS } from './command-line.ts';
import { flagDefault, flagSyntax, GROUP_TITLES, splitFlags } from './help.ts';
import { KUBE_OPTIONS } from './kube.ts';
import { PACKAGE_ROOT } from './package-root.ts';
import { type CommandForm, EXIT, type Flags } from './subcommand.ts';

export const REFERENCE_PATH = join(PACKAGE_ROOT, 'docs/reference/cli.md');

const EXIT_MEANINGS: Readonly<Record<keyof typeof EXIT, string>> = {
  success: 'The command succeeded. For `status` and `users`, everything is healthy.',
  failed: 'The operation failed. For `status` and `users`, something is unhealthy.',
  usage: 'The command line is invalid, or a required `--yes` or `--acl` is missing.',
  unknown:
    'The state is unknown: there is no kubeconfig, Kubernetes is unreachable, the object does not exist, or a permission is missing.',
};

export function renderReference(): string {
  const blocks = [
    '# CLI reference',
    '<!-- Generated from src/cli by `npm run generate`. Do not edit. -->',
    'The `holdfast` command runs clusters on your machine and manages clusters on Kubernetes. It is also a kubectl plugin with the same subcommands and flags.',
    'Every subcommand accepts `--help` or `-h`, which prints its section of this page; so does `help COMMAND`. The `--version` flag prints the version. Flags may come before or after the subcommand.',
    table(
      ['Command', 'Purpose', 'Group'],
      [...SUBCOMMANDS].map(([name, { summary, group }]) => [
        `[\`${name}\`](#${name})`,
        summary,
        GROUP_TITLES[group],
      ]),
    ),
    '## Kubernetes flags',
    'The subcommands that connect to Kubernetes use the same kubeconfig, context and namespace as kubectl.',
    flagTable(KUBE_OPTIONS),
    '## Exit codes',
    table(
      ['Code', 'Meaning'],
      Object.entries(EXIT).map(([name, code]) => [
        String(code),
        EXIT_MEANINGS[name as keyof typeof EXIT],
      ]),
    ),
    ...[...SUBCOMMANDS].flatMap(([name, subcommand]) => [
      `## ${name}`,
      ...(subcommand.local === undefined
        ? formBlocks(subcommand)
        : [
            `### ${name} on Kubernetes`,
            ...formBlocks(subcommand),
            `### ${name} in local mode`,
            ...formBlocks(subcommand.local.form),
          ]),
    ]),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function formBlocks(form: CommandForm): string[] {
  const { own, shared } = splitFlags(form);
  return [
    `Usage: \`${form.synopsis}\``,
    ...form.description,
    ...(Object.keys(own).length === 0 ? [] : [flagTable(own)]),
    ...(Object.keys(shared).length === 0
      ? []
      : ['This command accepts the [Kubernetes flags](#kubernetes-flags).']),
    'Examples:',
    form.examples.map((example) => `- \`holdfast ${example}\``).join('\n'),
  ];
}

function flagTable(flags: Flags): string {
  return table(
    ['Flag', 'Description', 'Default'],
    Object.entries(flags).map(([name, flag]) => [
      `\`${flagSyntax(name, flag)}\``,
      flag.help,
      flagDefault(flag),
    ]),
  );
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}
