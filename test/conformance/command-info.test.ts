/**
 * Compares the COMMAND metadata of every command with real servers, field by field. Holdfast implements Redis 7.2, and
 * the servers are Redis 7.0 and Valkey 8.0, so their known differences from 7.2 are listed below. Any other difference
 * fails.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { MODULE_COMMANDS } from '#protocol/acl/redis-commands.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { COMMANDS } from '#engine/commands/table.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { type Plain, readPlain, textOf } from './plain-reply.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

const servers = new Map<OracleName, RedisServer>();

beforeAll(async () => {
  for (const oracle of ORACLES) servers.set(oracle, await startRedis(oracle));
});

afterAll(async () => {
  for (const server of servers.values()) await server.stop();
});

/** Every command and subcommand, by full name, except those of modules, which the real servers do not load. */
const NAMES = [...new CommandIndex(COMMANDS).commands]
  .flatMap(({ fullName, subcommands }) => [fullName, ...subcommands.map((sub) => sub.fullName)])
  .filter((name) => !MODULE_COMMANDS.some((command) => command.name === name));

/** Sends the same commands to Holdfast and to the real server in RESP3, and returns both sets of replies. */
async function ask(
  oracle: OracleName,
  lines: readonly (readonly string[])[],
): Promise<{ ours: Plain[]; theirs: Plain[] }> {
  const server = servers.get(oracle);
  if (server === undefined) throw new Error(`${oracle} has not started`);
  const client = new TestHost().connect();
  client.send('HELLO', '3');
  const connection = await RedisConnection.open(server.port);
  await connection.call('HELLO', '3');
  const theirs = await connection.pipeline(lines);
  connection.close();
  return {
    ours: lines.map((line) => readPlain(client.send(...line))),
    theirs: theirs.map(readPlain),
  };
}

const INFO_FIELDS = 'name arity flags first last step categories tips keys'.split(' ');

/** Serializes a command's key specifications without their free-text notes. */
function withoutNotes(keys: Plain): string {
  const { set } = keys as { readonly set: readonly string[] };
  const keep = (name: string, value: unknown): unknown => (name === 'notes' ? undefined : value);
  return JSON.stringify(set.map((key) => JSON.stringify(JSON.parse(key), keep)).sort());
}

/**
 * Returns the fields of one command's COMMAND INFO reply, without subcommands. The map is empty for an unknown command.
 */
function fieldsOfInfo(answer: Plain): ReadonlyMap<string, string> {
  const [info] = answer as readonly Plain[];
  if (!Array.isArray(info)) return new Map();
  const printed = (field: string, value: Plain): string =>
    field === 'keys' ? withoutNotes(value) : JSON.stringify(value);
  return new Map(INFO_FIELDS.map((field, i) => [field, printed(field, info[i])]));
}

/** Returns the fields of a COMMAND DOCS reply, without subcommands and free text. */
function fieldsOfDocs(answer: Plain): ReadonlyMap<string, string> {
  const [docs = {}] = Object.values(answer as Record<string, Record<string, Plain>>);
  const texts = new Set(['summary', 'complexity', 'history', 'subcommands']);
  return new Map(
    Object.entries(docs)
      .filter(([field]) => !texts.has(field))
      .map(([field, value]) => [field, JSON.stringify(value)]),
  );
}

/** Returns `name field` for each field that differs, or only the name if the real server does not have the command. */
async function differences(
  oracle: OracleName,
  subcommand: string,
  fieldsOf: (answer: Plain) => ReadonlyMap<string, string>,
): Promise<string[]> {
  const { ours, theirs } = await ask(
    oracle,
    NAMES.map((name) => ['COMMAND', subcommand, name]),
  );
  return NAMES.flatMap((name, i) => {
    const [our, their] = [fieldsOf(ours[i]), fieldsOf(theirs[i])];
    if (their.size === 0) return [name];
    const fields = new Set([...our.keys(), ...their.keys()]);
    return [...fields]
      .filter((field) => our.get(field) !== their.get(field))
      .map((field) => `${name} ${field}`);
  });
}

