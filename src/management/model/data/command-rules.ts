/**
 * Decides which commands the prompt refuses, confirms or redacts. The rules prevent accidents and keep pooled
 * connections free of state. Only the user's ACL restricts access.
 */
import { latin1 } from '#base/bytes.ts';
import { quoteBytes } from '#protocol/resp/escapes.ts';

type Words = readonly Uint8Array[];
/** Commands or subcommands, and the text that follows the name in a message. */
type Rule = readonly [names: readonly string[], text: string];

const USE_CLI = 'use holdfast connect or redis-cli';

/** A pasted shell command can contain a password. */
const PROGRAMS = ['REDIS-CLI', 'VALKEY-CLI', 'KUBECTL', 'HOLDFAST'];

const REFUSED: readonly Rule[] = [
  [['AUTH', 'HELLO', 'RESET', 'QUIT'], 'the console manages the login; switch the user instead'],
  [['SELECT'], 'in standalone mode, choose the database above the prompt'],
  [PROGRAMS, 'type only the command, such as PING'],
  [['ACL SETUSER'], 'edit the User resource instead'],
  [['ACL GENPASS', 'MIGRATE'], `it can expose a password; ${USE_CLI}`],
  [
    ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE', 'UNSUBSCRIBE', 'PUNSUBSCRIBE', 'SUNSUBSCRIBE'],
    `subscriptions need a dedicated connection; ${USE_CLI}`,
  ],
  [['MONITOR', 'SYNC', 'PSYNC', 'REPLCONF'], `it needs a dedicated connection; ${USE_CLI}`],
  [
    ['MULTI', 'EXEC', 'DISCARD', 'WATCH', 'UNWATCH'],
    `each command runs immediately; for a transaction, ${USE_CLI}`,
  ],
  [
    [
      'READONLY',
      'READWRITE',
      'ASKING',
      'WAIT',
      'WAITAOF',
      'SCRIPT DEBUG',
      'CLIENT REPLY',
      'CLIENT TRACKING',
      'CLIENT CACHING',
      'CLIENT SETNAME',
      'CLIENT SETINFO',
      'CLIENT NO-EVICT',
      'CLIENT NO-TOUCH',
    ],
    `it applies to one connection, and the prompt uses several; ${USE_CLI}`,
  ],
];

const DESTRUCTIVE: readonly Rule[] = [
  [['FLUSHALL'], 'deletes all keys of the shard'],
  [['FLUSHDB'], 'deletes all keys in the selected database of the shard'],
  [['SWAPDB'], 'exchanges two databases for all clients'],
  [['FUNCTION FLUSH', 'FUNCTION DELETE', 'FUNCTION RESTORE'], 'can delete function libraries'],
  [['SCRIPT FLUSH'], 'deletes the stored scripts of the shard'],
  [['FT.DROPINDEX', 'FT.DROP'], 'deletes the index on all shards, and can delete its documents'],
  [['CLIENT KILL', 'CLIENT PAUSE'], 'interrupts other clients'],
  [['FAILOVER', 'CLUSTER FAILOVER'], 'changes the primary of the shard'],
];

const WITH_SECRETS = ['AUTH', 'HELLO', 'MIGRATE', 'ACL SETUSER', ...PROGRAMS];
const SECRET_SETTING = /(?:pass|auth)$/i;
const DESTRUCTIVE_CALL = /\b(?:flushall|flushdb|swapdb)\b/i;

const REPORTS = [
  'INFO',
  'LOLWUT',
  'CLIENT INFO',
  'CLIENT LIST',
  'CLUSTER INFO',
  'CLUSTER NODES',
  'LATENCY DOCTOR',
  'LATENCY GRAPH',
  'MEMORY DOCTOR',
  'MEMORY MALLOC-STATS',
];

/** Returns the reason that the prompt does not send the command, or null. */
export function refusalOf(words: Words): string | null {
  const found = findRule(words, REFUSED);
  return found && `${found.name} is not available in the prompt: ${found.text}`;
}

/** Returns the consequence that the user must confirm, or null. */
export function consequenceOf(words: Words): string | null {
  if (nameAmong(words, ['EVAL']) !== undefined && hasWord(words, DESTRUCTIVE_CALL)) {
    return 'The script may empty the shard that owns its keys, or else the selected shard.';
  }
  const found = findRule(words, DESTRUCTIVE);
  return found && `${found.name} ${found.text}.`;
}

/** True if the reply is multi-line text. */
export function returnsReport(words: Words): boolean {
  return nameAmong(words, REPORTS) !== undefined;
}

/** Formats a command for display. Unless secrets were removed, the text parses back to the same words. */
export function formatCommand(words: Words): string {
  const names = hasWord(words, SECRET_SETTING) ? [...WITH_SECRETS, 'CONFIG SET'] : WITH_SECRETS;
  const name = nameAmong(words, names);
  return name === undefined ? words.map(formatWord).join(' ') : `${name} (redacted)`;
}

function formatWord(word: Uint8Array): string {
  const quoted = quoteBytes(word);
  const bare = quoted.slice(1, -1).replaceAll('\\"', '"');
  if (bare === '' || /['\\]/.test(bare)) return quoted;
  if (bare.includes('"')) return `'${bare}'`;
  return bare.includes(' ') ? quoted : bare;
}

function findRule(words: Words, rules: readonly Rule[]): { name: string; text: string } | null {
  for (const [names, text] of rules) {
    const name = nameAmong(words, names);
    if (name !== undefined) return { name, text };
  }
  return null;
}

function nameAmong(words: Words, names: readonly string[]): string | undefined {
  const [command, subcommand] = words.slice(0, 2).map((word) => latin1(word).toUpperCase());
  return names.find((name) => name === command || name === `${command} ${subcommand}`);
}

function hasWord(words: Words, pattern: RegExp): boolean {
  return words.some((word) => pattern.test(latin1(word)));
}
