/**
 * Runs one seed of slot migrations between two or three shards under client load, with crashes, pauses, switchovers and
 * partitions. At the end all faults are healed. Each slot must then have one owner, and each key its expected value.
 */
import { utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { CaptureWorkload } from '../capture/workload.ts';
import { flusher } from '../clients/flusher.ts';
import {
  transactionClient,
  counter,
  MigrationClients,
  largeValueClient,
  watchClients,
  expiryClient,
  queueClients,
} from '../clients/migration-clients.ts';
import { searchClients } from '../clients/search-clients.ts';
import { NO_OBSERVER } from '../observer.ts';
import { SimCluster } from '../parts/cluster.ts';
import type { Kind, SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';
import type { ShardOptions } from '../parts/shard-options.ts';
import type { RunResult } from '../run.ts';
import { MOMENTS, MigrationTriggers } from './moments.ts';
import { Owners } from './owners.ts';
import {
  answerLate,
  decideSlowly,
  giveTwice,
  offerAgain,
  shrinkAndGrow,
  notifyDeposedPrimary,
} from './scenarios.ts';

type Workload = 'moves' | 'search' | 'capture';

const STEPS = 14;
/** The interval between slot ownership checks. */
const CHECK_INTERVAL_MS = 2;

const KINDS: readonly (readonly Kind[])[] = [
  ['data', 'data', 'log'],
  ['data', 'data', 'log'],
  ['data', 'data', 'data'],
  ['data', 'log', 'log'],
];

const KINDS_OF_FAULTS = [
  'kill',
  'power',
  'pause',
  'isolate',
  'estrange',
  'part',
  'switchover',
] as const;

interface Profile {
  readonly shards: number;
  readonly options: ShardOptions;
  readonly flushes: boolean;
  readonly wallErrorMs: number;
  /** No faults are injected. */
  readonly isCalm: boolean;
  /** There is enough data to make copying slow. */
  readonly isLarge: boolean;
  /** Most faults are timed for the final phase of a migration. */
  readonly isAimed: boolean;
  /** The run starts with a migration request that conflicts with an earlier one. */
  readonly isCrossed: boolean;
}

function one<T>(random: Prng, of: readonly T[]): T {
  return of[random.below(of.length)];
}

function drawProfile(seed: number, workload: Workload): Profile {
  const random = new Prng(seed ^ 0x5eed);
  const wallErrorMs = one(random, [0, 100]);
  const isLarge = random.chance(0.4);
  const snapshotLogBytes = one(random, isLarge ? [1 << 30, 4 << 20] : [1 << 30, 10_000, 40_000]);
  return {
    shards: one(random, [2, 2, 3]),
    options: {
      seed,
      kinds: one(random, KINDS),
      limits: { snapshotLogBytes, searchStepUnits: 1 },
      durability: random.chance(0.1) ? 'async' : 'sync',
      wallErrorMs,
      retainsLog: seed % 5 === 4,
      ...(workload === 'capture' && { durability: 'sync', isTiered: seed % 4 === 3 }),
    },
    flushes: random.chance(0.25),
    wallErrorMs,
    isCalm: random.chance(0.1),
    isLarge,
    // These depend only on the seed, so that the other seeds behave as they did before these options existed.
    isAimed: seed % 3 === 1,
    isCrossed: seed % 12 === 9,
  };
}

class MigrationRun {
  readonly cluster: SimCluster;
  readonly crew: MigrationClients;
  readonly owners: Owners;
  readonly moments: MigrationTriggers;
  readonly faults: Record<string, number> = {};
  readonly #profile: Profile;
  readonly #workload: Workload;
  /** The slots that have keys. */
  readonly #slots: number[] = [];
  /** The slots that clients write to continuously. */
  #counted: readonly number[] = [];
  /** The slots with lists, which reveal an effect that is applied twice. */
  #listed: readonly number[] = [];
  /** The slots whose keys expire or are watched. */
  #delicate: readonly number[] = [];
  /** The last requested migration. */
  #last: {
    readonly from: SimShard;
    readonly to: SimShard;
    readonly slots: [number, number];
  } | null = null;

  constructor(seed: number, print: ((line: string) => void) | null, workload: Workload) {
    const profile = drawProfile(seed, workload);
    this.#workload = workload;
    this.#profile = profile;
    const { shards } = profile;
    const bounds = Array.from({ length: shards + 1 }, (_, i) =>
      Math.floor((SLOT_COUNT * i) / shards),
    );
    const slots = bounds.slice(1).map((end, i) => [[bounds[i], end - 1]] as const);
    this.cluster = new SimCluster(slots, profile.options);
    this.crew = new MigrationClients(this.cluster);
    this.owners = new Owners(this.cluster);
    this.moments = new MigrationTriggers(this.cluster);
    this.moments.onFrame = (frame) => {
      // Report this now. Otherwise a successful retry of the migration would hide it.
      if (
        frame.type === 'refused' &&
        frame.reason.includes('do not match the keys on the source shard')
      ) {
        this.owners.faults.push(`move ${frame.number} of ${frame.from}: ${frame.reason}`);
      }
    };
    if (print === null) return;
    for (const shard of this.cluster.shards) {
      shard.observer = {
        ...NO_OBSERVER,
        note: ({ name }, event) =>
          print(`${this.cluster.world.nowMs.toFixed(2)} ${shard.name}/${name} ${event}`),
      };
    }
  }

  /** Runs to the end or to the first violation. Returns the violations. */
  run(): string[] {
    const { cluster, owners, crew } = this;
    const { random } = cluster.world;
    cluster.ready();
    const { isCalm } = this.#profile;
    crew.isCalm = isCalm;
    cluster.network.lossChance = random.chance(0.3) && !isCalm ? 0.05 : 0;
    cluster.network.duplicateChance = random.chance(0.3) ? 0.1 : 0;
    cluster.lateChance = random.chance(0.3) ? 0.2 : 0;
    const capture = this.#workload === 'capture' ? new CaptureWorkload(crew) : null;
    if (capture !== null) this.#useSlots(capture.slots);
    else if (this.#workload === 'search') this.#startSearchClients();
    else this.#startClients();
    this.#checkOwners();
    if (this.#profile.isAimed) this.#aim();
    if (this.#profile.isCrossed) this.#cross();
    for (let step = 0; step < STEPS; step++) {
      this.#requestMigration();
      cluster.pass(random.below(200));
      if (random.chance(0.5) && !isCalm) this.#disturb();
      if (owners.faults.length + crew.faults.length > 0) return [...owners.faults, ...crew.faults];
    }
    this.#heal();
    const settled = cluster.world.runUntilDone(() => isSettled(cluster), 30_000);
    if (!settled) return [`not settled: ${describeState(cluster)}`];
    crew.end();
    cluster.pass(500);
    const problems = [...(capture?.finish() ?? []), ...owners.faults, ...owners.settled()];
    if (crew.redirects > 16) problems.push(`a command was redirected ${crew.redirects} times`);
    return [...problems, ...cluster.shards.flatMap((shard) => shard.divergence())];
  }

  #aim(): void {
    const { cluster, crew, moments } = this;
    const { isCalm } = this.#profile;
    const { random } = cluster.world;
    if (!isCalm && random.chance(0.4)) {
      if (random.chance(0.7)) notifyDeposedPrimary(cluster, moments);
      else answerLate(cluster, moments, this.#counted);
    } else {
      crew.isCalm = true;
      decideSlowly(cluster, moments, this.#delicate);
      crew.isCalm = isCalm;
    }
  }

  #cross(): void {
    const { cluster, moments } = this;
    const { random } = cluster.world;
    cluster.pass(50);
    const slot = one(random, this.#listed);
    if (random.chance(0.3)) shrinkAndGrow(cluster, slot);
    else if (cluster.shards.length > 2 || this.#profile.isCalm) giveTwice(cluster, moments, slot);
    else offerAgain(cluster, moments, slot);
  }

  #startClients(): void {
    const { crew } = this;
    const { flushes, wallErrorMs, isLarge, isAimed } = this.#profile;
    const join = (count: number, name: string, begin: (key: string) => void): number[] => {
      const names = Array.from({ length: count }, (_, i) => `${name}${i}`);
      const slots = names.map((key) => slotOfKey(utf8(key), 0, key.length));
      this.#slots.push(...slots);
      for (const key of names) begin(key);
      return slots;
    };
    this.#counted = join(6, 'counter', (key) => counter(crew, key, 10));
    this.#listed = join(3, 'book', (key) => transactionClient(crew, key));
    const timed = join(3, 'time', (key) => expiryClient(crew, key, 2 * wallErrorMs + 150));
    this.#delicate = timed;
    if (isLarge) join(2, 'counter', (key) => largeValueClient(crew, key));
    if (flushes) {
      flusher(crew, isAimed ? this.moments : null);
      return;
    }
    this.#delicate = [...timed, ...join(2, 'rivals', (key) => watchClients(crew, key))];
    join(2, 'jobs', (key) => queueClients(crew, key));
  }

  #startSearchClients(): void {
    this.#useSlots(searchClients(this.crew).map((key) => slotOfKey(utf8(key), 0, key.length)));
  }

  #useSlots(slots: readonly number[]): void {
    this.#slots.push(...slots);
    this.#counted = this.#slots;
    this.#listed = this.#slots;
    this.#delicate = this.#slots;
  }

  #checkOwners(): void {
    this.owners.check();
    this.cluster.world.after(CHECK_INTERVAL_MS, () => this.#checkOwners());
  }

  /** Requests the migration of a random range, or of the last range back to its source. */
  #requestMigration(): void {
    const { shards, world } = this.cluster;
    let slots = this.#range();
    const [first, last] = slots;
    const middle = (first + last) >> 1;
    let from =
      shards.find(({ primary }) => primary?.member?.ownership.owns(middle)) ??
      one(world.random, shards);
    let to = one(world.random, shards);
    if (this.#last !== null && world.random.chance(0.4)) {
      ({ from: to, to: from, slots } = this.#last);
    }
    if (from === to) return;
    this.#last = { from, to, slots };
    from.primary?.member?.slotMigration.migrations.setGoal([{ shard: to.name, slots: [slots] }]);
  }

  /** Returns a random slot range, usually around a client's keys. */
  #range(): [number, number] {
    const { random } = this.cluster.world;
    const hasKeys = random.chance(0.7);
    const middle = hasKeys ? one(random, this.#slots) : random.below(SLOT_COUNT);
    const reach = hasKeys ? 300 : 2000;
    return [
      Math.max(0, middle - random.below(reach)),
      Math.min(SLOT_COUNT - 1, middle + random.below(reach)),
    ];
  }

  #disturb(): void {
    const { shards, world } = this.cluster;
    const { random } = world;
    const shard = one(random, shards);
    const node = random.chance(0.7)
      ? (shard.primary ?? shard.members[0])
      : one(random, shard.members);
    const kind = one(random, KINDS_OF_FAULTS);
    if (!this.#profile.isAimed || random.chance(0.2)) {
      this.#strike(kind, shard, node);
      return;
    }
    this.moments.arm(one(random, MOMENTS), (from, to) => {
      const victim = random.chance(0.5) ? from : to;
      this.#strike(kind, victim.shard, victim.node);
    });
  }

  #strike(kind: (typeof KINDS_OF_FAULTS)[number], shard: SimShard, node: SimMember): void {
    const { shards, world, network } = this.cluster;
    const { random } = world;
    this.faults[kind] = (this.faults[kind] ?? 0) + 1;
    switch (kind) {
      case 'kill':
      case 'power':
        crash(shard, node, kind === 'power');
        break;
      case 'pause':
        shard.pause(node, random.below(800));
        break;
      case 'isolate': {
        const others = shards.flatMap(({ members }) => members.map(({ id }) => id));
        network.isolate(node.id, others);
        world.after(random.below(1000), () => network.heal());
        break;
      }
      case 'estrange': {
        // The other shards can still reach the member.
        network.isolate(
          node.id,
          shard.members.map(({ id }) => id),
        );
        world.after(random.below(1500), () => network.heal());
        break;
      }
      case 'switchover':
        shard.ask(node, (member) => {
          const { term, configIndex } = member.raft;
          void member.switchover({ term, configIndex, target: '', timeoutMs: 1000 });
        });
        break;
      default: {
        // Partition two shards from each other.
        const [one_, other] = shards;
        for (const a of one_.members) {
          for (const b of other.members) {
            network.cut(a.id, b.id);
            if (random.chance(0.5)) network.cut(b.id, a.id);
          }
        }
        world.after(random.below(1500), () => network.heal());
      }
    }
  }

  #heal(): void {
    const { network, shards } = this.cluster;
    this.cluster.lateChance = 0;
    this.moments.disarm();
    network.lossChance = 0;
    network.duplicateChance = 0;
    network.heal();
    for (const shard of shards) {
      for (const node of shard.members) {
        if (node.member === null && !node.lost) shard.start(node);
      }
    }
  }
}

