/** The table of subcommands, and the parser that maps a command line to one of them. */
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import { applyNow } from '#cli/commands/apply-now.ts';
import { backup } from '#cli/commands/backup.ts';
import { connect } from '#cli/commands/connect.ts';
import { webConsole } from '#cli/commands/console.ts';
import { capture } from '#cli/commands/copy/capture.ts';
import { compare } from '#cli/commands/copy/compare.ts';
import { copy } from '#cli/commands/copy/copy.ts';
import { failover } from '#cli/commands/failover.ts';
import { demote } from '#cli/commands/following/demote.ts';
import { promote } from '#cli/commands/following/promote.ts';
import { history } from '#cli/commands/history.ts';
import { local } from '#cli/commands/local.ts';
import { backups, exportRdb } from '#cli/commands/local-backups/backups.ts';
import { logs } from '#cli/commands/logs.ts';
import { quickstart } from '#cli/commands/quickstart.ts';
import { revokePassword, rotatePassword } from '#cli/commands/access/passwords.ts';
import { rebuild } from '#cli/commands/rebuild.ts';
import { recover } from '#cli/commands/recover.ts';
import { report } from '#cli/commands/report.ts';
import { restart } from '#cli/commands/restart.ts';
import { restore } from '#cli/commands/restore.ts';
import { rotateCa } from '#cli/commands/access/rotate-ca.ts';
import { status } from '#cli/commands/status.ts';
import { token } from '#cli/commands/access/token.ts';
import { top } from '#cli/commands/top.ts';
import { users } from '#cli/commands/access/users.ts';
import { completion } from './complete.ts';
import {
  type CommandForm,
  optionsOf,
  type ParsedFlags,
  type Subcommand,
  UsageError,
} from './subcommand.ts';

/** All subcommands by name, in the order of the help. */
export const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map([
  ['quickstart', quickstart],
  ['local', local],
  ['recover', recover],
  ['console', webConsole],
  ['status', status],
  ['connect', connect],
  ['users', users],
  ['top', top],
  ['logs', logs],
  ['report', report],
  ['failover', failover],
  ['restart', restart],
  ['backup', backup],
  ['backups', backups],
  ['restore', restore],
  ['history', history],
  ['export', exportRdb],
  ['promote', promote],
  ['demote', demote],
  ['copy', copy],
  ['compare', compare],
  ['capture', capture],
  ['rebuild', rebuild],
  ['apply-now', applyNow],
  ['rotate-ca', rotateCa],
  ['rotate-password', rotatePassword],
  ['revoke-password', revokePassword],
  ['token', token],
  ['completion', completion],
]);

export type CommandLine =
  | { readonly wants: 'version' }
  /** `topic` is a subcommand name, or '' for the top-level help. */
  | { readonly wants: 'help'; readonly topic: string }
  | {
      readonly wants: CommandForm;
      readonly options: ParsedFlags;
      readonly operands: readonly string[];
    };

/** Throws a {@link UsageError} for an unknown subcommand, or for a flag that the subcommand does not accept. */
export function readCommandLine(args: readonly string[]): CommandLine {
  const { values, positionals } = parse(args);
  if (values['version'] === true) return { wants: 'version' };
  const [name, ...operands] = positionals;
  if (name === undefined) return { wants: 'help', topic: '' };
  if (name === 'help') {
    const [topic = ''] = operands;
    if (topic === '' || topic === 'help' || SUBCOMMANDS.has(topic)) return { wants: 'help', topic };
    throw new UsageError(`unknown command ${topic}`);
  }
  if (values['help'] === true) return { wants: 'help', topic: name };
  const named = SUBCOMMANDS.get(name);
  if (named === undefined) throw new UsageError(`unknown command ${name}`);
  const subcommand = formOf(named, Object.keys(values), operands);
  const where = subcommand === named ? '' : ' in local mode';
  const refused = Object.keys(values).find((option) => !(option in subcommand.options));
  if (refused !== undefined) throw new UsageError(`${name}${where} does not accept --${refused}`);
  return { wants: subcommand, options: values, operands };
}

function formOf(
  subcommand: Subcommand,
  options: readonly string[],
  operands: readonly string[],
): CommandForm {
  if (subcommand.local === undefined) return subcommand;
  const { form, minOperands } = subcommand.local;
  const isLocalOnly = (option: string): boolean =>
    option in form.options && !(option in subcommand.options);
  return operands.length >= minOperands || options.some(isLocalOnly) ? form : subcommand;
}

/** Flags may precede the subcommand, so the parser accepts the flags of all subcommands. */
function parse(args: readonly string[]) {
  const ofSubcommands = [...SUBCOMMANDS.values()].map(optionsOf);
  const options = Object.assign(
    { help: { type: 'boolean', short: 'h' }, version: { type: 'boolean' } },
    ...ofSubcommands,
  ) as ParseArgsOptionsConfig;
  try {
    return parseArgs({ args: [...args], allowPositionals: true, options });
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}
