/**
 * Copies records from snapshot files into other snapshot files, choosing the destination by the key's slot or database.
 * The encoded bytes are copied unchanged, with one exception. The parts of a large value refer to it by its sequence
 * number within the file, so that number is rewritten for the destination.
 */
import { viewOf } from '#base/copy.ts';
import { lebBytes } from '#base/leb.ts';
import { tableOf } from '#storage/keyspace/databases.ts';
import type { FileWriter } from './file-writer.ts';
import { MAX_PAYLOAD_BYTES, OP_OPEN, OP_PART, SnapshotCorruptError } from './format.ts';
import type { OpListener, OpReader } from './op-reader.ts';

interface OpenValue {
  readonly file: FileWriter;
  readonly number: number;
}

/** Copies the ops of one source file. Pass it to that file's `SnapshotReader` as the listener. */
export class OpCopier implements OpListener {
  readonly #fileOf: (table: number) => FileWriter | null;
  /** The large values being copied, by their number in the source. */
  readonly #open = new Map<number, OpenValue>();

  /** @param fileOf returns the destination for the keys of a slot or an additional database, or null to drop them. */
  constructor(fileOf: (table: number) => FileWriter | null) {
    this.#fileOf = fileOf;
  }

  onOp(ops: OpReader): void {
    if (ops.kind === OP_PART) {
      const value = this.#open.get(ops.number);
      if (value !== undefined) copyPart(ops, value);
      if (ops.isLast) this.#open.delete(ops.number);
      return;
    }
    const { key, view, start, end } = ops;
    const file = this.#fileOf(tableOf(key.bytes, key.start, key.end));
    if (file === null) return;
    const { out, records } = file;
    count(ops, file);
    records.records++;
    copyPieces(file, ops.pieces);
    out.reserve(end - start);
    out.view(view, start, end);
    if (ops.kind === OP_OPEN) this.#open.set(ops.number, { file, number: records.reserveNumber() });
  }
}

function count({ added, change }: OpReader, { records }: FileWriter): void {
  records.elements += added;
  records.content.addSum(change);
}

function copyPieces({ records }: FileWriter, pieces: Uint8Array): void {
  if (pieces.length > 0) records.pieces(viewOf(pieces), 0, pieces.length);
}

function copyPart(ops: OpReader, { file, number }: OpenValue): void {
  const { view, start, end, afterNumber, pieces } = ops;
  const { out } = file;
  count(ops, file);
  copyPieces(file, pieces);
  const bytes = 1 + lebBytes(number) + end - afterNumber;
  // The new number may be longer than the old one. Writers leave space for that (rule S12 in ./FORMAT.md).
  if (bytes > MAX_PAYLOAD_BYTES)
    throw new SnapshotCorruptError(0, 'part of a large value is too long to be renumbered');
  out.reserve(bytes);
  out.uint8(view.getUint8(start));
  out.leb128(number);
  out.view(view, afterNumber, end);
}
