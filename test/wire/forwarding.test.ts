/**
 * Tests connection forwarding in standalone mode: a client can connect to any data member, and its commands run on the
 * primary.
 */
import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { Redis } from 'ioredis';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { clusterForTests } from './cluster.ts';

const PASSWORD = 'password-of-16-characters';

const shop = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {clusterMode: false, numReplicasPerShard: 1, aclName: staff}
---
apiVersion: holdfast.dev/v1alpha1
kind: ACL
metadata: {name: staff}
spec: {userNames: [admin, clerk]}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: admin}
spec: {accessString: on ~* &* +@all, authenticationMode: {type: password, passwords: [{name: one, key: it}]}}
---
apiVersion: holdfast.dev/v1alpha1
kind: User
metadata: {name: clerk}
spec: {accessString: on ~clerk:* +@all, authenticationMode: {type: password, passwords: [{name: one, key: it}]}}
---
apiVersion: v1
kind: Secret
metadata: {name: one}
stringData: {it: ${PASSWORD}}
`);

let primaryPort = 0;
let replicaPort = 0;

beforeAll(async () => {
  const primary = await shop.primaryOf('0001');
  for (const { name, kind, ports } of shop.members()) {
    if (name === primary) primaryPort = ports.client;
    else if (kind === 'data') replicaPort = ports.client;
  }
});

function open(port: number, options: object = {}): Redis {
  const client = new Redis({
    host: '127.0.0.1',
    port,
    username: 'admin',
    password: PASSWORD,
    ...(shop.ca === null ? {} : { tls: { ca: shop.ca } }),
    ...options,
  });
  client.on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Sends `requests` to the replica in chunks of random size, half-closes the connection, and returns all replies. */
async function converse(requests: string, random: Prng): Promise<string> {
  const socket: TLSSocket = connect({ host: '127.0.0.1', port: replicaPort, ca: shop.ca ?? '' });
  onTestFinished(() => void socket.destroy());
  socket.allowHalfOpen = true;
  await once(socket, 'secureConnect');
  let answers = '';
  socket.on('data', (bytes: Buffer) => {
    answers += bytes.toString('latin1');
  });
  const over = once(socket, 'end');
  for (let at = 0; at < requests.length;) {
    const end = at + 1 + random.below(random.below(3) === 0 ? 5000 : 40);
    socket.write(requests.slice(at, end));
    at = end;
    if (random.below(2) === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  socket.end();
  await over;
  return answers;
}

test(`each command gets one reply, in order, whichever member runs it (seed ${SEED})`, async () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 20; round++) {
    let requests = `AUTH admin ${PASSWORD}\r\n`;
    let expected = '+OK\r\n';
    let count = 0;
    // The first INCR forwards the connection to the primary. The replica answers the earlier commands itself.
    for (let left = random.below(30); left > 0; left--) {
      requests += `ECHO ${left}\r\n`;
      expected += `$${`${left}`.length}\r\n${left}\r\n`;
    }
    for (let left = random.below(2000); left > 0; left--) {
      if (random.below(3) === 0) {
        requests += `*2\r\n$4\r\nECHO\r\n$5\r\n${10_000 + left}\r\n`;
        expected += `$5\r\n${10_000 + left}\r\n`;
      } else {
        requests +=
          random.below(2) === 0
            ? `INCR n${round}\r\n`
            : `*2\r\n$4\r\nincr\r\n$${`n${round}`.length}\r\nn${round}\r\n`;
        expected += `:${++count}\r\n`;
      }
    }
    expect(await converse(requests, random)).toBe(expected);
  }
});

test('a forwarded connection keeps its name, user, protocol and flags', async () => {
  const client = open(replicaPort, { connectionName: 'till' });
  await client.client('NO-TOUCH', 'ON');
  const line = await client.client('INFO');
  expect(line).toContain('name=till ');
  expect(line).toContain('flags=T ');
  expect(line).toContain('user=admin ');
  expect(line).toContain('resp=3 ');
  expect(line).toContain('lib-name=ioredis ');
  expect(line).toContain(`laddr=127.0.0.1:${replicaPort} `);
  const others = String(await open(primaryPort).client('LIST'));
  expect(others).toContain(line.slice(line.indexOf(' addr='), line.indexOf(' laddr=')));
  const request = `AUTH admin ${PASSWORD}\r\nCLIENT REPLY SKIP\r\nSET said 1\r\nGET said\r\n`;
  expect(await converse(request, new Prng(1))).toBe('+OK\r\n$1\r\n1\r\n');
  const silent = `AUTH admin ${PASSWORD}\r\nCLIENT REPLY OFF\r\nSET said 2\r\nCLIENT REPLY ON\r\nGET said\r\n`;
  expect(await converse(silent, new Prng(1))).toBe('+OK\r\n+OK\r\n$1\r\n2\r\n');
});

test('a forwarded client has only the permissions of its user, and none before AUTH', async () => {
  const clerk = open(replicaPort, { username: 'clerk' });
  expect(await clerk.set('clerk:1', 'x')).toBe('OK');
  await expect(clerk.set('other', 'x')).rejects.toThrow('NOPERM');
  expect(await clerk.acl('WHOAMI')).toBe('clerk');
  expect(await converse('GET clerk:1\r\n', new Prng(1))).toBe(
    '-NOAUTH Authentication required.\r\n',
  );
});

test('transactions, blocking commands, Pub/Sub and CLIENT KILL work across members', async () => {
  const [here, there] = [open(replicaPort), open(primaryPort)];
  await here.watch('stock');
  await there.set('stock', '5');
  expect(await here.multi().decr('stock').exec()).toBeNull();
  expect(await here.multi().decr('stock').mget('stock', 'other').exec()).toEqual([
    [null, 4],
    [null, ['4', null]],
  ]);

  const popped = open(replicaPort).blpop('orders', 0);
  await expect.poll(async () => (await there.client('LIST')) as string).toContain('cmd=blpop');
  await there.rpush('orders', 'first');
  expect(await popped).toEqual(['orders', 'first']);

  const received: string[] = [];
  const listener = open(replicaPort);
  listener.on('message', (channel, text) => received.push(`${channel} ${text}`));
  await listener.subscribe('news');
  expect(await here.publish('news', 'a')).toBe(1);
  expect(await there.publish('news', 'b')).toBe(1);
  await expect.poll(() => received).toEqual(['news a', 'news b']);

  const victim = open(replicaPort, { retryStrategy: () => null });
  const id = String(await victim.client('ID'));
  const gone = once(victim, 'end');
  expect(await there.client('KILL', 'ID', id)).toBe(1);
  await gone;
});

test('a READONLY connection reads from the replica until its first write forwards it', async () => {
  const client = open(replicaPort, { readOnly: true });
  await open(primaryPort).set('seen', '1');
  await expect.poll(() => client.get('seen')).toBe('1');
  expect(await client.info('replication')).toContain('role:slave');
  expect(await client.set('seen', '2')).toBe('OK');
  expect(await client.get('seen')).toBe('2');
  expect(await client.info('replication')).toContain('role:master');
});

test('after a switchover, idle clients of the former primary stay connected and forwarded clients reconnect', async () => {
  const direct = open(primaryPort, { retryStrategy: () => null });
  const passedOn = open(replicaPort);
  const waiting = open(primaryPort);
  let closed = 0;
  passedOn.on('close', () => closed++);
  await direct.set('kept', '1');
  expect(await passedOn.incr('kept')).toBe(2);
  // ioredis resends this command when its connection is closed.
  const popped = waiting.blpop('jobs', 0);
  await shop.switchover('0001');
  expect(await direct.incr('kept')).toBe(3);
  expect(await passedOn.incr('kept')).toBe(4);
  expect(await direct.rpush('jobs', 'first')).toBe(1);
  expect(await popped).toEqual(['jobs', 'first']);
  expect(closed).toBe(1);
  expect(await direct.info('holdfast')).toContain('forwarded_connections:0');
});
