/**
 * Builds the value for RESTORE and stops as soon as it exceeds the memory budget, because a small payload can expand
 * greatly.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { effectBytesOf, writeRefusal } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { NewValue } from '#storage/keyspace/new-value.ts';
import { type TypeName } from '#storage/keyspace/record.ts';
import { TooLargeError } from '#storage/rdb/damage.ts';
import type { ValueVisitor } from '#storage/rdb/value-reader.ts';

/** If the value exceeds the budget, a method sets {@link refusal} and throws a TooLargeError. */
export class LimitedValue implements ValueVisitor {
  refusal: string | null = null;
  readonly #context: CommandContext;
  readonly #value: NewValue;
  readonly #heldBytesBefore: number;
  #count = 0;
  #bytes = 0;
  #fieldsExpire = false;

  constructor(context: CommandContext) {
    this.#context = context;
    this.#value = context.keyspace.newValue;
    this.#heldBytesBefore = context.keyspace.heldBytes;
  }

  /** True if the value is a hash whose fields have all expired. */
  get hasExpired(): boolean {
    return this.#fieldsExpire && this.#value.size === 0;
  }

  begin(type: Exclude<TypeName, 'string'>, fieldsExpire: boolean): void {
    this.#fieldsExpire = fieldsExpire;
    this.#value.begin(type, fieldsExpire);
  }

  addString(value: ByteRange): void {
    this.#check(value.length);
    this.#value.addString(value);
  }

  addField(field: ByteRange, value: ByteRange): boolean {
    this.#check(field.length + value.length);
    const expiresAtMs = this.#fieldsExpire ? value.view.getFloat64(value.start, true) : 0;
    if (expiresAtMs !== 0 && expiresAtMs < this.#context.keyspace.expiryCutoffMs) return true;
    return this.#value.addField(field, value);
  }

  addMember(member: ByteRange): boolean {
    this.#check(member.length);
    return this.#value.addMember(member);
  }

  addScored(score: number, member: ByteRange): boolean {
    this.#check(member.length);
    return this.#value.addScored(score, member);
  }

  addElement(element: ByteRange): void {
    this.#check(element.length);
    this.#value.addElement(element);
  }

  addPart(part: ByteRange): boolean {
    this.#check(part.length);
    return this.#value.addPart(part);
  }

  setConsumerTimes(seenAtMs: number, activeAtMs: number | null): void {
    this.#value.setConsumerTimes(seenAtMs, activeAtMs);
  }

  #check(bytes: number): void {
    const { keyspace } = this.#context;
    this.#bytes += bytes;
    const effectBytes = effectBytesOf(this.#context, 1, ++this.#count, this.#bytes);
    const addedBytes = keyspace.heldBytes - this.#heldBytesBefore;
    this.refusal = writeRefusal(this.#context, addedBytes + bytes, effectBytes, addedBytes);
    if (this.refusal !== null) throw new TooLargeError(this.refusal);
  }
}