/** The fields in which Holdfast matches Redis 7.2.4 but the real server does not, grouped by reason. */
const INFO_DIFFERENCES: Readonly<Record<OracleName, Readonly<Record<string, string>>>> = {
  'redis-server': {
    'new in 7.2': 'client|no-touch, client|setinfo, cluster|myshardid, waitaof',
    'sent to more nodes since 7.2':
      'client|setname tips, config|resetstat tips, config|rewrite tips, randomkey tips, scan tips, latency|reset tips',
    'allowed while loading since 7.2': 'cluster|shards flags, cluster|slots flags',
    'arity changed in 7.2':
      'command|getkeys arity, command|getkeysandflags arity, zrank arity, zrevrank arity',
    'no longer spread over shards, as it would not be atomic': 'msetnx tips',
    'allowed in scripts since 7.2':
      'wait flags, blpop flags, brpop flags, blmove flags, brpoplpush flags, blmpop flags, bzpopmin flags, bzpopmax flags, bzmpop flags',
  },
  'valkey-server': {
    'allowed while loading since 8.0':
      'cluster|info flags, cluster|myid flags, cluster|myshardid flags, cluster|nodes flags',
    'refused in MULTI by a flag since 8.0': 'multi flags, watch flags',
    'flagged as overwriting since 8.0': 'sinterstore keys',
    'flagged as blocking since 8.0':
      'wait flags, wait categories, waitaof flags, waitaof categories',
  },
};

const DOCS_DIFFERENCES: Readonly<Record<string, string>> = {
  'has more options since 8.0':
    'bitcount arguments, client|kill arguments, hscan arguments, zscan arguments',
  'deprecated until 8.0':
    'cluster|slots doc_flags, cluster|slots deprecated_since, cluster|slots replaced_by',
  'flagged as a test command': 'debug doc_flags, pfdebug doc_flags, pfselftest doc_flags',
};

function known(differing: Readonly<Record<string, string>>): ReadonlySet<string> {
  return new Set(Object.values(differing).flatMap((list) => list.split(', ')));
}

for (const oracle of ORACLES) {
  test(`COMMAND INFO matches ${oracle} for every command`, async () => {
    const expected = known(INFO_DIFFERENCES[oracle]);
    const found = await differences(oracle, 'INFO', fieldsOfInfo);
    expect(found.filter((difference) => !expected.has(difference))).toEqual([]);
  });
}

test.runIf(ORACLES.includes('valkey-server'))(
  'COMMAND DOCS matches valkey-server for every command (Redis 7.0 names arguments differently)',
  async () => {
    const expected = known(DOCS_DIFFERENCES);
    const found = await differences('valkey-server', 'DOCS', fieldsOfDocs);
    expect(found.filter((difference) => !expected.has(difference))).toEqual([]);
  },
);

/** Returns the summaries and complexities in a COMMAND DOCS reply that are longer than four words. */
function sentencesOf(docs: Plain): string[] {
  return Object.entries(docs as Record<string, Plain>).flatMap(([field, value]) => {
    if (field === 'arguments') return [];
    if (typeof value === 'object' && value !== null) return sentencesOf(value);
    const isText = field === 'summary' || field === 'complexity';
    return isText && textOf(value).split(' ').length > 4 ? [textOf(value)] : [];
  });
}

for (const oracle of ORACLES) {
  test(`the descriptions in COMMAND DOCS are not copied from ${oracle}`, async () => {
    const { ours, theirs } = await ask(oracle, [['COMMAND', 'DOCS']]);
    const copied = new Set(sentencesOf(theirs[0]));
    expect(copied.size).toBeGreaterThan(100);
    expect(sentencesOf(ours[0]).filter((sentence) => copied.has(sentence))).toEqual([]);
  });
}

