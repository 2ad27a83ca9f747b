/** Tests the relaying of Pub/Sub messages to other members. */
import { afterEach, expect, test } from 'vitest';
import { text, utf8 } from '#base/bytes.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import {
  decodeRelayed,
  encodeRelayed,
  type Scope,
  TO_ALL,
  TO_SHARD,
} from '#node/cluster/relayed-message.ts';
import { PEER_FRAME_MESSAGE, PEER_FRAME_MESSAGE_LOST } from '#node/shard/ports.ts';
import type { PeerIdentity } from '#node/net/hello.ts';
import { PeerLinks } from '#node/net/peers.ts';
import { identityOf } from '#node/net/testing/identity.ts';

const QUEUED_BYTES = 400_000;

let open: PeerLinks[] = [];
let settled = 0;

afterEach(() => {
  for (const links of open) links.close();
  open = [];
});

interface Peer {
  readonly links: PeerLinks;
  readonly received: string[];
  readonly port: number;
}

async function listen(
  number: number,
  identity: Partial<PeerIdentity>,
  silenceMs = 60_000,
): Promise<Peer> {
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
      silenceMs,
      random: () => 0.5,
    },
    {
      frame: (_, type, payload) => {
        if (type !== PEER_FRAME_MESSAGE && type !== PEER_FRAME_MESSAGE_LOST) {
          received.push(`${type} ${text(payload.subarray(0, 20))}`);
          return;
        }
        const { scope, isLost, channel } = decodeRelayed(payload);
        received.push(
          `${isLost ? 'lost ' : ''}${channel === null ? `scope ${scope}` : text(channel)}`,
        );
      },
      linkUp: () => undefined,
      linkDown: () => undefined,
      refused: () => undefined,
    },
  );
  open.push(links);
  return { links, received, port: await links.listen() };
}

function messageOf(channel: string, scope: Scope = TO_ALL, sizeBytes = 0): Uint8Array {
  return encodeRelayed(scope, utf8(channel), new Uint8Array(sizeBytes));
}

const POLLING = { timeout: 20_000 };
const RECEIVER = '0000000000000002';
const ALL_LOST = [`lost scope ${TO_ALL}`, `lost scope ${TO_SHARD}`];

async function link(sender: Peer, { port }: Peer): Promise<void> {
  sender.links.setMembers([{ name: 'member-2', shard: '0001', host: '127.0.0.1', port }]);
  await expect.poll(() => sender.links.isUp(RECEIVER), POLLING).toBe(true);
}

/** Returns what the receiver has got since the last call, once a further message has arrived. */
async function settle(sender: Peer, { received }: Peer): Promise<string[]> {
  const end = `99 ${++settled}`;
  const hasArrived = (): boolean => {
    // A link that is closing loses the frame.
    sender.links.send(RECEIVER, 99, utf8(`${settled}`));
    return received.includes(end);
  };
  await expect.poll(hasArrived, POLLING).toBe(true);
  return received.splice(0).filter((one) => !one.startsWith('99 '));
}

test('a message is relayed to the data members, in all shards or only in this shard', async () => {
  const sender = await listen(1, {});
  const others = {
    'same shard': await listen(2, {}),
    'other shard': await listen(3, { shard: '0002' }),
    'log member': await listen(4, { kind: 'log' }),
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
  sender.links.relay(messageOf('to all'));
  sender.links.relay(messageOf('to the shard', TO_SHARD));
  sender.links.broadcast(99, utf8('end'));
  const ended = (): boolean => peers.every(({ received }) => received.includes('99 end'));
  await expect.poll(ended, { timeout: 20_000 }).toBe(true);
  const toAll = 'to all';
  expect(Object.entries(others).map(([name, { received }]) => [name, ...received])).toEqual([
    ['same shard', toAll, 'to the shard', '99 end'],
    ['other shard', toAll, '99 end'],
    ['log member', '99 end'],
  ]);
});

test('messages leave queue space for other frames, and a notice replaces each dropped one', async () => {
  const [sender, other] = [await listen(1, {}), await listen(2, {})];
  await link(sender, other);
  // Nothing is written until this event-loop iteration ends.
  for (const channel of 'abc') sender.links.relay(messageOf(channel, TO_ALL, QUEUED_BYTES / 8));
  expect(sender.links.droppedMessages).toBe(2);
  expect(sender.links.send(RECEIVER, 98, new Uint8Array(QUEUED_BYTES / 2).fill(120))).toBe(true);
  expect(await settle(sender, other)).toEqual(['a', 'lost b', 'lost c', `98 ${'x'.repeat(20)}`]);
});

test('a loss is reported later if the queue has no space for its notice', async () => {
  const [sender, other] = [await listen(1, {}, 3000), await listen(2, {})];
  await link(sender, other);
  sender.links.send(RECEIVER, 98, new Uint8Array(QUEUED_BYTES / 2));
  sender.links.relay(messageOf('a'));
  await expect.poll(() => other.received.slice(1), POLLING).toEqual(ALL_LOST);
});

test.each([
  ['no message', [], []],
  ['a message', ['a'], ALL_LOST],
])('a link that returns reports a loss only if it missed one: %s', async (_, channels, lost) => {
  const [sender, other] = [await listen(1, {}), await listen(2, {})];
  await link(sender, other);
  sender.links.relay(messageOf('before'));
  expect(await settle(sender, other)).toEqual(['before']);
  sender.links.drop(RECEIVER, 'a test');
  for (const channel of channels) sender.links.relay(messageOf(channel));
  expect(await settle(sender, other)).toEqual(lost);
});

test('a member that shuts down and returns causes no loss', async () => {
  const [sender, other] = [await listen(1, {}), await listen(2, {})];
  await link(sender, other);
  sender.links.relay(messageOf('last'));
  sender.links.close();
  await expect.poll(() => other.links.linked, POLLING).toEqual([]);
  const restarted = await listen(1, {});
  await link(restarted, other);
  expect(await settle(restarted, other)).toEqual(['last']);
});

test('a member that disappears may have taken messages with it', async () => {
  const [sender, other] = [await listen(1, {}), await listen(2, {}, 1000)];
  await link(sender, other);
  await settle(sender, other);
  sender.links.setMembers([]);
  sender.links.drop(RECEIVER, 'a test');
  await expect.poll(() => other.received, POLLING).toEqual(ALL_LOST);
});
