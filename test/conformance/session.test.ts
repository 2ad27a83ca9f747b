/**
 * Sends the same connection, transaction and ACL commands to a real Redis 7.0 in cluster mode and to Holdfast sessions.
 * The replies must match byte for byte, after `as72` has normalized the texts that changed in Redis 7.2.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import type { UserDefinition } from '#protocol/acl/users.ts';
import { OPEN_USER, request, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { readPlain, textOf } from './plain-reply.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';

let server: RedisServer;
let admin: RedisConnection;
const opened: RedisConnection[] = [];

async function open(): Promise<RedisConnection> {
  const connection = await RedisConnection.open(server.port);
  opened.push(connection);
  return connection;
}

beforeAll(async () => {
  server = await startRedis();
  admin = await open();
});

afterAll(async () => {
  for (const connection of opened) connection.close();
  await server?.stop();
});

/** Normalizes the texts that differ between Redis 7.0 and 7.2, and the client ID. */
function as72(reply: string): string {
  return reply
    .replace(/\$\d\r\n7\.0\.\d+\r\n/, '$5\r\n7.2.4\r\n')
    .replace(/(\$2\r\nid\r\n):\d+/, '$1:0')
    .replace(/-NOPERM this user has no permissions to run the '(.*)' command/i, '-NOPERM run $1')
    .replace(/-NOPERM User .* has no permissions to run the '(.*)' command/, '-NOPERM run $1')
    .replace(/-NOPERM this user has no permissions to access one of the keys.*/i, '-NOPERM key')
    .replace('-NOPERM No permissions to access a key', '-NOPERM key');
}

type Word = string | number | Uint8Array;

/** A real server and a Holdfast host, with connections opened in the same order on both. */
class Pair {
  readonly host: TestHost;
  #ours: TestClient[] = [];
  #theirs: RedisConnection[] = [];

  constructor(users?: readonly UserDefinition[]) {
    this.host = new TestHost(users);
  }

  async connect(): Promise<void> {
    this.#ours.push(this.host.connect());
    this.#theirs.push(await open());
  }

  async both(connection: number, ...words: Word[]): Promise<[string, string]> {
    return this.raw(connection, request(...words));
  }

