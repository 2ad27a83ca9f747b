/**
 * Triggers a fault exactly when a given Raft message is sent, or when a member starts to serve. A fault arms a trigger,
 * and its action runs once, at the next matching event.
 */
import { ENTRY_CONFIG } from '#protocol/log/entry.ts';
import type { Message } from '#node/raft/message.ts';
import type { SimMember } from './parts/member.ts';
import type { SimShard } from './parts/shard.ts';

export const MOMENTS = [
  /** A leadership transfer reaches its final step. */
  'timeout-now',
  /** A pre-vote or vote is requested or granted. */
  'pre-vote',
  'pre-vote-granted',
  'vote',
  'vote-granted',
  /** Entries are sent or acknowledged. */
  'append',
  'append-accepted',
  /** A membership change is sent. */
  'config',
  /** A member begins to serve. */
  'primary',
] as const;

export type Moment = (typeof MOMENTS)[number];

/** The action of a trigger. `from` sent the message or started to serve; `to` is the recipient, or null. */
type Action = (from: SimMember, to: SimMember | null) => void;

interface Armed {
  readonly moment: Moment;
  readonly untilMs: number;
  readonly action: Action;
}

export class Moments {
  readonly #shard: SimShard;
  #armed: Armed[] = [];

  constructor(shard: SimShard) {
    this.#shard = shard;
  }

  /** Calls `action` the next time that `moment` occurs, if that happens soon. */
  arm(moment: Moment, action: Action): void {
    this.#armed.push({ moment, untilMs: this.#shard.world.nowMs + 1500, action });
  }

  disarm(): void {
    this.#armed = [];
  }

  /** Called when `from` sends `message`. */
  sent(from: SimMember, message: Message): void {
    if (this.#armed.length === 0) return;
    const moment = momentOf(message);
    if (moment === null) return;
    const to = this.#shard.members.find(({ id }) => id === message.to) ?? null;
    this.fire(moment, from, to);
    const { type } = message;
    if (type === 'append' && message.entries.some(({ kind }) => kind === ENTRY_CONFIG)) {
      this.fire('config', from, to);
    }
  }

  /** Fires the first trigger that is armed for `moment`. */
  fire(moment: Moment, from: SimMember, to: SimMember | null): void {
    const at = this.#armed.findIndex((armed) => armed.moment === moment);
    if (at < 0) return;
    const [{ untilMs, action }] = this.#armed.splice(at, 1);
    // Defer the action, because the member is still running.
    if (untilMs >= this.#shard.world.nowMs) this.#shard.world.after(0, () => action(from, to));
  }
}

function momentOf(message: Message): Moment | null {
  switch (message.type) {
    case 'timeout-now':
    case 'pre-vote':
    case 'vote':
      return message.type;
    case 'pre-vote-reply':
      return message.granted ? 'pre-vote-granted' : null;
    case 'vote-reply':
      return message.granted ? 'vote-granted' : null;
    case 'append':
      return message.entries.length > 0 ? 'append' : null;
    case 'append-reply':
      return message.accepted ? 'append-accepted' : null;
    default:
      return null;
  }
}
