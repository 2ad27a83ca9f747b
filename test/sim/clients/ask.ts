/** Helpers that let a test advance simulated time and send commands to a shard synchronously. */
import type { SimShard } from '../parts/shard.ts';
import type { Reply, SimConnection } from './client.ts';

const PATIENCE_MS = 5000;

export function pass({ world }: SimShard, ms: number): void {
  world.runUntil(world.nowMs + ms);
}

/** Sends a command and returns its reply, or undefined if the member closes the connection instead. */
export function ask(
  { world }: SimShard,
  client: SimConnection,
  ...words: string[]
): Reply | undefined {
  const before = client.replies.length;
  client.command(...words);
  const answered = (): boolean => client.replies.length > before || client.closedByMember;
  if (!world.runUntilDone(answered, PATIENCE_MS)) throw new Error(`no reply to ${words.join(' ')}`);
  return client.replies.length > before ? client.replies.at(-1) : undefined;
}
