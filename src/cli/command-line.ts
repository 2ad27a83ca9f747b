/** The words of the command line: every verb, and what `holdfast VERB …` means by it. */
import { parseArgs } from 'node:util';
import { applyNow } from './apply-now.ts';
import { backup, backups, exportRdb, restore } from './local-backups.ts';
import { completion } from './complete.ts';
import { connect } from './connect.ts';
import { failover } from './failover.ts';
import { KUBE_HELP } from './kube.ts';
import { local } from './local.ts';
import { logs } from './logs.ts';
import { quickstart } from './quickstart.ts';
import { rebuild } from './rebuild.ts';
import { report } from './report.ts';
import { restart } from './restart.ts';
import { recover } from './recover.ts';
import { status } from './status.ts';
import { top } from './top.ts';
import { users } from './users.ts';
import { type GivenOptions, UsageError, type Verb } from './verb.ts';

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
  const verbs = [...VERBS.values()];
  const name = process.env['HOLDFAST_CALLED'] ?? 'holdfast';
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

/** Throws a {@link UsageError} for a verb that there is none of, and for an option that it does not take. */
export function readCommandLine(args: readonly string[]): CommandLine {
  const { values, positionals } = parse(args);
  if (values['version'] === true) return { wants: 'version' };
  const [name, ...operands] = positionals;
  if (values['help'] === true || name === undefined) return { wants: 'help' };
  const verb = VERBS.get(name);
  if (verb === undefined) throw new UsageError(`there is no command ${name}`);
  const refused = Object.keys(values).find((option) => !(option in verb.options));
  if (refused !== undefined) throw new UsageError(`${name} takes no --${refused}`);
  return { wants: verb, options: values, operands };
}

/** Options may stand before the verb, so those of all verbs are known here. */
function parse(args: readonly string[]) {
  const ofVerbs = [...VERBS.values()].map(({ options }) => options);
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
