/** Tests the relaying of Pub/Sub messages to other members. */
import { afterEach, expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { PEER_FRAME_MESSAGE } from '#node/shard/ports.ts';
import type { PeerIdentity } from './hello.ts';
import { PeerLinks } from './peers.ts';
import { identityOf } from './testing/identity.ts';

const QUEUED_BYTES = 400_000;

let open: PeerLinks[] = [];

afterEach(() => {
  for (const links of open) links.close();
  open = [];
});

interface Peer {
  readonly links: PeerLinks;
  readonly received: string[];
  readonly port: number;
}

async function listen(number: number, identity: Partial<PeerIdentity>): Promise<Peer> {
  const received: string[] = [];
  const links = new PeerLinks(
    {
      transport: testTransport(),
      self: identityOf(number, { name: `member-${number}`, ...identity }),
      host: '127.0.0.1',
      port: 0,
      tls: null,
      maxFrameBytes: QUEUED_BYTES,
      maxQueuedBytes: QUEUED_BYTES,
      silenceMs: 60_000,
      random: () => 0.5,
    },
    {
      frame: (_, type, payload) => {
        received.push(`${type} ${Buffer.from(payload).toString('latin1').slice(0, 20)}`);
      },
      linkUp: () => undefined,
      linkDown: () => undefined,
      refused: () => undefined,
    },
  );
  open.push(links);
  return { links, received, port: await links.listen() };
}

test('a message is relayed to the data members that support it, in all shards or only in this shard', async () => {
  const sender = await listen(1, {});
  const others = {
    'same shard': await listen(2, {}),
    'other shard': await listen(3, { shard: '0002' }),
    'log member': await listen(4, { kind: 'log' }),
    'older version': await listen(5, { takesMessages: false }),
  };
  const peers = Object.values(others);
  expect(sender.links.hasRelayTargets).toBe(false);
  sender.links.setMembers(
    peers.map(({ port }, at) => ({
      name: `member-${at + 2}`,
      shard: at === 1 ? '0002' : '0001',
      host: '127.0.0.1',
      port,
    })),
  );
  await expect.poll(() => sender.links.linked.length, { timeout: 20_000 }).toBe(peers.length);
  expect(sender.links.hasRelayTargets).toBe(true);
  sender.links.relay(utf8('to all'), false);
  sender.links.relay(utf8('to the shard'), true);
  sender.links.broadcast(99, utf8('end'));
  const ended = (): boolean => peers.every(({ received }) => received.includes('99 end'));
  await expect.poll(ended, { timeout: 20_000 }).toBe(true);
  const toAll = `${PEER_FRAME_MESSAGE} to all`;
  expect(Object.entries(others).map(([name, { received }]) => [name, ...received])).toEqual([
    ['same shard', toAll, `${PEER_FRAME_MESSAGE} to the shard`, '99 end'],
    ['other shard', toAll, '99 end'],
    ['log member', '99 end'],
    ['older version', '99 end'],
  ]);
});

test('messages leave queue space for other frames, and dropped messages are counted', async () => {
  const [sender, other] = [await listen(1, {}), await listen(2, {})];
  sender.links.setMembers([
    { name: 'member-2', shard: '0001', host: '127.0.0.1', port: other.port },
  ]);
  await expect.poll(() => sender.links.linked.length, { timeout: 20_000 }).toBe(1);
  const message = new Uint8Array(QUEUED_BYTES / 8);
  // Nothing is written until this event-loop iteration ends.
  for (let i = 0; i < 10; i++) sender.links.relay(message, false);
  expect(sender.links.droppedMessages).toBeGreaterThan(7);
  expect(sender.links.send('0000000000000002', 99, new Uint8Array(QUEUED_BYTES / 2))).toBe(true);
});
