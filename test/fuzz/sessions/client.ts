/** One fuzzing connection. It sends single commands, pipelines, transactions and scripts, and ignores the replies. */
import { utf8 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import type { SimConnection } from '../../sim/clients/client.ts';
import type { SimMember } from '../../sim/parts/member.ts';
import type { SimShard } from '../../sim/parts/shard.ts';
import type { Dice } from '../dice.ts';
import type { Generator } from './generator.ts';
import { LIBRARY_NAMES, library, scriptCall } from './scripts.ts';
import { USER_NAMES } from './users.ts';
import { type Scene, TAGS, type Values } from './values.ts';

export const TAG_SLOTS = TAGS.map((tag) => slotOfKey(utf8(tag), 0, tag.length));

export interface Tools {
  readonly dice: Dice;
  readonly scene: Scene;
  readonly values: Values;
  readonly generator: Generator;
  /** Called with each command that is sent. */
  sent(connection: number, words: readonly string[]): void;
}

export class FuzzClient {
  readonly #shard: SimShard;
  readonly #tools: Tools;
  #node: SimMember | null = null;
  #connection: SimConnection | null = null;

  constructor(shard: SimShard, tools: Tools) {
    this.#shard = shard;
    this.#tools = tools;
  }

  step(): void {
    const { dice, scene } = this.#tools;
    const connection = this.#connection;
    const member = this.#node?.member;
    const session =
      connection && !connection.closedByMember && member?.host.sessions.get(connection.id);
    if (!session || !member) {
      this.#connect();
      return;
    }
    const waits = session.blocked || session.parked || session.inLongScript;
    const isOfLittleUse =
      session.inSubscribedMode || session.monitoring || member.state !== 'primary';
    if (dice.chance(waits || isOfLittleUse ? 0.06 : 0.004)) {
      this.leave();
      return;
    }
    if (waits && dice.chance(0.95)) return;
    const owned = TAGS.filter((_, i) => member.host.owns(TAG_SLOTS[i]));
    scene.tag = dice.pick(owned.length > 0 && dice.chance(0.97) ? owned : TAGS);
    scene.owner = session.user.unrestricted && dice.chance(0.4) ? 'secret' : 'app';
    if (member.host.runner.scripts.paused && dice.chance(0.8)) {
      // Other commands would only wait for the script.
      this.#send(dice.several(1, 6, () => this.#tools.generator.withoutKeyspace()));
      return;
    }
    this.#send(dice.several(1, 3, () => this.#commands()).flat());
  }

  leave(): void {
    this.#connection?.leave();
    this.#connection = null;
  }

  #connect(): void {
    const { dice, scene } = this.#tools;
    const shard = this.#shard;
    const running = shard.members.filter(({ kind, member }) => kind === 'data' && member !== null);
    const node = dice.chance(0.85) ? shard.primary : dice.pick(running);
    if (node === undefined) return;
    this.#node = node;
    this.#connection = shard.connect(node);
    this.#connection.send = () => {};
    scene.lastClientId = this.#connection.id;
    const hello = [['HELLO', dice.pick(['2', '3']), 'AUTH', dice.pick(USER_NAMES), 'any']];
    if (node !== shard.primary) hello.push(['READONLY']);
    if (dice.chance(0.4)) hello.push(['SELECT', '1']);
    if (dice.chance(0.2)) hello.push(['CLIENT', 'TRACKING', 'ON', ...dice.pick([[], ['BCAST']])]);
    if (dice.chance(0.2)) hello.push(['FUNCTION', 'LOAD', library(dice.pick(LIBRARY_NAMES))]);
    this.#send(hello);
  }

  #send(commands: readonly string[][]): void {
    const connection = this.#connection;
    if (connection === null) return;
    for (const words of commands) this.#tools.sent(connection.id, words);
    connection.commands(commands);
    connection.sent.length = 0;
  }

  #commands(): string[][] {
    const { dice, values } = this.#tools;
    if (dice.chance(0.85)) return [this.#command()];
    const watch = dice.chance(0.3) ? [['WATCH', values.key('generic')]] : [];
    const queued = dice.several(0, 4, () => this.#command());
    // Without EXEC or DISCARD, the next step continues the transaction.
    const end = dice.chance(0.95) ? [[dice.chance(0.95) ? 'EXEC' : 'DISCARD']] : [];
    if (watch.length > 0 && dice.chance(0.5)) return watch;
    return [...watch, ['MULTI'], ...queued, ...end];
  }

  #command(): string[] {
    const { dice, generator, values, scene } = this.#tools;
    if (dice.chance(0.85)) return generator.command();
    const keys = dice.chance(0.5) ? [] : dice.several(1, 2, () => values.key('generic'));
    const { tag } = scene;
    if (dice.chance(0.25)) scene.tag = dice.pick(TAGS);
    const commands = dice.several(1, 4, () => generator.command());
    scene.tag = tag;
    return scriptCall(dice, commands, keys);
  }
}
