/**
 * Mutants (planted bugs): source text changes that the simulator must catch within {@link MAX_SEEDS} seeds. A patch
 * whose text is no longer found throws an error. Rewrite that mutant for the current code.
 */
import { CAPTURE_MUTANTS } from './capture/mutants.ts';
import { CLOCK_MUTANTS } from './clock-mutants.ts';
import { FOLLOWING_MUTANTS } from './following/mutants.ts';
import { MIGRATION_MUTANTS } from './migration-mutants.ts';
import { SEARCH_MUTANTS } from './search-mutants.ts';
import { TIER_MUTANTS } from './tier-mutants.ts';
import type { Workload } from './worker.ts';

export interface Patch {
  /** The path from the repository root. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

export interface Mutant {
  readonly name: string;
  /** The runs that can catch the mutant. The default is `shard`. */
  readonly workload?: Workload;
  readonly patches: readonly Patch[];
}

/** The number of seeds within which each mutant must be caught. */
export const MAX_SEEDS = 300;

export const MUTANTS: readonly Mutant[] = [
  {
    name: 'ack before sync',
    patches: [
      {
        file: 'src/node/raft/follower.ts',
        find: "core.durability.sendWhenPersisted({\n    type: 'append-reply',",
        replace: "core.durability.send({\n    type: 'append-reply',",
      },
    ],
  },
  {
    name: 'own copy counts before sync',
    patches: [
      {
        file: 'src/node/raft/leader/leader.ts',
        find: 'leadership, core.durability.durableIndex);',
        replace: 'leadership, log.lastIndex);',
      },
    ],
  },
  {
    name: 'a deferral never expires',
    patches: [
      {
        file: 'src/node/raft/leader/deferral.ts',
        find: 'voter.deferred = false;',
        replace: 'voter.deferred &&= true;',
      },
    ],
  },
  {
    name: 'no PreVote',
    patches: [
      {
        file: 'src/node/raft/election.ts',
        find: '  if (hasMajority(core)) {\n    campaign(core, false);\n    return;\n  }\n  for',
        replace: '  if (core.isVoter) {\n    campaign(core, false);\n    return;\n  }\n  for',
      },
    ],
  },
  {
    name: 'lease longer than the election timeout',
    patches: [
      {
        file: 'src/node/raft/leader/leader.ts',
        find: 'const leaseMs = electionTimeoutMs * leaseFraction;',
        replace: 'const leaseMs = (electionTimeoutMs / leaseFraction) * 1.2;',
      },
    ],
  },
  {
    name: 'lease from ack time',
    patches: [
      {
        file: 'src/node/raft/leader/leader.ts',
        find: '  follower.acked(sentMs);\n',
        replace: '  follower.acked(core.nowMs);\n',
      },
    ],
  },
  {
    name: 'lease kept after TimeoutNow',
    patches: [
      {
        file: 'src/node/raft/leader/leadership-transfer.ts',
        find: '  leadership.lease.surrender();\n',
        replace: '',
      },
    ],
  },
  {
    name: 'vote right after a restart',
    patches: [
      {
        file: 'src/node/raft/core.ts',
        find: 'this.promisedUntilMs = nowMs + options.electionTimeoutMs;',
        replace: 'this.promisedUntilMs = nowMs;',
      },
    ],
  },
  {
    name: 'vote not synced',
    patches: [
      {
        file: 'src/node/raft/election.ts',
        find: '    core.restartElectionTimer();\n    core.durability.sendWhenPersisted(reply);',
        replace: '    core.restartElectionTimer();\n    core.durability.send(reply);',
      },
    ],
  },
  {
    name: 'serve before an own-term commit',
    patches: [
      {
        file: 'src/node/shard/role.ts',
        find: 'const isCurrent = raft.ownTermCommitted && ',
        replace: 'const isCurrent = ',
      },
    ],
  },
  {
    name: "commit an old term's entry by counting",
    patches: [
      {
        file: 'src/node/raft/leader/leader.ts',
        find: 'if (index < leadership.firstIndex || index <= log.commitIndex) return;',
        replace: 'if (index <= log.commitIndex) return;',
      },
    ],
  },
  {
    name: 'reply before commit',
    patches: [
      {
        file: 'src/node/shard/clients/reply-release.ts',
        find: 'const upTo = this.#member.batches.committedNumber;',
        replace: 'const upTo = this.#member.batches.openNumber;',
      },
    ],
  },
  {
    name: 'hazard ignored',
    patches: [
      {
        file: 'src/storage/keyspace/keyspace.ts',
        find: 'if (batch > store.awaitedBatch) store.awaitedBatch = batch;',
        replace: '',
      },
    ],
  },
  {
    name: 'hazard dropped with its key',
    patches: [
      {
        file: 'src/storage/keyspace/keyspace.ts',
        find: 'if (batch > store.awaitedBatch) store.awaitedBatch = batch;',
        replace: 'if (record !== 0 && batch > store.awaitedBatch) store.awaitedBatch = batch;',
      },
    ],
  },
  {
    name: 'reply without effect not held',
    patches: [
      {
        file: 'src/node/session/execution-unit.ts',
        find: '    return host.waitsForCommit ? this.seenBatch : WAITS_FOR_LEASE;\n',
        replace:
          '    const wrote = keyspace.effects.length > this.#effectsBefore;\n' +
          '    return host.waitsForCommit && wrote ? this.seenBatch : WAITS_FOR_LEASE;\n',
      },
    ],
  },
  {
    name: 'reuse of a memberId after disk loss',
    patches: [
      {
        file: 'test/sim/parts/operator.ts',
        find: '    let node = this.#replacements.get(lost);',
        replace:
          '    lost.retired = true;\n    this.#shard.start(this.#shard.add(lost.kind, lost.id));\n' +
          '    return;\n    let node = this.#replacements.get(lost);',
      },
    ],
  },
  {
    name: 'two members swapped in one entry',
    patches: [
      {
        file: 'src/node/raft/membership.ts',
        find: 'return { voters: [...voters, id], learners: learners.filter((learner) => learner !== id) };',
        replace:
          'return { voters: [...voters.slice(0, -1), id], ' +
          'learners: learners.filter((learner) => learner !== id) };',
      },
    ],
  },
  {
    name: 'a read answered after the lease',
    patches: [
      {
        file: 'src/node/shard/clients/reply-release.ts',
        find: "return this.#member.state === 'primary' ? this.#member.leaseHolds() : true;",
        replace: 'return true;',
      },
    ],
  },
  {
    name: 'reads in log mode trust the lease',
    patches: [
      {
        file: 'src/node/shard/clients/serving.ts',
        find: "this.#readsByLog = options.reads === 'log';",
        replace: "this.#readsByLog = options.reads === 'log' && options.durability !== 'sync';",
      },
    ],
  },
  {
    name: 'an effect applied twice after a rebuild',
    patches: [
      {
        file: 'src/node/shard/replication/entry-applier.ts',
        find: '    this.#keyspace?.clear();\n',
        replace: '',
      },
    ],
  },
  {
    name: 'uncommitted writes are not undone at a step-down',
    patches: [
      {
        file: 'src/node/shard/role.ts',
        find: '(unproposed && !keyspace.undo(batches.openNumber - 1))',
        replace: 'false',
      },
    ],
  },
  {
    name: 'truncate without own snapshot',
    patches: [
      {
        file: 'src/node/shard/member.ts',
        find: 'digest: (digest) => this.#checkpoints.digestApplied(digest),',
        replace:
          'digest: (digest) => {\n' +
          '        this.#checkpoints.digestApplied(digest);\n' +
          '        this.#ports.disk.dropBefore(digest.index + 1);\n' +
          '      },',
      },
    ],
  },
  {
    name: 'snapshot of uncommitted effects',
    patches: [
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: "if (making?.state !== 'scanned' || this.#digest.index !== making.head.index) return;",
        replace: "if (making?.state !== 'scanned') return;",
      },
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: 'if (making.writer.digest !== this.#digest.digest) {',
        replace: 'if (making.writer.digest === this.#digest.digest + this.#digest.digest) {',
      },
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: 'if (this.#options.settledIndex() >= this.#digest.index) this.#useDigest(nowMs);',
        replace: 'this.#useDigest(nowMs);',
      },
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: '    else this.#events.taken(meta);\n',
        replace: '',
      },
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: '    this.#events.compact(kept);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'snapshot of a keyspace that is ahead of the checkpoint',
    patches: [
      {
        file: 'src/node/shard/snapshots/checkpoints.ts',
        find: 'if (!caughtUpOnce || ahead) return;',
        replace: 'if (!caughtUpOnce || (ahead && !caughtUpOnce)) return;',
      },
    ],
  },
  {
    name: 'install drops the old log before the new file is durable',
    patches: [
      {
        file: 'src/node/shard/snapshots/fetch.ts',
        find: '    this.#publishing = true;\n    const sizeBytes = this.#offset;\n',
        replace:
          '    this.#publishing = true;\n    const sizeBytes = this.#offset;\n' +
          "    this.#done({ head, sizeBytes, digest }, '');\n",
      },
    ],
  },
  {
    name: 'own snapshot counts before the entry is on the own disk',
    patches: [
      {
        file: 'src/node/shard/snapshots/snapshots.ts',
        find: 'if (this.#options.settledIndex() >= this.#digest.index) this.#useDigest(nowMs);',
        replace: 'this.#useDigest(nowMs);',
      },
    ],
  },
  {
    name: 'a restored keyspace resumes too early in the log',
    patches: [
      {
        file: 'src/node/shard/replication/entry-applier.ts',
        find: '    this.appliedIndex = index;\n',
        replace: '    this.appliedIndex = index - 2;\n',
      },
    ],
  },
  {
    name: 'a heartbeat commits entries that the leader does not hold',
    patches: [
      {
        file: 'src/node/raft/follower.ts',
        find: 'if (core.log.matches(commit, commitTerm)) core.log.commitTo(commit);',
        replace: 'if (commit <= core.log.lastIndex + 0 * commitTerm) core.log.commitTo(commit);',
      },
    ],
  },
  {
    name: 'a commit message is trusted without checking the log',
    patches: [
      {
        file: 'src/node/raft/follower.ts',
        find: 'if (commit > core.log.commitIndex && core.log.matches(commit, commitTerm)) {',
        replace: 'if (commit > core.log.commitIndex + 0 * commitTerm) {',
      },
    ],
  },
  {
    name: 'a replica serves uncommitted writes',
    patches: [
      {
        file: 'src/node/shard/clients/serving.ts',
        find: 'if (batches.inFlightCount > 0 || !caughtUpOnce ||',
        replace: 'if (!caughtUpOnce ||',
      },
    ],
  },
  {
    name: 'serve before the baseline level is logged',
    patches: [
      {
        file: 'src/node/shard/replication/format-level.ts',
        find: 'if (ownership.logged && formatLevel >= BASELINE_LEVEL) return true;',
        replace: 'if (ownership.logged || formatLevel < BASELINE_LEVEL) return true;',
      },
    ],
  },
  {
    name: 'an older member is sent a format that it cannot read',
    patches: [
      {
        file: 'src/node/shard/replication/format-level.ts',
        find: '    if (!this.#formatNegotiation.all(levelOf(kind), raft, nowMs)) return false;\n',
        replace: '',
      },
      {
        file: 'src/node/shard/replication/raft-frames.ts',
        find: '    if (!this.#formatNegotiation.readsMessage(message)) return;\n',
        replace: '',
      },
    ],
  },
  {
    name: 'a woken client gets its reply before the waking write commits',
    patches: [
      {
        file: 'src/node/session/blocking/waker.ts',
        find: '    if (!this.#finish(session, entry, from, true)) return false;',
        replace:
          '    this.#host.keyspace.awaitedBatch = 0;\n' +
          '    if (!this.#finish(session, entry, from, true)) return false;',
      },
    ],
  },
  {
    name: 'clients stay blocked after a step-down',
    patches: [
      {
        file: 'src/node/shard/clients/serving.ts',
        find: '    this.blocked.unblock();\n',
        replace: '',
      },
    ],
  },
  {
    name: 'client-side caches are not invalidated at a step-down',
    patches: [
      {
        file: 'src/node/shard/clients/serving.ts',
        find: 'this.#release.invalidateCaches();',
        replace: '',
      },
      {
        file: 'src/node/shard/clients/reply-release.ts',
        find: 'if (!knows && this.#knewChanges) this.invalidateCaches();',
        replace: '',
      },
    ],
  },
  {
    name: 'half of a script is logged',
    patches: [
      {
        file: 'src/node/session/runner.ts',
        find: '    this.#entry = outer;\n',
        replace: '    this.#entry = outer;\n    this.#host.endUnit(0);\n',
      },
      {
        file: 'src/node/shard/member.ts',
        find: 'if (this.keyspace.effects.length < this.#options.limits.maxBatchBytes) return;',
        replace: 'if (this.keyspace.effects.length === 0) return;',
      },
    ],
  },
  {
    name: 'scripts read at any replica',
    patches: [
      {
        file: 'src/node/shard/clients/routing.ts',
        find: '    let refusal = this.#routeByRole(slot, write, session);\n',
        replace:
          "    if (entry.name === 'eval_ro') return null;\n" +
          '    let refusal = this.#routeByRole(slot, write, session);\n',
      },
    ],
  },
  {
    name: 'a push leaves before its commit',
    patches: [
      {
        file: 'src/node/shard/clients/reply-release.ts',
        find: 'const upTo = this.#mayRelease() ? this.#member.batches.committedNumber : LEAVES_AT_ONCE;',
        replace: 'const upTo = this.#member.batches.openNumber;',
      },
    ],
  },
  ...MIGRATION_MUTANTS,
  ...SEARCH_MUTANTS,
  ...TIER_MUTANTS,
  ...CLOCK_MUTANTS,
  ...FOLLOWING_MUTANTS,
  ...CAPTURE_MUTANTS,
];
