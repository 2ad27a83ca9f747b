/**
 * Runs one seed of the session fuzzer: simulated shards with real members, several clients and users, and disturbances
 * (failovers, restarts, slot migrations, changes of users and parameters). It ends by comparing the digests of the
 * primary, a replica and a replay from the log.
 */
import { invariant } from '#base/invariant.ts';
import type { KeyspacePort } from '#engine/commands/keyspace-port.ts';
import type { Member } from '#node/shard/member.ts';
import { ask } from '../../sim/clients/ask.ts';
import { SimCluster } from '../../sim/parts/cluster.ts';
import type { SimShard } from '../../sim/parts/shard.ts';
import { Dice } from '../dice.ts';
import { CAPTURES } from './captures.ts';
import { FuzzClient, TAG_SLOTS, type Tools } from './client.ts';
import { Generator } from './generator.ts';
import { WATCHED_COMMANDS, type Watcher, watchWith } from './oracle.ts';
import { randomUsers } from './users.ts';
import { type Scene, Values } from './values.ts';

const CLIENTS_PER_SHARD = 6;
const SLOW_CALL_MS = 30;
const SETTLE_MS = 60_000;
const SHOWN_COMMANDS = 12;
const KEPT_PAYLOADS = 20;
const POLICIES = ['noeviction', 'allkeys-lru', 'allkeys-lfu', 'allkeys-random', 'volatile-ttl'];

/** States that the fuzzer must reach to have useful coverage. */
export const STATES: Readonly<Record<string, (member: Member) => boolean>> = {
  'paused script': ({ host }) => host.runner.scripts.paused,
  'blocked command': ({ host }) => host.blocked.count > 0,
  eviction: ({ keyspace }) => keyspace.statistics.evicted > 0,
  expiry: ({ keyspace }) => keyspace.statistics.expired > 0,
  'swapped databases': ({ keyspace }) => keyspace.databaseMap.isStored,
  rollback: ({ keyspace }) => keyspace.rewinds > 0,
  snapshot: ({ snapshots }) => snapshots.scanning,
  'writes held for a migration': ({ gate }) => TAG_SLOTS.some((slot) => gate.holdsWrites(slot)),
  'migrated slot': ({ ownership }) => ownership.ranges.some(({ epoch }) => epoch > 1),
  'captured change': ({ keyspace }) => keyspace.captures.active.some(({ name }) => name.events > 0),
  'full capture': ({ keyspace }) =>
    keyspace.captures.active.some(({ name }) => name.refusedWrites > 0),
  failover: ({ role }) => role.leaderChanges > 1,
};

export interface Outcome {
  /** Commands that clients sent. */
  readonly sent: number;
  /** Commands that passed admission and ran, those inside transactions and scripts included. */
  readonly ran: number;
  /** Commands that returned a non-error reply at least once. */
  readonly succeeded: ReadonlySet<string>;
  /** The names in {@link STATES} that a member was in. */
  readonly reached: ReadonlySet<string>;
  /** The broken rule, followed by the last commands; null if all rules held. */
  readonly failure: string | null;
}

function shown(words: readonly string[]): string {
  const short = words
    .slice(0, 40)
    .map((word) => (word.length > 48 ? `${word.slice(0, 45)}...` : word));
  return JSON.stringify(short);
}

