/**
 * The weighted table of single faults that the simulator injects. Each fault looks for a target in the shard's current
 * state and returns whether it did anything. A temporary fault heals itself; all others are healed at the end of the
 * run.
 */
import type { Clocks } from './clocks.ts';
import type { Moments } from './moments.ts';
import type { SimMember } from './parts/member.ts';
import type { Operator } from './parts/operator.ts';
import type { SimShard } from './parts/shard.ts';
import type { World } from './parts/world.ts';

/** The parts of a run that faults can use. */
export interface Scene {
  readonly shard: SimShard;
  readonly world: World;
  readonly operator: Operator;
  readonly moments: Moments;
  readonly electionMs: number;
  readonly syncMs: readonly [number, number];
  readonly wallJumps: boolean;
  readonly clocks: Clocks;
  /** Pauses all clients for `durationMs`. */
  lull(durationMs: number): void;
  /** False after the fault phase has ended. Scheduled fault actions are then skipped. */
  active: boolean;
  /** Counts an injected fault by name. */
  countFault(name: string): void;
}

export interface Fault {
  readonly name: string;
  readonly weight: number;
  /** The number of election timeouts for which the fault usually runs without another fault. */
  readonly calm?: number;
  /** Injects the fault. Returns false if it found no target. */
  readonly run: (scene: Scene) => boolean;
}

// Choosing targets.

/** Returns the members that are running and not paused. */
export function running({ shard, world }: Scene): SimMember[] {
  return shard.members.filter(
    ({ member, pausedUntilMs }) => member !== null && pausedUntilMs <= world.nowMs,
  );
}

export function pick<T>({ world }: Scene, from: readonly T[]): T | null {
  return from.length === 0 ? null : from[world.random.below(from.length)];
}

/** Returns the running leader with the highest term. */
export function leaderOf(scene: Scene): SimMember | null {
  let newest: SimMember | null = null;
  for (const node of running(scene)) {
    const { raft } = node.member ?? {};
    if (raft?.role !== 'leader') continue;
    if (raft.term > (newest?.member?.raft.term ?? 0)) newest = node;
  }
  return newest;
}

/** Chooses a target: often the leader, otherwise any running member. */
export function victim(scene: Scene): SimMember | null {
  const leader = scene.world.random.chance(0.4) ? leaderOf(scene) : null;
  return leader ?? pick(scene, running(scene));
}

// Fault actions.

/** Crashes a member and restarts it after `downMs`, if its disk allows that. */
export function crash(scene: Scene, node: SimMember, downMs: number, power: boolean): void {
  const { shard, world } = scene;
  if (node.member === null) return;
  shard.crash(node, power);
  world.after(downMs, () => startAgain(scene.shard, node));
}

/** Starts a member if it is down and neither lost nor retired. */
export function startAgain(shard: SimShard, node: SimMember): void {
  if (node.member === null && !node.lost && !node.retired) shard.start(node);
}

/** Calls `run` after `delayMs`, unless the fault phase has ended by then. */
export function later(scene: Scene, delayMs: number, run: () => void): void {
  scene.world.after(delayMs, () => {
    if (scene.active) run();
  });
}

export function others({ shard }: Scene, node: SimMember): SimMember[] {
  return shard.members.filter((other) => other !== node && !other.retired);
}

export function isolate(scene: Scene, node: SimMember): void {
  for (const other of others(scene, node)) {
    scene.shard.network.cut(node.id, other.id);
    scene.shard.network.cut(other.id, node.id);
  }
}

/** Cuts all links between members on different sides. */
export function split(scene: Scene, side: ReadonlySet<SimMember>): void {
  const { members, network } = scene.shard;
  for (const from of members) {
    for (const to of members) if (side.has(from) !== side.has(to)) network.cut(from.id, to.id);
  }
}

/** Heals the network after `delayMs`. */
export function healLater(scene: Scene, delayMs: number): void {
  later(scene, delayMs, () => scene.shard.network.heal());
}

/** Heals the network after `low` to `high` election timeouts. */
function healBetween(scene: Scene, low: number, high: number): void {
  healLater(scene, scene.world.between(low, high) * scene.electionMs);
}

/** Builds a fault that targets a {@link victim}. It returns false if there is nothing to do. */
function toVictim(strike: (scene: Scene, node: SimMember) => boolean | void): Fault['run'] {
  return (scene) => {
    const node = victim(scene);
    return node !== null && strike(scene, node) !== false;
  };
}

/** Builds a fault that targets the leader ({@link leaderOf}). It returns false if there is nothing to do. */
export function toLeader(
  strike: (scene: Scene, leader: SimMember) => boolean | void,
): Fault['run'] {
  return (scene) => {
    const leader = leaderOf(scene);
    return leader !== null && strike(scene, leader) !== false;
  };
}

/** Builds a fault that targets one direction of a link of a {@link victim}. */
function toLink(strike: (scene: Scene, from: SimMember, to: SimMember) => void): Fault['run'] {
  return toVictim((scene, node) => {
    const other = pick(scene, others(scene, node));
    if (other === null) return false;
    const [from, to] = scene.world.random.chance(0.5) ? [node, other] : [other, node];
    strike(scene, from, to);
    return true;
  });
}

