/** What moving slots needs of its member. */
import type { ByteWriter } from '#base/bytes.ts';
import type { Ledger, MovingKeys } from './ledger.ts';
import type { MoveFrame } from './frames.ts';

/** Copies slots as effects while they change (`#node/keyspace/transfer/slot-copy.ts`). */
export interface Copy {
  readonly keys: number;
  /** It gets no further while its slots are written to. */
  readonly wantsQuiet: boolean;
  pass(bytes: Uint8Array, start: number, end: number): void;
  step(maxBytes: number): boolean;
}

/** Digests slots in steps (`#node/keyspace/digest/digest-pass.ts`). */
export interface Digesting {
  step(maxBytes: number): boolean;
}

export interface PrimaryKeys extends MovingKeys {
  readonly aside: MovingKeys['aside'] & {
    count(first: number, last: number): number;
    digest(first: number, last: number): string;
    digestAhead(first: number, last: number): Digesting;
  };
  /** Effects made since the last batch was closed. */
  readonly effects: ByteWriter;
  copySlots(first: number, last: number, out: ByteWriter): Copy;
  countKeysInSlot(slot: number): number;
  countOf(first: number, last: number): number;
  digestOf(first: number, last: number): string;
  digestAhead(first: number, last: number): Digesting;
}

export interface MoveHost {
  readonly shard: string;
  readonly ledger: Ledger;
  readonly keys: PrimaryKeys;
  /** The last entry that is applied. */
  readonly appliedIndex: number;
  /** Batches, as replies wait for them. */
  readonly newestBatch: number;
  readonly committedBatch: number;
  readonly shardTimeMs: number;
  /** All that is committed anywhere is applied here, and nobody else leads. */
  isSure(): boolean;
  /** Another checkpoint is due, or on its way. */
  readonly checkpointIsDue: boolean;
  /** Every member reads what the log says of moves. */
  readonly mayBegin: boolean;
  /** There is room for more keys. */
  readonly hasRoom: boolean;
  /** Proposes what the ledger applies; its index, or 0 when nothing is taken now. */
  propose(payload: Uint8Array): number;
  proposePiece(payload: Uint8Array): number;
  /** Functions for a shard without slots, encoded; empty for others. */
  librariesFor(shard: string): Uint8Array;
  /** Takes them, if this shard has neither slots nor functions. */
  takeLibraries(libraries: Uint8Array): void;
  /** To the primary of a shard; false when none is known. */
  send(shard: string, frame: MoveFrame): boolean;
  /** To the member that has said something. */
  answer(memberId: string, frame: MoveFrame): void;
  /** The shard that owns a slot, as gossip has it; '' when none is known. */
  ownerOf(slot: number): string;
  owns(slot: number): boolean;
  /** There is more to do as soon as clients have had their turn. */
  wake(): void;
  /** Commands that wait for a move are to be looked at again. */
  waitersMayGo(): void;
  /** These slots are another shard's, which clients can be told now. */
  moved(first: number, last: number): void;
}
