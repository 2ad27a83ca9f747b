/** The table of subcommands, and the parser that maps a command line to one of them. */
import { parseArgs } from 'node:util';
import { applyNow } from './commands/apply-now.ts';
import { backup } from './commands/backup.ts';
import { completion } from './complete.ts';
import { connect } from './commands/connect.ts';
import { failover } from './commands/failover.ts';
import { KUBE_HELP } from './kube.ts';
import { local } from './commands/local.ts';
import { backups, exportRdb } from './commands/local-backups.ts';
import { logs } from './commands/logs.ts';
import { quickstart } from './commands/quickstart.ts';
import { rebuild } from './commands/rebuild.ts';
import { report } from './commands/report.ts';
import { restart } from './commands/restart.ts';
import { restore } from './commands/restore.ts';
import { recover } from './commands/recover.ts';
import { status } from './commands/status.ts';
import { top } from './commands/top.ts';
import { users } from './commands/users.ts';
import { type GivenOptions, optionsOf, programName, UsageError, type Verb } from './verb.ts';

export const VERBS: ReadonlyMap<string, Verb> = new Map([
  ['quickstart', quickstart],
  ['local', local],
  ['backup', backup],
  ['backups', backups],
  ['restore', restore],
  ['export', exportRdb],
  ['status', status],
  ['connect', connect],
  ['users', users],
  ['top', top],
  ['logs', logs],
  ['report', report],
  ['failover', failover],
  ['restart', restart],
  ['rebuild', rebuild],
  ['apply-now', applyNow],
  ['completion', completion],
  ['recover', recover],
]);

export function usage(): string {
  const verbs = [...VERBS.values()].flatMap((verb) =>
    verb.local === undefined ? [verb] : [verb, verb.local.verb],
  );
  const name = programName();
  const synopses = verbs.map(({ synopsis }) => `${name} ${synopsis}\n`);
  const texts = verbs.map(({ help }) => `\n${help}`);
  return (
    `Usage: ${synopses.join('       ')}${texts.join('')}\n${KUBE_HELP}` +
    '\n  --version        print the version and exit\n'
  );
}

export type CommandLine =
  | { readonly wants: 'help' | 'version' }
  | {
      readonly wants: Verb;
      readonly options: GivenOptions;
      readonly operands: readonly string[];
    };

/** Throws a {@link UsageError} for an unknown subcommand, or for a flag that the subcommand does not accept. */
export function readCommandLine(args: readonly string[]): CommandLine {
  const { values, positionals } = parse(args);
  if (values['version'] === true) return { wants: 'version' };
  const [name, ...operands] = positionals;
  if (values['help'] === true || name === undefined) return { wants: 'help' };
  const named = VERBS.get(name);
  if (named === undefined) throw new UsageError(`unknown command ${name}`);
  const verb = formOf(named, Object.keys(values), operands);
  const where = verb === named ? '' : ' in local mode';
  const refused = Object.keys(values).find((option) => !(option in verb.options));
  if (refused !== undefined) throw new UsageError(`${name}${where} does not accept --${refused}`);
  return { wants: verb, options: values, operands };
}

function formOf(verb: Verb, options: readonly string[], operands: readonly string[]): Verb {
  if (verb.local === undefined) return verb;
  const { verb: here, leastOperands } = verb.local;
  const isOnlyHere = (option: string): boolean =>
    option in here.options && !(option in verb.options);
  return operands.length >= leastOperands || options.some(isOnlyHere) ? here : verb;
}

/** Flags may precede the subcommand, so the parser accepts the flags of all subcommands. */
function parse(args: readonly string[]) {
  const ofVerbs = [...VERBS.values()].map(optionsOf);
  const options = Object.assign(
    { help: { type: 'boolean', short: 'h' }, version: { type: 'boolean' } },
    ...ofVerbs,
  ) as Verb['options'];
  try {
    return parseArgs({ args: [...args], allowPositionals: true, options });
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}
