/**
 * Compares ACL rules with real Redis and Valkey servers. The rules may name any Redis command, including those that
 * Holdfast does not implement. Users with the same rules must be displayed identically and have the same permissions.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ACL_CATEGORIES, MODULE_CATEGORIES } from '#protocol/acl/categories.ts';
import { MODULE_COMMANDS, REDIS_COMMANDS } from '#protocol/acl/redis-commands.ts';
import { OPEN_USER, request, TestHost } from '#node/session/testing/host.ts';
import { ORACLES, type OracleName } from './oracles.ts';
import { RedisConnection, type RedisServer, startRedis } from './redis-server.ts';
import { parseReply, type ReplyValue } from './reply-parser.ts';

const servers = new Map<OracleName, RedisServer>();
const connections = new Map<OracleName, RedisConnection>();

beforeAll(async () => {
  for (const oracle of ORACLES) {
    const server = await startRedis(oracle);
    servers.set(oracle, server);
    connections.set(oracle, await RedisConnection.open(server.port));
  }
});

afterAll(async () => {
  for (const connection of connections.values()) connection.close();
  for (const server of servers.values()) await server.stop();
});

function connectionTo(oracle: OracleName): RedisConnection {
  const connection = connections.get(oracle);
  if (connection === undefined) throw new Error(`${oracle} has not started`);
  return connection;
}

/** Returns the text of a bulk string reply, or of each element of an array reply. */
function textsOf(reply: string): string[] {
  const value = parseReply(reply);
  const text = (item: ReplyValue): string =>
    typeof item === 'string' ? item.slice(item.indexOf('\r\n') + 2, -2) : item.map(text).join(' ');
  return Array.isArray(value) ? value.map(text) : [text(value)];
}

/** Commands that were added or changed after Redis 7.0. `AFTER_72` has those added or changed after 7.2. */
const AFTER_70 = /^(client.(no-touch|setinfo)|cluster.myshardid|zrank|zrevrank)$/;
const AFTER_72 = /^(client.(capa|import-source)|cluster.slot-stats|script.show|wait|waitaof)$/;

/** Returns whether this command is the same on `oracle` and on Redis 7.2. */
function isComparable(name: string, oracle: OracleName): boolean {
  // The real servers run without modules.
  if (MODULE_COMMANDS.some((command) => command.name === name)) return false;
  return !AFTER_72.test(name) && !(oracle === 'redis-server' && AFTER_70.test(name));
}

const RULES = [
  '~* &* +@all',
  '~* &* +@all -config',
  '~* &* +@all -debug -eval',
  '~* &* +@all -config +config|get',
  '~* &* +@all -@scripting +eval_ro',
  '~* &* +@all -@dangerous -client|tracking',
  '~* +publish +subscribe',
  '~* &a +@pubsub',
  '~* &a* &1 +@pubsub -spublish',
  '~a &a +@all',
  '%R~* +@stream +@scripting',
  '%W~* +@geo +@bitmap +migrate',
  '+@all -xgroup +xgroup|create',
  '~* +select|0 +eval|x -@scripting +xadd|a',
];

for (const oracle of ORACLES) {
  test(`ACL CAT lists the same commands as ${oracle} in every category`, async () => {
    const client = new TestHost().connect();
    for (const category of new Set(ACL_CATEGORIES).difference(new Set(MODULE_CATEGORIES))) {
      const [ours, theirs] = [
        client.send('ACL', 'CAT', category),
        await connectionTo(oracle).call('ACL', 'CAT', category),
      ].map((reply) =>
        textsOf(reply)
          .filter((name) => isComparable(name, oracle))
          .sort(),
      );
      expect([category, ours]).toEqual([category, theirs]);
    }
  });

  test(`ACL DRYRUN gives the same result as ${oracle} for every Redis command`, async () => {
    const redis = connectionTo(oracle);
    const users = RULES.map((accessString, at) => ({
      ...OPEN_USER,
      name: `u${at}`,
      accessString,
    }));
    const client = new TestHost([OPEN_USER, ...users]).connect();
    const commands = REDIS_COMMANDS.filter(({ name }) => isComparable(name, oracle));
    for (const { name: user, accessString } of users) {
      await redis.call('ACL', 'SETUSER', user, 'reset', 'nopass', 'on', ...accessString.split(' '));
      const lines = commands.flatMap(({ name, arity }) => {
        const words = name.split('|');
        const full = Math.max(Math.abs(arity), 4);
        const ones = Array.from({ length: full - words.length }, () => '1');
        return [[...words, ...ones], words];
      });
      const theirs = await redis.pipeline(lines.map((line) => ['ACL', 'DRYRUN', user, ...line]));
      for (const [at, line] of lines.entries()) {
        client.raw(request('ACL', 'DRYRUN', user, ...line));
        const [ours, real] = [client.connection.take(), theirs[at]].map((reply) =>
          reply.replace(/\$\d+\r\n(This user|User \w+) /, '$User '),
        );
        expect({ accessString, line, reply: ours }).toEqual({ accessString, line, reply: real });
      }
    }
  });
}

test.runIf(ORACLES.includes('valkey-server'))(
  'ACL GETUSER and LIST show the rules that were given, as Redis does since 7.2',
  async () => {
    const redis = connectionTo('valkey-server');
    for (const accessString of RULES) {
      const client = new TestHost([
        OPEN_USER,
        { ...OPEN_USER, name: 'shown', accessString },
      ]).connect();
      const rules = accessString.split(' ');
      await redis.call('ACL', 'SETUSER', 'shown', 'reset', 'nopass', 'on', ...rules);
      client.raw(request('ACL', 'GETUSER', 'shown'));
      expect(client.connection.take()).toBe(await redis.call('ACL', 'GETUSER', 'shown'));
      const line = (reply: string): string | undefined => /user shown .*/.exec(reply)?.[0];
      expect(line(client.send('ACL', 'LIST'))).toBe(line(await redis.call('ACL', 'LIST')));
    }
  },
);
