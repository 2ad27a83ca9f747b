/**
 * Scripted fault sequences. Each is a short schedule that targets one rule and that random single faults would rarely
 * produce. The simulator draws them from the same weighted table as single faults.
 */
import {
  aroundTimeout,
  crash,
  cutLast,
  type Fault,
  healLater,
  isolate,
  later,
  leaderOf,
  lose,
  mayCut,
  others,
  pick,
  running,
  type Scene,
  split,
  toLeader,
} from './faults.ts';
import { type Moment, MOMENTS } from './moments.ts';
import type { SimMember } from './parts/member.ts';

/** The faults that a trigger (moments.ts) can apply to the sender or recipient of a message. */
const ACTIONS: readonly ((scene: Scene, from: SimMember, to: SimMember | null) => void)[] = [
  (scene, from) => crash(scene, from, scene.world.between(2, 300), scene.world.random.chance(0.5)),
  (scene, from) => crash(scene, from, 1, true),
  (scene, _from, to) => {
    if (to !== null) crash(scene, to, scene.world.between(1, 50), true);
  },
  (scene, from) => {
    isolate(scene, from);
    healLater(scene, scene.world.between(1, 5) * scene.electionMs);
  },
  (scene, from) => {
    for (const other of others(scene, from)) scene.shard.network.cut(other.id, from.id);
    healLater(scene, scene.world.between(1, 3) * scene.electionMs);
  },
  (scene, from, to) => {
    split(scene, new Set(to === null ? [from] : [from, to]));
    healLater(scene, scene.world.between(1, 5) * scene.electionMs);
  },
  (scene, from) => scene.shard.pause(from, aroundTimeout(scene)),
  (scene, _from, to) => {
    if (to !== null) scene.shard.pause(to, aroundTimeout(scene));
  },
];

function arm(scene: Scene, moment: Moment): void {
  const action = ACTIONS[scene.world.random.below(ACTIONS.length)];
  scene.moments.arm(moment, (from, to) => {
    if (!scene.active) return;
    scene.countFault(`at ${moment}`);
    action(scene, from, to);
  });
}

/** Returns the running voters other than the leader. */
function followers(scene: Scene, leader: SimMember): SimMember[] {
  const voters: readonly string[] = leader.member?.raft.membership.voters ?? [];
  return running(scene).filter((node) => node !== leader && voters.includes(node.id));
}

/** Builds a fault that targets the leader and one follower. It returns false if there is nothing to do. */
function toFollower(
  strike: (scene: Scene, leader: SimMember, follower: SimMember) => void,
): Fault['run'] {
  return toLeader((scene, leader) => {
    const follower = pick(scene, followers(scene, leader));
    if (follower === null) return false;
    strike(scene, leader, follower);
    return true;
  });
}

/** How long clients pause before a {@link toLonely} fault, so that all members have the same log. */
const REST_MS = 220;

/**
 * Builds a fault that first cuts the link between the leader and one follower. Clients pause for `elections` more
 * election timeouts.
 */
function toLonely(
  elections: number,
  strike: (scene: Scene, leader: SimMember, lonely: SimMember) => void,
): Fault['run'] {
  return toFollower((scene, leader, lonely) => {
    scene.lull(REST_MS + elections * scene.electionMs);
    later(scene, REST_MS, () => {
      scene.shard.network.cut(leader.id, lonely.id);
      scene.shard.network.cut(lonely.id, leader.id);
      strike(scene, leader, lonely);
    });
  });
}