/** Runs one seed and returns its violations. */
export function migrateThroughFaults(seed: number): string[] {
  return new MigrationRun(seed, null, 'moves').run();
}

/** Runs one seed for the thread pool. `print` receives the trace lines. */
export function runMigrationSeed(
  seed: number,
  print: ((line: string) => void) | null = null,
  workload: Workload = 'moves',
): RunResult {
  const run = new MigrationRun(seed, print, workload);
  let failure: string | null = null;
  try {
    failure = run.run().join('\n') || null;
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const { events, nowMs } = run.cluster.world;
  const { acknowledged } = run.crew;
  const nothing = {
    elections: 0,
    tainted: 0,
    replicaReads: 0,
    invalidations: 0,
    messages: 0,
    jobs: 0,
  };
  return {
    seed,
    failure,
    traceHash: '',
    events,
    acknowledged,
    operations: acknowledged,
    ...nothing,
    changes: 0,
    simulatedMs: nowMs,
    checkSteps: 0,
    faults: { ...run.faults, 'slots change hands': run.owners.changes },
  };
}

function crash(shard: SimShard, node: SimMember, power: boolean): void {
  if (node.member === null) return;
  shard.crash(node, power);
  shard.world.after(shard.world.random.below(500), () => {
    if (node.member === null && !node.lost) shard.start(node);
  });
}

/** Returns true if no migration is requested, running or waiting for its decision to be confirmed. */
function isSettled({ shards }: SimCluster): boolean {
  return shards.every(({ primary }) => {
    const migrations = primary?.member?.slotMigration;
    if (migrations === undefined) return false;
    const { moving, slotsToGo } = migrations.status();
    if (moving !== null || slotsToGo > 0) return false;
    return migrations.ledger.leaving.size === 0 && migrations.ledger.coming.size === 0;
  });
}

function describeState({ shards }: SimCluster): string {
  return JSON.stringify(
    shards.map(({ name, primary }) => {
      const migrations = primary?.member?.slotMigration;
      const { leaving, coming } = migrations?.ledger ?? {};
      const ways = [...(leaving?.values() ?? []), ...(coming?.values() ?? [])];
      return [name, primary?.name, migrations?.status(), ways];
    }),
  );
}