/** Returns a random duration near the election timeout. It may be shorter or longer. */
export function aroundTimeout({ world, electionMs }: Scene): number {
  return electionMs * world.between(0.3, 2.5);
}

/** Destroys a member's disk, so that the operator replaces the member. Returns false if that could cost a majority. */
export function lose(scene: Scene, node: SimMember): boolean {
  if (!scene.operator.mayLose(node)) return false;
  node.lost = true;
  scene.shard.observer.note(node, 'loses its disk');
  scene.shard.crash(node);
  return true;
}

/** Faults of processes and machines. */
const PROCESS_FAULTS: readonly Fault[] = [
  {
    name: 'crash',
    weight: 8,
    run: toVictim((scene, node) => {
      crash(scene, node, scene.world.between(2, 400), scene.world.random.chance(0.5));
    }),
  },
  {
    name: 'crash of several',
    weight: 2,
    run: (scene) => {
      const downMs = scene.world.between(2, 200);
      for (const node of running(scene)) {
        if (scene.world.random.chance(0.7)) crash(scene, node, downMs, true);
      }
      return true;
    },
  },
  {
    name: 'pause',
    weight: 6,
    run: toVictim((scene, node) => {
      scene.shard.pause(node, aroundTimeout(scene));
    }),
  },
  {
    name: 'command thread stall',
    weight: 3,
    run: toVictim((scene, node) => {
      scene.shard.stall(node, scene.world.between(10, scene.electionMs * 4));
    }),
  },
  {
    name: 'suspended machine',
    weight: 4,
    run: toVictim((scene, node) => {
      if (node.clockInDoubt) return false;
      // Lease-based reads guarantee nothing if the wall clock stops too.
      const wallStops = scene.shard.options.reads === 'log' && scene.world.random.chance(0.7);
      const pauseMs = scene.world.between(0.02, 3) * scene.electionMs;
      scene.shard.suspend(node, pauseMs, wallStops);
      if (!wallStops) return true;
      // Otherwise the messages that queued up would reveal the suspension when the member resumes.
      isolate(scene, node);
      healLater(scene, pauseMs + scene.world.between(0, 0.5) * scene.electionMs);
      return true;
    }),
  },
  {
    name: 'wall clock jump',
    weight: 10,
    run: (scene) => {
      const node = scene.world.random.chance(0.5) ? leaderOf(scene) : pick(scene, running(scene));
      if (!scene.wallJumps || node === null) return false;
      scene.clocks.moveOne(node);
      return true;
    },
  },
  {
    name: 'jump of all wall clocks',
    weight: 3,
    run: (scene) => {
      if (scene.wallJumps) scene.clocks.moveAll();
      return scene.wallJumps;
    },
  },
  {
    name: 'lull',
    weight: 3,
    run: (scene) => {
      scene.lull(scene.world.between(20, 100));
      return true;
    },
  },
];

/** Faults of links. */
const NETWORK_FAULTS: readonly Fault[] = [
  {
    name: 'isolation',
    weight: 6,
    run: toVictim((scene, node) => {
      isolate(scene, node);
      healBetween(scene, 0.2, 5);
    }),
  },
  {
    name: 'one-way cut',
    weight: 4,
    run: toLink((scene, from, to) => {
      scene.shard.network.cut(from.id, to.id);
      healBetween(scene, 0.5, 6);
    }),
  },
  {
    name: 'member cannot receive',
    weight: 2,
    run: toVictim((scene, node) => {
      for (const other of others(scene, node)) scene.shard.network.cut(other.id, node.id);
      healBetween(scene, 0.5, 4);
    }),
  },
  {
    name: 'member cannot send',
    weight: 2,
    run: toVictim((scene, node) => {
      for (const other of others(scene, node)) scene.shard.network.cut(node.id, other.id);
      healBetween(scene, 0.5, 4);
    }),
  },
  {
    name: 'split',
    weight: 3,
    run: (scene) => {
      const side = scene.shard.members.filter(() => scene.world.random.chance(0.5));
      split(scene, new Set(side));
      healBetween(scene, 0.5, 5);
      return true;
    },
  },
  {
    name: 'slow link',
    weight: 4,
    run: toLink((scene, from, to) => {
      const upToMs = scene.world.between(5, scene.electionMs);
      scene.shard.network.slow(from.id, to.id, [upToMs / 2, upToMs]);
      healBetween(scene, 2, 6);
    }),
  },
  {
    name: 'healed network',
    weight: 4,
    run: (scene) => {
      scene.shard.network.heal();
      return true;
    },
  },
];