/** Returns the sorted versions before 8.0 in a command's history. */
function versionsOf(docs: Plain): string[] {
  const { history } = (Object.values(docs as Record<string, Plain>)[0] ?? {}) as {
    readonly history?: { readonly set: readonly string[] };
  };
  const versions = (history?.set ?? []).map((change) => (JSON.parse(change) as string[])[0]);
  return versions.filter((version) => !version.startsWith('8')).sort();
}

test.runIf(ORACLES.includes('valkey-server'))(
  'COMMAND DOCS lists the versions that changed each command',
  async () => {
    const lines = NAMES.map((name) => ['COMMAND', 'DOCS', name]);
    const { ours, theirs } = await ask('valkey-server', lines);
    for (const [i, name] of NAMES.entries()) {
      expect([name, versionsOf(ours[i])]).toEqual([name, versionsOf(theirs[i])]);
    }
  },
);

test('COMMAND LIST filters as Redis does', async () => {
  const filters = [
    ...'read write fast admin dangerous connection keyspace transaction STRING nosuch'
      .split(' ')
      .map((category) => ['ACLCAT', category]),
    ...['z*', 'Z*', 'config|g?t', '*|*', 'nosuch'].map((pattern) => ['PATTERN', pattern]),
    ['MODULE', 'nosuch'],
    ['NOSUCH', 'x'],
    ['ACLCAT'],
  ];
  const lines = filters.map((filter) => ['COMMAND', 'LIST', 'FILTERBY', ...filter]);
  const { ours, theirs } = await ask('redis-server', lines);
  const newer = known({ all: INFO_DIFFERENCES['redis-server']['new in 7.2'] });
  const compared = new Set(NAMES.filter((name) => !newer.has(name)));
  const list = (answer: Plain): Plain => {
    if (!Array.isArray(answer)) return answer;
    const names = new Set(answer.map(textOf));
    return [...compared].filter((name) => names.has(name));
  };
  for (const [i, line] of lines.entries()) {
    expect([line, list(ours[i])]).toEqual([line, list(theirs[i])]);
  }
});

test('COMMAND GETKEYS and GETKEYSANDFLAGS return the same keys and flags as Redis', async () => {
  const commands = `
    GET a | GET a b | MSET a 1 b 2 | MSETNX a 1 b 2 c 3 | DEL a b c | COPY a b REPLACE | LCS a b IDX | PING x
    OBJECT ENCODING a | OBJECT HELP | MEMORY USAGE a | HSET a f v | SET k v | SET k v GET | SET k v NX GET
    ZUNIONSTORE a 2 b c WEIGHTS 1 2 | ZUNIONSTORE a 5 b c | ZUNIONSTORE a x b c | ZUNIONSTORE a 0 b | ZDIFF 3 a b
    ZINTERCARD 2 b c LIMIT 1 | ZRANGESTORE a b 0 1 | ZMPOP 1 a MIN | ZMPOP 0 a MIN | ZMPOP -1 a MIN | SORT_RO a BY x*
    SORT a BY STORE STORE d LIMIT 0 STORE store e | SORT a | SORT a STORE | SINTERCARD 3 a b c LIMIT 1
    LMOVE a b LEFT RIGHT | LMPOP 2 a b LEFT COUNT 2 | SDIFFSTORE a b c | SMOVE a b m | NOSUCH a | CLUSTER KEYSLOT a
    WATCH a b | KEYS a | SCAN 0 | EXPIRE k 1 | GETEX k | GETDEL k | RENAME a b | TOUCH a b | MGET a b`;
  const lines = commands
    .trim()
    .split(/ \| |\n/)
    .flatMap((line) => [
      ['COMMAND', 'GETKEYS', ...line.trim().split(' ')],
      ['COMMAND', 'GETKEYSANDFLAGS', ...line.trim().split(' ')],
    ]);
  const { ours, theirs } = await ask('redis-server', lines);
  for (const [i, line] of lines.entries()) expect([line, ours[i]]).toEqual([line, theirs[i]]);
});
