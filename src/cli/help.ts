/** Renders the help for the terminal from the table of subcommands. */
import { KUBE_OPTIONS } from './kube.ts';
import {
  type CommandForm,
  type Flag,
  type Flags,
  programName,
  type Subcommand,
} from './subcommand.ts';

const WIDTH = 80;

export const GROUP_TITLES: Readonly<Record<Subcommand['group'], string>> = {
  local: 'Run clusters on this machine',
  inspect: 'Inspect clusters on Kubernetes',
  operate: 'Operate clusters on Kubernetes',
  backup: 'Back up and restore',
  migrate: 'Migrate and switch over',
  other: 'Other commands',
};

/** These groups take one line each, so that the help fits on a 24-line screen. */
const COMPACT_GROUPS: ReadonlySet<Subcommand['group']> = new Set(['operate', 'migrate', 'other']);

/** Returns the help of the subcommand `topic`, or the top-level help if there is no such subcommand. */
export function helpText(subcommands: ReadonlyMap<string, Subcommand>, topic: string): string {
  const subcommand = subcommands.get(topic);
  if (subcommand === undefined) return `${overview(subcommands).join('\n')}\n`;
  return formsOf(subcommand).map(formHelp).join('\n');
}

/** Returns the lines that follow a usage error. */
export function usageHint(subcommands: ReadonlyMap<string, Subcommand>, name: string): string {
  const subcommand = subcommands.get(name);
  const program = programName();
  if (subcommand === undefined)
    return `${generalUsage()}\nRun "${program} --help" to list the commands.\n`;
  const synopses = formsOf(subcommand).map(({ synopsis }) => `${program} ${synopsis}`);
  return `Usage: ${synopses.join('\n       ')}\nRun "${program} ${name} --help" for details.\n`;
}

export function formsOf(subcommand: Subcommand): readonly CommandForm[] {
  return subcommand.local === undefined ? [subcommand] : [subcommand, subcommand.local.form];
}

/** Separates a form's own flags from those that all Kubernetes subcommands share. */
export function splitFlags({ options }: CommandForm): { own: Flags; shared: Flags } {
  const common: readonly Flag[] = Object.values(KUBE_OPTIONS);
  const flags = Object.entries(options);
  return {
    own: Object.fromEntries(flags.filter(([, flag]) => !common.includes(flag))),
    shared: Object.fromEntries(flags.filter(([, flag]) => common.includes(flag))),
  };
}

/** Formats a flag as it is typed, such as `-n, --namespace NAME`. */
export function flagSyntax(name: string, flag: Flag): string {
  const short = flag.short === undefined ? '' : `-${flag.short}, `;
  return `${short}--${name}${flag.type === 'string' ? ` ${flag.value}` : ''}`;
}

export function flagDefault(flag: Flag): string {
  return flag.type === 'string' ? flag.fallback : 'off';
}

function generalUsage(): string {
  return `Usage: ${programName()} COMMAND [ARGUMENT…] [FLAG…]`;
}

function overview(subcommands: ReadonlyMap<string, Subcommand>): string[] {
  const groups = Map.groupBy(subcommands, ([, { group }]) => group);
  const width = Math.max(...[...subcommands.keys()].map((name) => name.length));
  return [
    `${generalUsage()} | --version`,
    ...[...groups].flatMap(([group, members]) =>
      COMPACT_GROUPS.has(group)
        ? [`${GROUP_TITLES[group]}: ${members.map(([name]) => name).join(', ')}`]
        : [
            `${GROUP_TITLES[group]}:`,
            ...members.map(([name, { summary }]) => `  ${name.padEnd(width)}  ${summary}`),
          ],
    ),
    `Run "${programName()} COMMAND --help" for its flags and examples.`,
  ];
}

function formHelp(form: CommandForm): string {
  const program = programName();
  const { own, shared } = splitFlags(form);
  const sections = [
    [`Usage: ${program} ${form.synopsis}`],
    ...form.description.map((paragraph) => wrap(paragraph, WIDTH)),
    flagSection('Flags:', own),
    flagSection('Kubernetes flags:', shared),
    ['Examples:', ...form.examples.map((example) => `  ${program} ${example}`)],
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => `${lines.join('\n')}\n`)
    .join('\n');
}

function flagSection(title: string, flags: Flags): string[] {
  const rows = Object.entries(flags).map(([name, flag]) => ({
    syntax: `  ${flagSyntax(name, flag)}  `,
    text: `${flag.help} Default: ${flagDefault(flag)}.`,
  }));
  if (rows.length === 0) return [];
  const indent = Math.max(...rows.map(({ syntax }) => syntax.length));
  return [
    title,
    ...rows.flatMap(({ syntax, text }) =>
      wrap(text, WIDTH - indent).map(
        (line, index) => (index === 0 ? syntax : '').padEnd(indent) + line,
      ),
    ),
  ];
}

/** Removes the backticks of code spans and breaks the text into lines of at most `width` columns. */
function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.replaceAll('`', '').split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