export const SCENARIOS: readonly Fault[] = [
  {
    name: 'nasty moment',
    weight: 10,
    run: (scene) => {
      arm(scene, MOMENTS[scene.world.random.below(MOMENTS.length)]);
      return true;
    },
  },
  {
    // A member that has just restarted must assume that it promised the leader not to vote.
    name: 'forgotten promises',
    weight: 3,
    calm: 7,
    // Nothing is written meanwhile, so that the partitioned follower can win an election.
    run: toLonely(3, (scene, leader, lonely) => {
      const { electionMs } = scene;
      const { network } = scene.shard;
      // Delay its vote requests. They arrive after the others have restarted, while the leader still relies on their
      // promises.
      for (const node of followers(scene, leader)) {
        network.slow(lonely.id, node.id, [0.05 * electionMs, 0.15 * electionMs]);
      }
      scene.moments.arm('pre-vote', (from) => {
        if (!scene.active || from !== lonely) return;
        isolate(scene, leader);
        for (const node of followers(scene, leader)) {
          if (node !== lonely) crash(scene, node, scene.world.between(0.5, 4), true);
        }
        healLater(scene, 2 * electionMs);
      });
    }),
  },
  {
    // Command threads stall while their heartbeat threads keep renewing promises.
    name: 'heartbeats of stalled threads',
    weight: 3,
    calm: 7,
    run: toLonely(4, (scene, leader, lonely) => {
      const { electionMs, shard } = scene;
      shard.stall(leader, 2.5 * electionMs);
      const held = followers(scene, leader).filter((node) => node !== lonely);
      // Wait until all messages in flight have arrived.
      later(scene, 25, () => {
        for (const node of held) shard.stall(node, 2.5 * electionMs);
      });
      // The command threads' own promises have expired when a member starts a pre-vote.
      scene.moments.arm('pre-vote', () => {
        later(scene, scene.world.between(2, 10), () => {
          for (const node of held) shard.endStall(node);
        });
      });
      // A member that grants the pre-vote stalls again until the vote request arrives. The leader receives nothing from
      // it.
      scene.moments.arm('pre-vote-granted', (from) => {
        if (!scene.active) return;
        shard.stall(from, scene.world.between(0.1, 0.4) * electionMs);
        for (const node of held) shard.network.cut(node.id, leader.id);
        later(scene, scene.world.between(0.2, 0.6) * electionMs, () => shard.endStall(leader));
      });
      healLater(scene, 4 * electionMs);
    }),
  },
  {
    // A lease starts when a round is sent, not when its replies arrive.
    name: 'slow answers before a cut',
    weight: 3,
    calm: 4,
    run: toLeader((scene, leader) => {
      const lagMs = scene.world.between(0.3, 0.75) * scene.electionMs;
      for (const other of others(scene, leader)) {
        scene.shard.network.slow(other.id, leader.id, [lagMs * 0.9, lagMs]);
      }
      later(scene, scene.world.between(1, 2) * scene.electionMs, () => {
        for (const other of others(scene, leader)) scene.shard.network.cut(leader.id, other.id);
        healLater(scene, 3 * scene.electionMs);
      });
    }),
  },
  {
    // The leader does not learn that it was replaced.
    name: 'deaf leader hands over',
    weight: 3,
    calm: 2,
    run: toLeader((scene, leader) => {
      scene.moments.arm('timeout-now', (from) => {
        if (!scene.active) return;
        for (const other of others(scene, from)) scene.shard.network.cut(other.id, from.id);
        healLater(scene, 2 * scene.electionMs);
      });
      scene.shard.ask(leader, (member) => {
        const { term, configIndex } = member.raft;
        void member.switchover({ term, configIndex, target: '', timeoutMs: 1000 });
      });
    }),
  },
  {
    // Partition the leader and the new member from the other members.
    name: 'split at a change of members',
    weight: 3,
    calm: 3,
    run: (scene) => {
      scene.operator.onChange = (leader, { id }) => {
        if (!scene.active || !scene.world.random.chance(0.5)) return;
        const newcomer = scene.shard.members.find((node) => node.id === id);
        const side = new Set(newcomer === undefined ? [leader] : [leader, newcomer]);
        scene.world.after(0, () => split(scene, side));
        healLater(scene, 3 * scene.electionMs);
        scene.operator.onChange = () => {};
      };
      return scene.operator.grow('data');
    },
  },
  {
    // Two of three members have an entry. One loses its disk and the other loses power.
    name: 'disk lost of a small majority',
    weight: 3,
    calm: 3,
    run: toFollower((scene, leader, lagging) => {
      for (const other of others(scene, lagging)) scene.shard.network.cut(other.id, lagging.id);
      later(scene, scene.world.between(10, 0.8 * scene.electionMs), () => {
        const holder = pick(
          scene,
          followers(scene, leader).filter((node) => node !== lagging),
        );
        if (holder === null || !lose(scene, holder)) return;
        crash(scene, leader, scene.world.between(1, 4) * scene.electionMs, true);
        scene.shard.network.heal();
      });
    }),
  },
  {
    // The new leader overwrites an old leader's entries. Disk damage then undoes that, so the old entries reappear.
    name: 'a replaced tail comes back',
    weight: 3,
    calm: 7,
    run: toLeader((scene, leader) => {
      const { world, electionMs } = scene;
      isolate(scene, leader);
      later(scene, scene.world.between(2, 4) * electionMs, () => {
        scene.shard.network.heal();
        const untilMs = world.nowMs + 2 * electionMs;
        const poll = (): void => {
          if (leader.disk.unmarkedDropped > 0 && mayCut(scene, leader)) cutLast(scene, leader);
          else if (world.nowMs < untilMs) later(scene, 0.5, poll);
        };
        poll();
      });
    }),
  },
  {
    // Leaders crash in turn: one holds uncommitted entries, another commits different ones, and the first returns.
    name: 'leaders that take turns',
    weight: 3,
    calm: 4,
    run: (scene) => {
      let turns = 3 + scene.world.random.below(3);
      const turn = (): void => {
        const leader = leaderOf(scene);
        if (leader !== null) crash(scene, leader, scene.electionMs * 1.5, true);
        if (--turns > 0) later(scene, scene.world.between(0.5, 2.5) * scene.electionMs, turn);
      };
      turn();
      return true;
    },
  },
];