  async raw(connection: number, bytes: Uint8Array): Promise<[string, string]> {
    const theirs = as72(await this.#theirs[connection].raw(latin1(bytes)));
    this.#ours[connection].raw(bytes);
    return [as72(this.#ours[connection].connection.take()), theirs];
  }

  /** Lets time pass on both servers. */
  async pass(ms: number): Promise<void> {
    this.host.nowMs += ms;
    const end = (await theirTimeMs()) + ms;
    while ((await theirTimeMs()) < end);
  }

  /** Sends a command to both servers and throws if the replies differ. */
  async same(connection: number, ...words: Word[]): Promise<string> {
    const [ours, theirs] = await this.both(connection, ...words);
    if (ours !== theirs) {
      throw new Error(
        `${words.join(' ')}: ${JSON.stringify(ours)}, Redis ${JSON.stringify(theirs)}`,
      );
    }
    return ours;
  }
}

async function theirTimeMs(): Promise<number> {
  const [seconds, microseconds] = (await admin.call('TIME')).match(/^\d+/gm) ?? [];
  return Number(seconds) * 1000 + Number(microseconds) / 1000;
}

async function pairOf(connections: number, users?: readonly UserDefinition[]): Promise<Pair> {
  await admin.call('FLUSHALL');
  const pair = new Pair(users);
  for (let i = 0; i < connections; i++) await pair.connect();
  return pair;
}

test('connection commands and their errors', async () => {
  const pair = await pairOf(1);
  const lines = `
    PING | PING hello | PING a b | ECHO x | ECHO | SELECT 0 | SELECT 1 | SELECT x | SELECT 99999999999999999999 | SELECT 2147483648
    HELLO 4 | HELLO x | HELLO 1 | HELLO 3 WHAT | HELLO 3 AUTH a | HELLO 3 AUTH default x SETNAME c | CLIENT GETNAME
    HELLO 2 | HELLO | HELLO 3 | CLIENT GETNAME | CLIENT SETNAME | CLIENT GETREDIR | CLUSTER KEYSLOT a | HELLO 2
    HELLO 2 SETNAME n | HELLO 3 SETNAME | CLIENT GETNAME | CLIENT SETNAME x | CLIENT GETNAME | RESET | CLIENT GETNAME
    AUTH x | AUTH a b | AUTH default x | AUTH a b c | AUTH | CLIENT | CLIENT NOSUCH | CLIENT REPLY WHAT | CLIENT REPLY
    CLIENT NO-EVICT ON | CLIENT NO-EVICT OFF | CLIENT NO-EVICT X | CLIENT KILL | CLIENT KILL 1.2.3.4:5
    CLIENT KILL ID 0 | CLIENT KILL ID x | CLIENT KILL TYPE x | CLIENT KILL USER nosuch | CLIENT KILL SKIPME x
    CLIENT KILL ID | CLIENT KILL WHAT x | CLIENT KILL ID 999999 | CLIENT KILL ADDR 1.2.3.4:5 LADDR 1.2.3.4:6
    CLIENT LIST TYPE x | CLIENT LIST ID x | CLIENT LIST ID | CLIENT LIST TYPE pubsub | CLIENT LIST ID 999999
    READONLY | READWRITE | READONLY x | ASKING | CLIENT REPLY ON | QUIT x`;
  for (const line of words(lines)) await pair.same(0, ...line);
});

test('client names with spaces or control characters are refused as in Redis', async () => {
  const pair = await pairOf(1);
  for (const name of ['a b', 'a\nb', 'é', '', '~', '\x7f']) {
    await pair.same(0, 'CLIENT', 'SETNAME', name);
    await pair.same(0, 'CLIENT', 'GETNAME');
    await pair.same(0, 'HELLO', 2, 'SETNAME', name);
  }
});

test('unknown commands, subcommands and arities', async () => {
  const pair = await pairOf(1);
  const lines = `
    NOSUCH | NOSUCH a b c | CLUSTER | CLUSTER NOSUCH | COMMAND NOSUCH | ACL NOSUCH | ACL | GET | GET a b | SET a
    CLUSTER INFO x | CLUSTER KEYSLOT | COMMAND COUNT x | ACL WHOAMI x | MULTI x | EXEC x | DISCARD x | WATCH
    UNWATCH x | TIME x | HSET a b | CLUSTER COUNTKEYSINSLOT x | CLUSTER COUNTKEYSINSLOT 16384
    CLUSTER COUNTKEYSINSLOT -1 | CLUSTER COUNTKEYSINSLOT 1 | CLUSTER GETKEYSINSLOT 1 -1 | CLUSTER GETKEYSINSLOT 1 x
    CLUSTER GETKEYSINSLOT 16384 1 | CLUSTER GETKEYSINSLOT 1 1 | CLUSTER KEYSLOT {x}y | CLUSTER KEYSLOT {}y
    CLUSTER REPLICAS nosuch | CLUSTER COUNT-FAILURE-REPORTS nosuch | ACL CAT nosuch | ACL CAT a b | ACL GETUSER nosuch
    ACL LOG x | ACL DRYRUN nosuch get | ACL DRYRUN default nosuch | ACL DRYRUN default get | ACL DRYRUN default get k
    ACL WHOAMI | COMMAND GETKEYS get a b | COMMAND GETKEYS nosuch a | COMMAND GETKEYS ping a | COMMAND GETKEYS get k
    COMMAND GETKEYS eval x 0 | COMMAND GETKEYSANDFLAGS fcall x 0 | COMMAND GETKEYS eval x 2 a
    COMMAND GETKEYS mget a b c | COMMAND GETKEYSANDFLAGS get k | COMMAND GETKEYSANDFLAGS mset a 1 b 2
    COMMAND GETKEYS client list | COMMAND GETKEYS client nosuch | COMMAND LIST FILTERBY x y | COMMAND LIST x
    COMMAND LIST FILTERBY MODULE x | COMMAND LIST FILTERBY ACLCAT nosuch | COMMAND INFO nosuch | COMMAND DOCS nosuch`;
  for (const line of words(lines)) await pair.same(0, ...line);
  await pair.same(0, 'nosuch', 'x'.repeat(300), 'y');
  await pair.same(0, 'n'.repeat(300), 'x'.repeat(100), 'y'.repeat(100));
  await pair.same(0, 'no\r\nsuch', 'x\ny');
  await pair.same(0, 'client', 'x'.repeat(300));
});

test('transactions: scripted flows over three connections', async () => {
  const pair = await pairOf(3);
  const flows = `
    0 MULTI | 0 SET a 1 | 0 GET a | 0 EXEC | 0 EXEC | 0 DISCARD | 0 MULTI | 0 MULTI | 0 WATCH a | 0 DISCARD
    0 MULTI | 0 NOSUCH | 0 SET a 2 | 0 EXEC | 0 GET a | 0 MULTI | 0 GET | 0 EXEC | 0 MULTI | 0 EXEC x | 0 EXEC
    0 MULTI | 0 SET a 1 | 0 SET b 1 | 0 EXEC | 0 MULTI | 0 MGET a b | 0 EXEC | 0 GET a
    0 WATCH a | 1 SET a 5 | 0 MULTI | 0 GET a | 0 EXEC | 0 WATCH a | 1 GET a | 0 MULTI | 0 GET a | 0 EXEC
    0 WATCH a b | 0 WATCH {a}1 {a}2 | 0 WATCH a | 0 WATCH b | 1 DEL b | 0 MULTI | 0 EXEC | 0 WATCH b | 1 SET b x
    0 UNWATCH | 0 MULTI | 0 PING | 0 ECHO x | 0 EXEC | 0 WATCH nokey | 1 SET nokey 1 | 1 DEL nokey | 0 MULTI | 0 EXEC
    0 WATCH a | 0 SET a 9 | 0 MULTI | 0 EXEC | 0 MULTI | 0 INCR a | 0 HSET a f v | 0 INCR a | 0 EXEC
    0 MULTI | 0 HELLO 3 | 0 CLIENT GETNAME | 0 EXEC | 0 MULTI | 0 EXEC | 0 WATCH a | 1 INCR a | 0 MULTI | 0 EXEC
    0 HELLO 2 | 0 MULTI | 0 SELECT 1 | 0 AUTH a b | 0 EXEC | 0 MULTI | 0 RESET | 0 EXEC | 0 MULTI | 0 ASKING | 0 EXEC
    0 WATCH a | 2 MULTI | 2 INCR a | 2 EXEC | 0 MULTI | 0 GET a | 0 EXEC | 0 MULTI | 0 UNWATCH | 0 EXEC
    0 SET t 1 | 0 WATCH t | 1 PEXPIRE t 100000 | 0 MULTI | 0 EXEC | 0 WATCH t | 1 FLUSHALL | 0 MULTI | 0 EXEC
    0 WATCH none | 1 FLUSHALL | 0 MULTI | 0 EXEC | 0 MULTI | 0 CLIENT REPLY WHAT | 0 EXEC | 0 MULTI | 0 QUIT`;
  for (const [connection, ...line] of words(flows)) await pair.same(Number(connection), ...line);
});

/** Scenarios with an expiring key. `k` exists at the start, and `PASS` waits until it has expired. */
const EXPIRING: Readonly<Record<string, string>> = {
  'expired at EXEC': '0 WATCH k | PASS',
  'expired and read by another client': '0 WATCH k | PASS | 1 GET k',
  'expired and flushed': '0 WATCH k | PASS | 1 FLUSHALL',
  'expired and recreated': '0 WATCH k | PASS | 1 SET k v',
  'expired before WATCH': 'PASS | 0 WATCH k',
  'expired before WATCH and read by another client': 'PASS | 0 WATCH k | 1 GET k',
  'expired before WATCH and flushed': 'PASS | 0 WATCH k | 1 FLUSHALL',
  'expired before WATCH and recreated': 'PASS | 0 WATCH k | 1 SET k v',
  'created and expired after WATCH': '0 WATCH new | 1 SET new v PX 1 | PASS',
};

for (const [name, flow] of Object.entries(EXPIRING)) {
  test(`transactions: a watched key that is ${name}`, async () => {
    // On a loaded machine the key may expire before it is watched. In that case, retry with a longer TTL.
    for (let lifeMs = 25; ; lifeMs *= 4) {
      const pair = await pairOf(2);
      await pair.same(1, 'SET', 'k', 'v', 'PX', lifeMs);
      let late = false;
      for (const [first, ...line] of words(flow)) {
        if (first === 'PASS') {
          late ||= !flow.startsWith('PASS') && (await admin.call('EXISTS', 'k')) === ':0\r\n';
          await pair.pass(lifeMs + 2);
        } else {
          await pair.same(Number(first), ...line);
        }
      }
      if (late) continue;
      for (const word of ['MULTI', 'PING', 'EXEC']) await pair.same(0, word);
      break;
    }
  });
}

test('transactions: random commands over three connections', async () => {
  const seed = 20_251_122;
  const random = new Prng(seed);
  const pair = await pairOf(3);
  const pick = <T>(list: readonly T[]): T => list[random.below(list.length)];
  const history: string[] = [];
  for (let step = 0; step < 2500; step++) {
    const key = `{t}${random.below(4)}`;
    const line = pick<Word[]>([
      ['MULTI'],
      ['EXEC'],
      ['EXEC'],
      ['DISCARD'],
      ['WATCH', key],
      ['UNWATCH'],
      ['SET', key, step],
      ['GET', key],
      ['INCR', key],
      ['DEL', key],
      ['HSET', key, 'f', step],
      ['HGET', key, 'f'],
      ['GET'],
      ['SET', 'elsewhere', '1'],
      ['MGET', key, 'elsewhere'],
      ['PING'],
    ]);
    const connection = random.below(3);
    history.push(`${connection} ${line.join(' ')}`);
    const [ours, theirs] = await pair.both(connection, ...line);
    // Redis stops queuing commands once a watched key has changed. Holdfast detects the change in EXEC, after the slot
    // check.
    const late = /^(\*-1|-EXECABORT)/.test(theirs) && ours.startsWith('-CROSSSLOT');
    const context = { seed, history: history.slice(-25), ours };
    expect(context).toEqual({ ...context, ours: late ? ours : theirs });
  }
});

const RULES = [
  '~* &* +@all',
  '',
  '~a:* +get +set',
  '%R~a:* +@all',
  '%W~a:* +@all',
  '%R~a:* %W~a:* +@all',
  '~* +@all -@dangerous -set',
  '~* -@all +@read +client|id',
  '~a:* +get (~b:* +set) (%R~c:* +@all)',
  '~* +@hash -hset +select|0',
  '~* +@connection -client|list',
];

test('ACL: DRYRUN and NOPERM match Redis for many users and commands', async () => {
  const users = RULES.map((accessString, at) => ({
    name: `u${at}`,
    on: true,
    passwordSha256: [sha256(utf8('p'))],
    noPassword: false,
    accessString,
  }));
  const pair = await pairOf(1, [OPEN_USER, ...users]);
  for (const { name, accessString } of users) {
    const rules = accessString.split(' ').filter((rule) => rule !== '');
    const reply = await admin.call(
      'ACL',
      'SETUSER',
      name,
      'reset',
      'on',
      '>p',
      ...mergeSelectors(rules),
    );
    expect([accessString, reply]).toEqual([accessString, '+OK\r\n']);
  }
  const commands = words(`
    GET a:1 | SET a:1 x | SET b:1 x | GET b:1 | GET c:1 | SET c:1 x | MGET a:1 a:2 | DEL a:1 | HSET h f v | HGET h f
    PING | CLIENT LIST | CLIENT ID | SELECT 0 | SELECT 1 | FLUSHALL | AUTH x | HELLO | QUIT | ACL WHOAMI | MULTI
    EXEC | GETDEL a:1 | APPEND a:1 x | TTL a:1 | EXPIRE a:1 10 | COMMAND | COMMAND COUNT | CLUSTER NODES`);
  for (const { name } of users) {
    for (const line of commands) {
      const [ours, theirs] = await pair.both(0, 'ACL', 'DRYRUN', name, ...line);
      const user = `User ${name} has no permissions`;
      const theirsAs72 = bulkText(theirs).replace('This user has no permissions', user);
      expect({ name, line, reply: bulkText(ours) }).toEqual({ name, line, reply: theirsAs72 });
    }
    await pair.same(0, 'AUTH', name, 'wrong');
    await pair.same(0, 'AUTH', name, 'p');
    for (const line of [
      ['GET', 'a:1'],
      ['SET', 'b:1', 'x'],
      ['SET', 'a:1', 'y'],
      ['CLIENT', 'ID', 'x'],
    ]) {
      await pair.same(0, ...line);
    }
    await pair.same(0, 'RESET');
  }
});

test('ACL: GETUSER and LIST show keys, channels, selectors and simple commands as Redis does', async () => {
  for (const accessString of ['~* &* +@all', '~a:* %R~b &c* +get', '(~b:* +set)', '%W~a ~c']) {
    const name = 'shown';
    const pair = await pairOf(1, [
      OPEN_USER,
      { name, on: true, passwordSha256: [], noPassword: false, accessString },
    ]);
    const rules = mergeSelectors(accessString.split(' '));
    await admin.call('ACL', 'SETUSER', name, 'reset', 'on', 'sanitize-payload', ...rules);
    await pair.same(0, 'ACL', 'GETUSER', name);
    const [ours, theirs] = await pair.both(0, 'ACL', 'LIST');
    const line = (reply: string): string | undefined => /user shown .*/.exec(reply)?.[0];
    expect(line(ours)).toBe(line(theirs));
    await admin.call('ACL', 'DELUSER', name);
  }
});

test('Redis also closes the connection on an HTTP request and runs none of the commands after it', async () => {
  const connection = await open();
  const request = connection.raw('PING\r\nPOST / HTTP/1.1\r\nHost: x\r\n\r\nSET posted 1\r\n');
  await expect(request).rejects.toThrow('connection closed');
  expect(await admin.call('EXISTS', 'posted')).toBe(':0\r\n');
});

test('protocol errors have the same text as in Redis', async () => {
  for (const bytes of [
    '*1\r\nx\r\n',
    '*1\r\n$-1\r\n',
    '*1\r\n$x\r\n',
    '*x\r\n',
    '*9999999999\r\n',
    '*2147483648\r\n',
    'GET "a\r\n',
    '*1\r\n$999999999999\r\n',
  ]) {
    const pair = await pairOf(1);
    const [ours, theirs] = await pair.raw(0, utf8(bytes));
    expect([bytes, ours]).toEqual([bytes, theirs]);
  }
});

/** Redis takes a selector as one argument. */
function mergeSelectors(rules: readonly string[]): string[] {
  const out: string[] = [];
  let open = '';
  for (const rule of rules) {
    if (open !== '' || rule.startsWith('(')) {
      open = open === '' ? rule : `${open} ${rule}`;
      if (!rule.endsWith(')')) continue;
      out.push(open);
      open = '';
    } else {
      out.push(rule);
    }
  }
  return out;
}

function bulkText(reply: string): string {
  return textOf(readPlain(reply));
}

/** Splits text into commands at `|` and line ends, and each command into arguments at spaces. */
function words(text: string): string[][] {
  return text
    .split(/[|\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .map((line) => line.split(' '));
}