class Run implements Watcher {
  sent = 0;
  ranCount = 0;
  readonly succeeded = new Set<string>();
  readonly reached = new Set<string>();
  firstViolation: string | null = null;
  readonly recent: (readonly [number, readonly string[]])[] = [];
  readonly #dice: Dice;
  readonly #cluster: SimCluster;
  readonly #scene: Scene = {
    tag: 'a',
    owner: 'app',
    nowMs: 0,
    payloads: [],
    lastClientId: 1,
    epoch: 0,
  };
  readonly #clients: FuzzClient[];
  readonly #hasCaptures: boolean;
  #revision = 1;

  constructor(seed: number, trace: boolean) {
    const dice = (this.#dice = new Dice(seed));
    this.#hasCaptures = seed % 3 === 2;
    const clusterMode = dice.chance(0.6);
    const slots = clusterMode
      ? ([[[0, 8191]], [[8192, 16383]]] as const)
      : ([[[0, 16383]]] as const);
    this.#cluster = new SimCluster(slots, {
      seed,
      clusterMode,
      commands: WATCHED_COMMANDS,
      durability: dice.chance(0.25) && !this.#hasCaptures ? 'async' : 'sync',
      // A long script must not cost the primary its lease.
      electionTimeoutMs: 1000,
      limits: {
        maxmemoryBytes: 4 << 20,
        maxEntryBytes: dice.pick([4096, 1 << 20]),
        snapshotLogBytes: dice.pick([50_000, 1 << 30]),
      },
    });
    const values = new Values(dice, this.#scene);
    const generator = new Generator(WATCHED_COMMANDS, dice, values);
    const sent: Tools['sent'] = (connection, words) => {
      this.sent++;
      if (trace) console.log(this.#cluster.world.nowMs.toFixed(1), connection, shown(words));
      if (this.recent.push([connection, words]) > SHOWN_COMMANDS) this.recent.shift();
    };
    const tools = { dice, scene: this.#scene, values, generator, sent };
    this.#clients = this.#cluster.shards.flatMap((shard) =>
      Array.from({ length: CLIENTS_PER_SHARD }, () => new FuzzClient(shard, tools)),
    );
  }

  run(commands: number): void {
    const dice = this.#dice;
    const cluster = this.#cluster;
    for (const shard of cluster.shards) shard.ready(SETTLE_MS);
    for (const shard of cluster.shards) this.#changeSettings(shard);
    cluster.pass(200);
    const migrationChance = dice.pick([0, 0.005, 0.05]);
    while (this.sent < commands && this.firstViolation === null) {
      this.#scene.nowMs = cluster.shards[0].members[0].clock.wallMs();
      for (let left = dice.between(1, 6); left > 0; left--) dice.pick(this.#clients).step();
      this.#noteStates();
      if (dice.chance(0.006)) this.#disturb(dice.pick(cluster.shards));
      if (dice.chance(migrationChance)) this.#migrateSlot(dice.pick(cluster.shards));
      cluster.pass(cluster.shards.every(({ primary }) => primary) ? dice.pick([0, 0.2, 1, 2]) : 50);
    }
    if (this.firstViolation !== null) return;
    for (const client of this.#clients) client.leave();
    cluster.network.heal();
    for (const shard of cluster.shards) this.#compareDigests(shard);
  }

  #noteStates(): void {
    const members = this.#cluster.shards.flatMap(({ primary }) => primary?.member ?? []);
    const streams = members.flatMap(
      ({ keyspace }) => keyspace.captures.active.at(0)?.streams ?? [],
    );
    this.#scene.epoch = streams.find(({ isOwned }) => isOwned)?.epoch ?? 0;
    for (const name in STATES) {
      if (!this.reached.has(name) && members.some(STATES[name])) this.reached.add(name);
    }
  }

  #migrateSlot(source: SimShard): void {
    const target = this.#cluster.shards.find((shard) => shard !== source);
    const slot = this.#dice.pick(TAG_SLOTS);
    const member = source.primary?.member;
    if (target === undefined || !member?.host.owns(slot)) return;
    member.slotMigration.migrations.setGoal([{ shard: target.name, slots: [[slot, slot]] }]);
  }

  #disturb(shard: SimShard): void {
    const dice = this.#dice;
    const { primary, members, network, world } = shard;
    const member = primary?.member;
    if (!primary || !member) return;
    const roll = dice.below(100);
    if (roll < 45) {
      this.#changeSettings(shard);
    } else if (roll < 72) {
      member.gate.pause.end();
    } else if (roll < 85) {
      shard.ask(primary, () => member.checkpoint());
    } else if (roll < 93) {
      // The primary will have to undo the commands that it runs from now on.
      network.isolate(
        primary.id,
        members.map(({ id }) => id),
      );
      world.after(2500, () => network.heal());
    } else {
      const node = dice.pick(members);
      shard.crash(node);
      shard.start(node);
    }
  }

  #changeSettings(shard: SimShard): void {
    const dice = this.#dice;
    const captures = this.#hasCaptures && dice.chance(0.95) ? CAPTURES : [];
    const reservedBytes = captures.reduce((sum, { maxBytes }) => sum + maxBytes, 0);
    const parameters = {
      maxmemory: String(dice.pick([4 << 20, 4 << 20, 4 << 20, 60_000 + reservedBytes])),
      'maxmemory-policy': dice.pick(POLICIES),
      'notify-keyspace-events': dice.pick(['', 'KEAmn']),
      'busy-reply-threshold': dice.pick(['10', '100', '5000']),
      'tracking-table-max-keys': dice.pick(['3', '1000']),
    };
    const settings = { revision: ++this.#revision, users: randomUsers(dice), parameters, captures };
    void shard.primary?.member?.propose(settings);
  }

  #compareDigests(shard: SimShard): void {
    const dataMembers = shard.members.filter(({ kind }) => kind === 'data');
    const compare = (what: string): void => {
      const digests = () =>
        dataMembers.map(({ member }) => (member?.caughtUpOnce && member.digest()) || null);
      const areLevel = (): boolean => {
        const all = dataMembers.map(({ member }) => member);
        const index = shard.primary?.member?.raft.lastIndex;
        const isAtEnd = (one: Member | null): boolean => one?.applier.appliedIndex === index;
        return index !== undefined && all.every(isAtEnd) && !digests().includes(null);
      };
      invariant(shard.world.runUntilDone(areLevel, SETTLE_MS), 'the members catch up');
      const different = new Set(digests().map((one) => one?.digest));
      invariant(different.size === 1, `${what} has the digest of the primary`);
    };
    this.#cluster.pass(3000);
    shard.ready(SETTLE_MS).member?.gate.pause.end();
    const reply = ask(shard, shard.connect(shard.ready(SETTLE_MS)), 'DBSIZE');
    invariant(typeof reply === 'number', `the shard serves afterwards: ${JSON.stringify(reply)}`);
    compare('a replica');
    for (const node of dataMembers.filter((one) => one !== shard.primary)) {
      shard.crash(node, false);
      shard.start(node);
    }
    compare('a replay of the log');
  }

  memberOf(keyspace: KeyspacePort): Member {
    for (const { members } of this.#cluster.shards) {
      for (const { member } of members) if (member?.keyspace === keyspace) return member;
    }
    throw new Error('a command runs on a member');
  }

  violation(rule: string, command: readonly string[]): void {
    this.firstViolation ??= `${rule}\nin ${shown(command)}`;
  }

  ran(fullName: string, reply: string): void {
    this.ranCount++;
    if (!reply.startsWith('-')) this.succeeded.add(fullName);
    const payload = /^\$\d+\r\n(.*)\r\n$/s.exec(reply)?.[1];
    const { payloads } = this.#scene;
    if (payload !== undefined && payloads.push(payload) > KEPT_PAYLOADS) payloads.shift();
  }

  scriptTakesLong(): void {
    this.#cluster.world.nowMs += SLOW_CALL_MS;
  }
}

/** Sends about `commands` commands. A seed repeats the same run as long as the code is unchanged. */
export function fuzzSessions(seed: number, commands: number, trace = false): Outcome {
  const run = new Run(seed, trace);
  watchWith(run);
  try {
    run.run(commands);
  } catch (error) {
    run.firstViolation ??= (error as Error).stack ?? String(error);
  } finally {
    watchWith(null);
  }
  const recent = run.recent.map(([connection, words]) => `  ${connection} ${shown(words)}`);
  const failure =
    run.firstViolation && [run.firstViolation, 'last commands:', ...recent].join('\n');
  const { sent, ranCount: ran, succeeded, reached } = run;
  return { sent, ran, succeeded, reached, failure };
}