/** Faults of disks. */
const DISK_FAULTS: readonly Fault[] = [
  {
    name: 'slow disk',
    weight: 3,
    run: toVictim((scene, node) => {
      node.disk.syncMs = [5, scene.world.between(10, scene.electionMs)];
      later(scene, scene.world.between(100, 1000), () => {
        node.disk.syncMs = scene.syncMs;
      });
    }),
  },
  {
    name: 'failed sync',
    weight: 3,
    run: toVictim((scene, node) => {
      node.disk.failing = true;
      const { world } = scene;
      // The process restarts with the page cache intact. Or the power fails first, and data that was only in the cache
      // is lost.
      later(scene, world.between(20, 300), () => {
        if (node.member !== null) node.disk.failing = false;
        else if (world.random.chance(0.3)) node.disk.crash(true);
        startAgain(scene.shard, node);
      });
    }),
  },
  {
    name: 'disk that does not return',
    weight: 2,
    run: toVictim((scene, node) => {
      node.disk.stuck = true;
      later(scene, scene.world.between(100, 2000), () => {
        if (scene.world.random.chance(0.5)) node.disk.stuck = false;
        else crash(scene, node, 50, true);
      });
    }),
  },
  {
    name: 'full disk',
    weight: 2,
    run: toVictim((scene, node) => {
      // Free space is below the reserve, or zero.
      node.disk.freeBytes = scene.world.random.chance(0.5) ? 1000 : 0;
      later(scene, scene.world.between(50, 800), () => {
        node.disk.freeBytes = node.disk.totalBytes;
      });
    }),
  },
  {
    name: 'bit flip in a durable record',
    weight: 2,
    run: (scene) => {
      const node = victim(scene);
      if (node === null || !scene.operator.mayLose(node)) return false;
      const { base, lastIndex, unmarkedFrom } = node.disk;
      // Damage to an unmarked batch is the next fault in this table.
      const marked = (unmarkedFrom === 0 ? lastIndex : unmarkedFrom - 1) - base.index;
      if (marked <= 0) return false;
      // The next start detects the damage, so this disk no longer counts toward a majority.
      node.damaged = true;
      node.disk.damage(base.index + 1 + scene.world.random.below(marked));
      crash(scene, node, scene.world.between(2, 100), scene.world.random.chance(0.5));
      return true;
    },
  },
  {
    name: 'bit flip in the last record',
    weight: 2,
    run: (scene) => {
      const node = pick(
        scene,
        running(scene).filter((candidate) => mayCut(scene, candidate)),
      );
      if (node === null) return false;
      cutLast(scene, node);
      return true;
    },
  },
  {
    name: 'bit flip in a snapshot file',
    weight: 3,
    run: (scene) => {
      const node = victim(scene);
      const file = node === null ? null : pick(scene, node.disk.snapshots.files);
      if (node === null || file === null) return false;
      const { snapshots, base } = node.disk;
      const others = snapshots.intact.files.filter(
        ({ index }) => index !== file.index && index >= base.index,
      );
      if (base.index > 0 && others.length === 0) {
        if (!scene.operator.mayLose(node)) return false;
        node.damaged = true;
      }
      snapshots.damage(file.index);
      if (scene.world.random.chance(0.5)) crash(scene, node, scene.world.between(2, 100), true);
      return true;
    },
  },
  {
    name: 'lost disk',
    weight: 2,
    run: (scene) => {
      const node = victim(scene);
      return node !== null && lose(scene, node);
    },
  },
];

/** Damages the last batch and restarts the member, which then truncates that batch. */
export function cutLast(scene: Scene, node: SimMember): void {
  node.damaged = true;
  node.disk.damage(node.disk.lastIndex);
  crash(scene, node, scene.world.between(2, 100), true);
}

/**
 * Returns true if the member's last batch may be damaged. A batch that is damaged before it is marked is truncated like
 * a torn write (FORMAT.md, the limit of §6). That is safe only if a majority without this member has the batch.
 */
export function mayCut({ shard, operator }: Scene, node: SimMember): boolean {
  const from = node.disk.unmarkedFrom;
  const { lastIndex } = node.disk;
  if (from === 0 || from > lastIndex || !operator.mayLose(node)) return false;
  const term = node.disk.termAt(lastIndex);
  return shard.memberships().every(({ voters }) => {
    const holders = shard.members.filter(
      ({ id, disk, lost }) =>
        id !== node.id && !lost && voters.includes(id) && disk.termAt(lastIndex) === term,
    );
    return holders.length * 2 > voters.length;
  });
}

/** Operator actions at inconvenient times. */
const OPERATOR_FAULTS: readonly Fault[] = [
  {
    name: 'switchover',
    weight: 5,
    run: (scene) => {
      const leader = leaderOf(scene);
      const target = pick(scene, scene.operator.members);
      if (leader === null || target === null) return false;
      const named = scene.world.random.chance(0.5) ? target.id : '';
      scene.shard.ask(leader, (member) => {
        const { term, configIndex } = member.raft;
        void member.switchover({ term, configIndex, target: named, timeoutMs: 1000 });
      });
      return true;
    },
  },
  {
    name: 'one more member',
    weight: 2,
    run: (scene) => scene.operator.grow(scene.world.random.chance(0.7) ? 'data' : 'log'),
  },
  {
    name: 'one member fewer',
    weight: 2,
    run: (scene) => {
      const node = pick(scene, scene.operator.members);
      return node !== null && scene.operator.shrink(node);
    },
  },
];

export const SINGLE_FAULTS: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...NETWORK_FAULTS,
  ...DISK_FAULTS,
  ...OPERATOR_FAULTS,
];
