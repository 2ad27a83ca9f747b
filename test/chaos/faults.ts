/**
 * Injects planned faults into a system. Faults overlap freely, except that a host's process and its disk each have one
 * fault at a time: a later fault waits for the earlier one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '#base/prng.ts';
import { cut } from './machine/firewall.ts';
import { pick, type PlannedFault } from './plan.ts';
import type { Timeline } from './report/timeline.ts';
import type { Administration, Host, System } from './systems/system.ts';

const MIB = 1024 * 1024;
const FREE_BYTES_OF_A_FULL_DISK = [0, MIB, 16 * MIB, 100 * MIB];
const SHORT_STALL_MS = 400;
const ONE_CLOCK_JUMP_MS = 86_400_000;
/** Keys that get an expiry time while all clocks are ahead live this much longer, and the final checks wait for them. */
const ALL_CLOCKS_JUMP_MS = 30_000;
/** Members compare their clocks within this time, so that two wrong clocks never overlap. */
const CLOCK_PAUSE_MS = 1500;

interface Action {
  readonly description: string;
  /** The processes and disks that the action needs for itself. */
  readonly locks: readonly string[];
  readonly run: () => Promise<unknown>;
}

interface Target {
  readonly random: Prng;
  readonly lastsMs: number;
  /** Usually one host of `shard`, and otherwise a majority or all. */
  readonly victims: readonly Host[];
  readonly shard: readonly Host[];
  readonly all: readonly Host[];
  readonly label: (hosts: readonly Host[]) => string;
}

export class Faults {
  readonly #system: System;
  readonly #timeline: Timeline;
  /** The last action that requested each lock. */
  readonly #holders = new Map<string, Promise<unknown>>();

  constructor(system: System, timeline: Timeline) {
    this.#system = system;
    this.#timeline = timeline;
  }

