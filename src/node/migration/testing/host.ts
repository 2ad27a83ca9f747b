/** Provides a fake primary of shard 0002, with slots 0 to 9 and no keys. The test applies its proposals. */
import { ByteWriter } from '#base/bytes.ts';
import {
  decodeMigrationEntry,
  encodeMigrationEntry,
  type MigrationEntry,
} from '#protocol/slots/entries.ts';
import type { MigrationFrame } from '#node/migration/frames.ts';
import type { Digesting, MigrationHost } from '#node/migration/host.ts';
import { Ledger } from '#protocol/slots/ledger.ts';

export interface TestHost {
  readonly host: MigrationHost;
  readonly apply: (entry: MigrationEntry) => number;
  readonly proposed: readonly MigrationEntry[];
  readonly sent: readonly MigrationFrame[];
}

export function testHost(isSure: boolean, digesting: Digesting = { step: () => true }): TestHost {
  const none = (): void => undefined;
  const digestAhead = (): Digesting => digesting;
  const proposed: MigrationEntry[] = [];
  const sent: MigrationFrame[] = [];
  const owned = { ranges: [{ first: 0, last: 9, epoch: 1 }], retired: false, apply: none };
  const ledger = new Ledger(owned, null);
  const host: MigrationHost = {
    shard: '0002',
    ledger,
    keys: {
      staged: {
        apply: none,
        adopt: none,
        drop: none,
        count: () => 0,
        digest: () => '',
        startDigestPass: digestAhead,
      },
      effects: new ByteWriter(),
      dropSlots: none,
      copySlots: () => ({
        keys: 0,
        needsWritePause: false,
        forward: none,
        step: () => true,
      }),
      countKeysInSlot: () => 0,
      countOf: () => 0,
      digestOf: () => '',
      startDigestPass: digestAhead,
    },
    appliedIndex: 1,
    commandCount: 0,
    newestBatch: 0,
    committedBatch: 0,
    shardTimeMs: 0,
    maxEntryBytes: 1 << 20,
    checkpointIsDue: false,
    formatLevel: 8,
    holdsSlots: false,
    isFollowing: false,
    hasCapacity: true,
    exceeds: () => false,
    isSizeEstimated: false,
    fitsIndexGrowth: () => true,
    reserveResident: () => false,
    releaseResident: () => {},
    indexState: 'none',
    // oxlint-disable-next-line require-yield -- There are no indexes to measure.
    *measureIndexes() {
      return { bytes: 0, isComplete: true };
    },
    canEvict: false,
    isConfirmedLeader: () => isSure,
    propose: (payload) => proposed.push(decodeMigrationEntry(payload)),
    proposePiece: () => 0,
    codeFor: () => ({ libraries: new Uint8Array(0), scripts: new Uint8Array(0) }),
    committedCatalog: () => new Uint8Array(0),
    captureSignature: '',
    takeCatalog: none,
    takeScripts: none,
    takeLibraries: none,
    send: (_shard, frame) => sent.push(frame) > 0,
    answer: none,
    ownerOf: () => '',
    owns: () => false,
    retryWaiters: none,
    wake: none,
    moved: none,
  };
  return { host, apply: (entry) => ledger.apply(encodeMigrationEntry(entry)), proposed, sent };
}
