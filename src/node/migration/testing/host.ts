/** Provides a fake primary of shard 0002, with slots 0 to 9 and no keys. The test applies its proposals. */
import { ByteWriter } from '#base/bytes.ts';
import { decodeMoveEntry, encodeMoveEntry, type MoveEntry } from '#node/migration/entries.ts';
import type { MoveFrame } from '#node/migration/frames.ts';
import type { Digesting, MoveHost } from '#node/migration/host.ts';
import { Ledger } from '#node/migration/ledger.ts';

export interface TestHost {
  readonly host: MoveHost;
  readonly apply: (entry: MoveEntry) => number;
  readonly proposed: readonly MoveEntry[];
  readonly sent: readonly MoveFrame[];
}

export function testHost(isSure: boolean, digesting: Digesting = { step: () => true }): TestHost {
  const none = (): void => undefined;
  const digestAhead = (): Digesting => digesting;
  const proposed: MoveEntry[] = [];
  const sent: MoveFrame[] = [];
  const owned = { ranges: [{ first: 0, last: 9, epoch: 1 }], retired: false, apply: none };
  const ledger = new Ledger(owned, null);
  const host: MoveHost = {
    shard: '0002',
    ledger,
    keys: {
      aside: { apply: none, take: none, drop: none, count: () => 0, digest: () => '', digestAhead },
      effects: new ByteWriter(),
      dropSlots: none,
      copySlots: () => ({ keys: 0, wantsQuiet: false, pass: none, step: () => true }),
      countKeysInSlot: () => 0,
      countOf: () => 0,
      digestOf: () => '',
      digestAhead,
    },
    appliedIndex: 1,
    newestBatch: 0,
    committedBatch: 0,
    shardTimeMs: 0,
    checkpointIsDue: false,
    mayBegin: true,
    hasRoom: true,
    isSure: () => isSure,
    propose: (payload) => proposed.push(decodeMoveEntry(payload)),
    proposePiece: () => 0,
    librariesFor: () => new Uint8Array(0),
    takeLibraries: none,
    send: (_shard, frame) => sent.push(frame) > 0,
    answer: none,
    ownerOf: () => '',
    owns: () => false,
    waitersMayGo: none,
    wake: none,
    moved: none,
  };
  return { host, apply: (entry) => ledger.apply(encodeMoveEntry(entry)), proposed, sent };
}