  /** Resolves when all faults of the round have ended. */
  async injectAll(faults: readonly PlannedFault[]): Promise<void> {
    const injections = faults.map((fault) => sleep(fault.atMs).then(() => this.#inject(fault)));
    for (const result of await Promise.allSettled(injections)) {
      if (result.status === 'rejected') throw result.reason;
    }
  }

  async #inject(fault: PlannedFault): Promise<void> {
    const action = await this.#actionFor(fault);
    if (action === null) return;
    const earlier = action.locks.flatMap((lock) => this.#holders.get(lock) ?? []);
    const done = Promise.allSettled(earlier).then(async () => {
      const end = this.#timeline.beginFault(fault.kind, action.description);
      return await action.run().finally(end);
    });
    for (const lock of action.locks) this.#holders.set(lock, done);
    await done;
  }

  async #actionFor(fault: PlannedFault): Promise<Action | null> {
    const target = await this.#targetOf(fault);
    const mortal = { ...target, victims: target.victims.filter(({ isSurvivor }) => !isSurvivor) };
    switch (fault.kind) {
      case 'kill':
        return whileDown(mortal, [], () => Promise.resolve());
      case 'pause':
        return pause(target);
      case 'partition':
        return partition(target);
      case 'power-loss':
        return whileDown(mortal, ['disk'], (host) => host.withDisk((disk) => disk.losePower()));
      case 'full-disk':
        return fillDisks(mortal);
      case 'slow-disk':
        return slowDisks(target);
      case 'lost-volume':
        return loseVolume(mortal, this.#administration);
      case 'reshard':
        return done(await this.#administration.reshard());
      case 'rotation':
        return done(await this.#administration.rotate());
      case 'kill-companion':
        return done(this.#administration.killCompanion(fault.seed));
      case 'clock':
        return moveClocks(target, this.#administration);
      case 'upgrade':
      default:
        return done(this.#administration.upgradeOne());
    }
  }

  get #administration(): Administration {
    const { administration, title } = this.#system;
    if (administration === null) throw new Error(`${title} does not support this fault`);
    return administration;
  }

  async #targetOf({ seed, lastsMs, kind }: PlannedFault): Promise<Target> {
    const random = new Prng(seed);
    const all = this.#system.hosts();
    const { shard: name } = pick(random, all);
    const shard = all.filter((host) => host.shard === name);
    const primary = await this.#system.primaryOf(name);
    const startsAtPrimary = random.chance(0.6);
    const first = shard.findIndex((host) => host.name === primary);
    const start = (startsAtPrimary ? 0 : 1 + random.below(2)) + Math.max(0, first);
    // A single copy may lose its unsynced writes unnoticed, because the other copies replace them.
    const count = pick(random, kind === 'power-loss' ? [1, 2, 3, 3] : [1, 1, 1, 1, 1, 1, 2, 3]);
    const victims = [...shard, ...shard].slice(start % shard.length).slice(0, count);
    const label = (hosts: readonly Host[]): string =>
      hosts.map((host) => (host.name === primary ? `${primary} (primary)` : host.name)).join(', ');
    return { random, lastsMs, victims: [...new Set(victims)], shard, all, label };
  }
}

/** An operation that has already been requested; null if there was nothing to do. */
function done(description: string): Action | null {
  return description === '' ? null : { description, locks: [], run: () => Promise.resolve() };
}

function onVictims(
  { victims, label }: Target,
  parts: readonly string[],
  act: (host: Host) => Promise<void>,
): Action | null {
  if (victims.length === 0) return null;
  return {
    description: label(victims),
    locks: victims.flatMap(({ name }) => parts.map((part) => `${name} ${part}`)),
    run: () => Promise.all(victims.map(act)),
  };
}

function whileDown(
  target: Target,
  parts: readonly string[],
  act: (host: Host) => Promise<void>,
): Action | null {
  return onVictims(target, ['process', ...parts], async (host) => {
    const start = await host.halt();
    await Promise.all([act(host), sleep(target.lastsMs / 2)]);
    start();
  });
}

function pause(target: Target): Action | null {
  return onVictims(target, ['process'], async (host) => {
    host.signal('SIGSTOP');
    await sleep(target.lastsMs);
    host.signal('SIGCONT');
  });
}

/** Moves one wall clock or those of all hosts, forward or back. */
function moveClocks(
  { random, lastsMs, victims, all, label }: Target,
  administration: Administration,
): Action {
  const isAll = random.chance(0.4);
  const hosts = isAll ? all : victims.slice(0, 1);
  const offsetMs = (isAll ? ALL_CLOCKS_JUMP_MS : ONE_CLOCK_JUMP_MS) * pick(random, [1, 1, -1]);
  return {
    description: `${isAll ? 'all hosts' : label(hosts)}: ${offsetMs / 1000} s`,
    locks: ['clocks'],
    async run() {
      for (const host of hosts) administration.setClock(host, offsetMs);
      await sleep(lastsMs);
      for (const host of hosts) administration.setClock(host, 0);
      await sleep(CLOCK_PAUSE_MS);
    },
  };
}

function loseVolume(target: Target, administration: Administration): Action | null {
  const victims = target.victims.filter((host) => administration.mayLoseVolume(host));
  return whileDown({ ...target, victims }, ['disk'], (host) =>
    host.withDisk(async (disk) => {
      await disk.destroy();
      await disk.create();
    }),
  );
}

function fillDisks(target: Target): Action | null {
  const leaveBytes = pick(target.random, FREE_BYTES_OF_A_FULL_DISK);
  const action = onVictims(target, ['disk'], (host) =>
    host.withDisk(async (disk) => {
      await disk.fill(leaveBytes);
      await sleep(target.lastsMs);
      await disk.free();
    }),
  );
  return (
    action && { ...action, description: `${action.description}: ${leaveBytes / MIB} MiB free` }
  );
}

/** The disks stall once for the whole time, or many times briefly. */
function slowDisks(target: Target): Action | null {
  const { random, lastsMs } = target;
  const isHung = random.chance(0.3);
  return onVictims(target, ['disk'], (host) =>
    host.withDisk(async (disk) => {
      for (const endMs = performance.now() + lastsMs; performance.now() < endMs;) {
        await disk.stall(isHung ? lastsMs : random.below(SHORT_STALL_MS));
      }
    }),
  );
}

function partition({ random, lastsMs, victims: [victim], shard, all, label }: Target): Action {
  const except = (hosts: readonly Host[]): Host[] => hosts.filter((host) => host !== victim);
  const outside = all.filter((host) => !shard.includes(host));
  const [near, far] = pick<readonly (readonly Host[])[]>(random, [
    [[victim], except(all)],
    [[victim], except(shard)],
    [[victim], except(shard).slice(-1)],
    outside.length > 0 ? [shard, outside] : [[victim], except(shard).slice(0, 1)],
  ]);
  const direction = pick(random, ['to', 'from', 'to and from', 'to and from']);
  const pairs = near.flatMap((one) =>
    far.flatMap((other) => [
      ...(direction === 'from' ? [] : [[one, other]]),
      ...(direction === 'to' ? [] : [[other, one]]),
    ]),
  );
  const others = far.length > 2 ? 'all other hosts' : label(far);
  return {
    description: `${label(near)}: no packets ${direction} ${others}`,
    locks: [],
    async run() {
      const heal = await cut(pairs);
      await sleep(lastsMs);
      await heal();
    },
  };
}
