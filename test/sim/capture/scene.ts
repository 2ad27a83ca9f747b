/** A simulated cluster with change captures, and synchronous requests for tests. */
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { NEWEST_ENGINE_VERSION } from '#base/engine-version.ts';
import type { Member } from '#node/shard/member.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { Settings } from '#storage/feed/payload.ts';
import { ask } from '../clients/ask.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from '../clients/client.ts';
import { SimCluster } from '../parts/cluster.ts';
import type { SimShard } from '../parts/shard.ts';
import type { ShardOptions } from '../parts/shard-options.ts';
import { captureOf, declare, type Event, eventsOf } from './events.ts';

/** Its slot is in the first half. */
export const STREAM = '__changes__:c:0';

const COMMANDS = new CommandIndex(admittedCommands(true, NEWEST_ENGINE_VERSION));

export class Scene {
  readonly cluster: SimCluster;
  /** The owner of {@link STREAM} comes first. */
  readonly shards: readonly SimShard[];
  readonly #connections = new Map<Member, SimConnection>();
  #revision = 1;
  #after = '-';

  constructor(shardCount: 1 | 2, options: Partial<ShardOptions> = {}) {
    const slots =
      shardCount === 1 ? ([[[0, 16383]]] as const) : ([[[0, 8191]], [[8192, 16383]]] as const);
    this.cluster = new SimCluster(slots, { seed: 1, commands: COMMANDS, ...options });
    this.cluster.ready();
    this.shards = this.cluster.shards;
  }

  /** Replaces the settings of these shards. */
  declare(
    captures: readonly Partial<CaptureDefinition>[],
    others: Partial<Settings> = {},
    shards = this.shards,
  ): this {
    const changes = { ...others, revision: ++this.#revision, captures: captures.map(captureOf) };
    for (const shard of shards) declare(shard, changes);
    return this.pass(1500);
  }

  pass(ms: number): this {
    this.cluster.pass(ms);
    return this;
  }

  /** Sends a command to the shard that has its key. Returns an error as its line. */
  call(...words: string[]): Reply | undefined {
    let reply: Reply | undefined;
    for (const shard of this.shards) {
      if (shard.primary === undefined) continue;
      reply = ask(shard, this.connectionTo(shard), ...words);
      if (!(reply instanceof ReplyError) || movedTo(reply.line) === '') break;
    }
    return reply instanceof ReplyError ? reply.line : reply;
  }

  /** Runs commands whose words are separated by spaces. Returns the last reply. */
  run(...lines: string[]): Reply | undefined {
    return lines.map((line) => this.call(...line.split(' '))).at(-1);
  }

  connectionTo(shard: SimShard): SimConnection {
    const primary = shard.ready();
    const member = primary.member as Member;
    const known = this.#connections.get(member);
    const connection = known === undefined || known.closedByMember ? shard.connect(primary) : known;
    this.#connections.set(member, connection);
    return connection;
  }

  /** Returns the events of {@link STREAM} since the last call. */
  events(): Event[] {
    this.pass(300);
    const events = eventsOf(this.call('XRANGE', STREAM, this.#after, '+'));
    if (events.length > 0) this.#after = `(${events[events.length - 1].id}`;
    return events;
  }

  /** Like {@link events}, as lines of the operation, the key or reason, and the value or old value. */
  lines(): string[] {
    return this.events().map(({ op, key, reason, value, old }) =>
      [op, key || reason, value || old].filter(Boolean).join(' '),
    );
  }

  status(shard = this.shards[0]): CaptureStatus {
    const reply = ask(shard, this.connectionTo(shard), 'CAPTURE', 'STATUS');
    return (JSON.parse(reply as string) as CaptureStatus[])[0];
  }

  /** Restarts all members of the shards. */
  restart(shards = this.shards): this {
    for (const shard of shards) for (const node of shard.members) shard.crash(node);
    for (const shard of shards) for (const node of shard.members) shard.start(node);
    for (const shard of shards) shard.ready();
    return this.pass(1500);
  }
}
