/** Fills a source with keys of every type, and reads whole databases with a client library and no code of Holdfast. */
import { createHash } from 'node:crypto';
import { Redis } from 'ioredis';

const BATCH = 2000;
const FILL = `
for n = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  local key, kind, text = KEYS[1] .. n, n % 8, string.rep(string.char(n % 256), n % 40)
  if kind == 0 then redis.call('HSET', key, 'a', n, 'b', text)
  elseif kind == 1 then redis.call('RPUSH', key, n, text, n)
  elseif kind == 2 then redis.call('SADD', key, n, text)
  elseif kind == 3 then redis.call('ZADD', key, n / 7, 'a', -n, text)
  elseif kind == 4 and n % 80 == 4 then
    redis.call('XADD', key, '1-1', 'n', n)
    redis.call('XADD', key, '2-1', 'text', text)
    redis.call('XGROUP', 'CREATE', key, 'g', 0)
    redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>')
    redis.call('XTRIM', key, 'MAXLEN', 1)
  else redis.call('SET', key, text .. n) end
  if n % 5 == 0 then redis.call('EXPIRE', key, 100000 + n) end
end`;

async function withClient<T>(
  port: number,
  password: string,
  use: (client: Redis) => Promise<T>,
): Promise<T> {
  const client = new Redis({ host: '127.0.0.1', port, password, retryStrategy: () => null });
  return await use(client).finally(() => client.disconnect());
}

export function fill(
  port: number,
  password: string,
  tags: readonly string[],
  count: number,
): Promise<void> {
  return withClient(port, password, async (client) => {
    for (let first = 0, batch = 0; first < count; first += BATCH, batch++) {
      const prefix = `{${tags[batch % tags.length]}}:old:`;
      await client.eval(FILL, 1, prefix, first, Math.min(count, first + BATCH) - 1);
    }
  });
}

/** Returns a digest of the type, value and expiry time of each key on these primaries. */
export async function contentsOf(
  ports: readonly number[],
  password = '',
): Promise<Map<string, string>> {
  const contents = new Map<string, string>();
  for (const port of ports) {
    await withClient(port, password, async (client) => {
      for await (const keys of client.scanStream({ count: BATCH }) as AsyncIterable<string[]>) {
        const states = await statesOf(client, keys);
        for (const [at, state] of states.entries()) {
          const digest = createHash('sha1').update(JSON.stringify(state)).digest('base64');
          if (state !== null) contents.set(keys[at], digest);
        }
      }
    });
  }
  return contents;
}

/** Returns null for a key that has expired. */
async function statesOf(client: Redis, keys: readonly string[]): Promise<(unknown[] | null)[]> {
  // One system call for each command would take minutes for a million keys.
  const pipelined = <T>(send: (key: string, at: number) => Promise<T>): Promise<T[]> => {
    client.stream.cork();
    const replies = keys.map(send);
    client.stream.uncork();
    return Promise.all(replies);
  };
  const heads = await pipelined((key) => Promise.all([client.type(key), client.pexpiretime(key)]));
  return await pipelined(async (key, at) => {
    const [type, expiresAtMs] = heads[at];
    return type === 'none' ? null : [type, expiresAtMs, await valueOf(client, key, type)];
  });
}

async function valueOf(client: Redis, key: string, type: string): Promise<unknown> {
  const read = async (command: string, ...args: (string | number)[]): Promise<string[]> => {
    const reply = await client.callBuffer(command, ...args);
    return [reply]
      .flat(Infinity)
      .map((part) => (Buffer.isBuffer(part) ? part.toString('latin1') : String(part)));
  };
  switch (type) {
    case 'string':
      return await read('GET', key);
    case 'list':
      return await read('LRANGE', key, 0, -1);
    case 'set':
      return (await read('SMEMBERS', key)).sort();
    case 'hash': {
      const flat = await read('HGETALL', key);
      return flat
        .flatMap((field, at) => (at % 2 === 0 ? [JSON.stringify([field, flat[at + 1]])] : []))
        .sort();
    }
    case 'zset':
      // Servers format the same score with different digits.
      return (await read('ZRANGE', key, 0, -1, 'WITHSCORES')).map((word, at) =>
        at % 2 === 0 ? word : Number(word),
      );
    case 'stream': {
      const groups = (await client.xinfo('GROUPS', key)) as string[][];
      const pending = await Promise.all(groups.map(([, name]) => read('XPENDING', key, name)));
      // The fields after the last delivered ID are estimates.
      return [
        await read('XRANGE', key, '-', '+'),
        groups.map((group) => group.slice(0, 8)),
        pending,
      ];
    }
    default:
      throw new Error(`${key} has the unexpected type ${type}`);
  }
}

export function differingKeys(
  one: ReadonlyMap<string, string>,
  other: ReadonlyMap<string, string>,
): string[] {
  const keys = new Set([...one.keys(), ...other.keys()]);
  return [...keys].filter((key) => one.get(key) !== other.get(key));
}
