/**
 * Mutants (planted bugs) for slot migration. Each breaks one rule of the protocol, and `migration/run.ts` must catch
 * it.
 */
import type { Mutant } from './mutants.ts';

const SLOT_EXPORT = 'src/node/migration/slot-export.ts';
const LEDGER = 'src/protocol/slots/ledger.ts';
const MIGRATIONS = 'src/node/migration/migrations.ts';
const SLOT_IMPORTS = 'src/node/migration/slot-imports.ts';

function mutant(name: string, file: string, find: string, replace: string): Mutant {
  return { name: `migration: ${name}`, workload: 'moves', patches: [{ file, find, replace }] };
}

export const MIGRATION_MUTANTS: readonly Mutant[] = [
  mutant(
    'released before the target is prepared',
    SLOT_EXPORT,
    '    this.#isPrepared = true;\n',
    "    this.#isPrepared = true;\n    this.phase = 'deciding';\n    this.#index = 0;\n",
  ),
  mutant(
    'a new primary does not abort',
    MIGRATIONS,
    "encodeMigrationEntry({ op: 'abort', number }));\n    if",
    "encodeMigrationEntry({ op: 'release', number }));\n    if",
  ),
  mutant(
    'writes are not held back',
    MIGRATIONS,
    'slotExport?.holds === true && (isWrite || slotExport.holdsAll)',
    'slotExport?.holds === true && slot === -2',
  ),
  mutant(
    'reads continue during the ownership decision',
    MIGRATIONS,
    '(isWrite || slotExport.holdsAll)',
    'isWrite',
  ),
  mutant(
    'effects are not forwarded',
    SLOT_EXPORT,
    'if (effects.length > this.#passed) {',
    'if (effects.length > this.#passed && this.#out.length < 0) {',
  ),
  mutant(
    'a checkpoint while keys are staged',
    MIGRATIONS,
    'return this.#host.ledger.coming.size > 0 || this.#slotImports.hasPendingProposal;',
    'return false;',
  ),
  mutant(
    'a snapshot omits the slot ownership',
    'src/node/shard/snapshots/checkpoints.ts',
    'ownership: ownership.logged ? encodeOwnership(ownership.ranges) : NO_PAYLOAD,',
    'ownership: NO_PAYLOAD,',
  ),
  mutant(
    'a snapshot omits the running migrations',
    'src/node/shard/snapshots/checkpoints.ts',
    'migrations: slotMigration.ledger.encode(),',
    'migrations: NO_PAYLOAD,',
  ),
  mutant(
    'FLUSHALL between prepared and the decision',
    MIGRATIONS,
    'if (slot < 0) return isWrite && this.#isAboutToOwn;',
    'if (slot < 0) return false;',
  ),
  mutant('the epoch does not rise', LEDGER, 'epoch: epoch + 1 }', 'epoch }'),
  mutant('the time of the source is forgotten', LEDGER, 'return preparedMs;', 'return 0;'),
  mutant(
    'an unconfirmed leader reports that a migration has ended',
    SLOT_IMPORTS,
    'if (this.#host.isConfirmedLeader()) this',
    'this',
  ),
  mutant(
    'an outcome is forgotten before the target has confirmed it',
    MIGRATIONS,
    "    this.#host.send(to, { type: 'decision', from: this.#host.shard, number, released });\n",
    "    this.#host.send(to, { type: 'decision', from: this.#host.shard, number, released });\n" +
      "    delivery.forgetIndex = this.#host.propose(encodeMigrationEntry({ op: 'forget', number }));\n",
  ),
  mutant(
    'writes resume after a timeout without an outcome',
    SLOT_EXPORT,
    'this.#abort(`timed out waiting for shard ${to} to take over the slots`);',
    'this.holds = false;',
  ),
  mutant(
    'WATCH misses that a slot was exported and imported again',
    'src/storage/keyspace/watches.ts',
    'if (table < first || table > last) continue;\n      watched.writes++;',
    'if (table < first || table > last) continue;',
  ),
  {
    name: 'migration: two exports of one slot run at the same time',
    workload: 'moves',
    // A goal for another shard starts a second migration beside the running one, and the log accepts both.
    patches: [
      { file: LEDGER, find: ' || this.#isExporting(first, last)', replace: '' },
      {
        file: MIGRATIONS,
        find: '    this.#goal = goal;\n',
        replace: `this.#goal = goal;
          if (this.#slotExport?.holdsAll && this.#slotExport.slice.to !== goal[0].shard &&
              this.#slotExport.slice.first === this.#nextSlice()?.first) {
            this.beside = this.#slotExport;
            this.#slotExport = null;
          }`,
      },
      {
        file: MIGRATIONS,
        find: 'if (number === this.#slotExport?.number) return;',
        replace: `if (number === this.#slotExport?.number) return;
          if (number === this.beside?.number) return this.beside.run(nowMs);`,
      },
      {
        file: MIGRATIONS,
        find: '      this.#ended(frame.number);\n',
        replace: `this.#ended(frame.number);
          } else if (frame.number === this.beside?.number) { this.beside.receive(frame, nowMs);`,
      },
    ],
  },
  mutant(
    'two imports of one slot run at the same time',
    LEDGER,
    'if (other.first <= last && first <= other.last) return;',
    'if (other.from === from && other.number === number) return;',
  ),
  mutant(
    "a shard's name is used again",
    'src/control/topology/shards.ts',
    '[...records.formed, ...records.retired].map',
    'records.formed.map',
  ),
];
