import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { layoutAt } from './discovery.ts';
import { type Endpoint, logIn } from './endpoint.ts';

type Reply = string | null | readonly Reply[];

function wireOf(reply: Reply): string {
  if (reply === null) return '$-1\r\n';
  if (typeof reply !== 'string') return `*${reply.length}\r\n${reply.map(wireOf).join('')}`;
  return reply.startsWith('-') ? `${reply}\r\n` : `$${reply.length}\r\n${reply}\r\n`;
}

/** A server that sends the next reply for each request, and closes the connection when it has none left. */
function server(replies: Reply[], requests: string[] = []): Endpoint {
  const stream = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      requests.push(
        chunk
          .toString()
          .replaceAll(/[*$]\d+\r\n/g, '')
          .replaceAll('\r\n', ' ')
          .trim(),
      );
      const reply = replies.shift();
      this.push(reply === undefined ? null : wireOf(reply));
      done();
    },
  });
  const open = (): Promise<Duplex> => Promise.resolve(stream);
  return { label: 'shop', seeds: [], user: '', password: '', sentinel: null, open };
}

test('the slot ranges of a cluster are grouped by primary, even without node IDs', async () => {
  const rows = [
    ['200', '16383', ['', '1']],
    ['100', '199', ['b', '2'], ['c', '3']],
    ['0', '99', ['', '1']],
  ];
  const first = [0, 99];
  const last = [200, 16383];
  expect(await layoutAt(server(['cluster_enabled:1\r\n', rows]), 'a:1')).toEqual({
    isCluster: true,
    shards: [
      { address: 'a:1', slots: [first, last] },
      { address: 'b:2', slots: [[100, 199]] },
    ],
    contacts: ['a:1', 'b:2', 'c:3'],
  });
});

test.each([
  ['UnassignedSlots', ['cluster_enabled:1\r\n', [['0', '16382', ['a', '1', 'id']]]]],
  ['UnexpectedSentinel', ['sentinel_masters:0\r\n']],
])('discovery reports %s', async (fault, replies) => {
  expect(await layoutAt(server(replies), 'a:1')).toBe(fault);
});

test('a Sentinel gets its own login', async () => {
  const requests: string[] = [];
  const sentinel = { masterName: 'm', login: { user: '', password: 'sé' } };
  const endpoint = { ...server(['OK', null], requests), user: 'u', password: 'p', sentinel };
  expect(await layoutAt(endpoint, 'a:1')).toBe('UnknownMaster');
  expect(requests).toEqual(['AUTH sé', 'SENTINEL GET-MASTER-ADDR-BY-NAME m']);
});

test('an ASK reply provides its address, and a write without a reply is not sent again', async () => {
  const requests: string[] = [];
  const connection = await logIn(server(['-ASK 7 b:2'], requests), 'a:1');
  await expect(connection.call(['GET', 'k'])).rejects.toMatchObject({ askAddress: 'b:2' });
  for (let i = 0; i < 2; i++)
    await expect(connection.call(['INCR', 'k'])).rejects.toThrow('no reply from shop');
  expect(requests).toEqual(['GET k', 'INCR k']);
});
