/** Tests what clients may do with the keys of a change capture. */
import { expect, test } from 'vitest';
import { ask } from '../clients/ask.ts';
import { OPEN_ACCESS } from '../parts/shard.ts';
import { Scene, STREAM } from './scene.ts';

const userOf = (name: string, keys: string) => ({
  ...OPEN_ACCESS.users[0],
  name,
  accessString: `${keys} +@all -@admin`,
});
const users = [
  ...OPEN_ACCESS.users,
  userOf('writer', '~a:* ~b:*'),
  userOf('half', '~__changes__:* %R~a:*'),
  userOf('reader', '~__changes__:* %R~a:* %R~b:*'),
];
const READS = [
  `XRANGE ${STREAM} - +`,
  `XREAD STREAMS ${STREAM} 0`,
  `XREADGROUP GROUP g one STREAMS ${STREAM} >`,
  `XAUTOCLAIM ${STREAM} g one 0 0`,
  `XINFO STREAM ${STREAM} FULL`,
  `DUMP ${STREAM}`,
];

function started() {
  const capture = { prefixes: ['a:', 'b:'], groups: ['g'] };
  return new Scene(1, { clusterMode: false }).declare([capture], { users });
}

function deniedReads(scene: Scene, user: string): number {
  scene.run(`AUTH ${user} any`);
  const script = `return redis.call('XRANGE', '${STREAM}', '-', '+')`;
  const replies = [...READS.map((line) => scene.run(line)), scene.call('EVAL', script, '0')];
  return replies.filter((reply) => typeof reply === 'string' && /NOPERM|ACL/.test(reply)).length;
}

test('a reader needs access to the stream and to every prefix, and a writer needs nothing new', () => {
  const scene = started();
  expect(scene.run('AUTH writer any', 'SET b:1 secret')).toBe('OK');
  expect(['writer', 'half', 'reader'].map((user) => deniedReads(scene, user))).toEqual([7, 7, 0]);
  expect(scene.run('CAPTURE STATUS')).toMatch(/^NOPERM/);
});

test('ACL DRYRUN agrees with the command, also after the capture is changed or removed', () => {
  const scene = started();
  const [state] = scene.run('KEYS __changes__:c:0:state:*') as string[];
  expect(scene.run(`ACL DRYRUN half XLEN ${STREAM}`)).toBe(
    "User half has no permissions to read all keys of change capture 'c'",
  );
  for (const captures of [[{ prefixes: ['a:', 'b:'] }], [{ prefixes: ['a:'] }], []]) {
    scene.declare(captures, { users });
    for (const line of [...READS, `GET ${state}`, `EXISTS a:1 ${STREAM}`, 'GET a:1', 'PING']) {
      for (const { name } of users) {
        const reply = scene.run(`AUTH ${name} any`, line);
        const isDenied = typeof reply === 'string' && reply.startsWith('NOPERM');
        expect(scene.run('AUTH default any', `ACL DRYRUN ${name} ${line}`)).toMatch(
          isDenied ? /^User .* no permissions/ : /^OK$/,
        );
      }
    }
  }
});

test('earlier prefixes still protect the events after a change or a removal, also on a replica', () => {
  const scene = started();
  const [shard] = scene.shards;
  scene.declare([{ prefixes: ['a:'], groups: ['g'] }], { users });
  expect(deniedReads(scene, 'half')).toBe(7);
  scene.declare([], { users }).restart();
  expect([deniedReads(scene, 'half'), deniedReads(scene, 'reader')]).toEqual([7, 0]);
  const replica = shard.members.filter((one) => one !== shard.primary && one.kind === 'data')[0];
  const connection = shard.connect(replica);
  for (const words of [['AUTH', 'half', 'any'], ['READONLY']]) ask(shard, connection, ...words);
  expect(ask(shard, connection, 'XLEN', STREAM)).toMatchObject({
    line: expect.stringMatching(/^NOPERM/),
  });
});

test('the stream of a removed capture cannot leave database 0', () => {
  const scene = started().declare([], { users });
  expect(scene.run('SWAPDB 0 1')).toMatch(/^ERR SWAPDB is refused/);
  for (const line of [`MOVE ${STREAM} 1`, `COPY ${STREAM} other DB 1`, `RENAME ${STREAM} other`])
    expect(scene.run('AUTH half any', line)).toMatch(/^NOPERM/);
  scene.run('AUTH reader any', `DEL ${STREAM}`);
  scene.pass(100);
  expect(scene.run('SWAPDB 0 1')).toBe('OK');
});

test('internal keys need access to all keys, and no client may change them', () => {
  const scene = started();
  const [state] = scene.run('KEYS __changes__:c:0:state:*') as string[];
  expect(scene.run(`GET ${state}`)).toContain('"prefixes"');
  expect(scene.run(`DEL ${state}`)).toMatch(/belongs to change capture/);
  expect(scene.run('AUTH reader any', `GET ${state}`)).toMatch(/^NOPERM/);
});

test.each([
  `XADD ${STREAM} * a 1`,
  `XTRIM ${STREAM} MAXLEN 0`,
  `XDEL ${STREAM} 1-1`,
  `XACKDEL ${STREAM} g IDS 1 1-1`,
  `XSETID ${STREAM} 9999999999999-0`,
  `DEL other ${STREAM}`,
  `RENAME ${STREAM} other`,
  `COPY ${STREAM} other`,
  `MOVE ${STREAM} 1`,
  `EXPIRE ${STREAM} 1`,
  `SORT list STORE ${STREAM}`,
  `XGROUP DESTROY ${STREAM} g`,
  'FLUSHALL',
  'FLUSHDB',
  'SWAPDB 0 1',
])('%s is refused', (line) => {
  const scene = started();
  expect(scene.run(line)).toMatch(/^ERR .*change capture/);
  expect(scene.lines()).toEqual(['start created']);
});

test('without a capture, its names are ordinary keys', () => {
  const scene = new Scene(1, { clusterMode: false });
  expect(
    scene.run(`XADD ${STREAM} 5-1 a 1`, `XDEL ${STREAM} 5-1`, `XREAD STREAMS ${STREAM} 1-1`),
  ).toBeNull();
  expect(scene.declare([{ name: 'other' }]).run(`DEL ${STREAM}`)).toBe(1);
});
