/**
 * A case-insensitive, open-addressing hash table that finds a command by the name bytes that a client sent. One table
 * holds either the top-level commands or the subcommands of one container.
 */
import { fromLatin1 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';

interface Slot<T> {
  /** Stored as bytes, because V8 checks a string's internal representation on every character read. */
  readonly name: Uint8Array;
  readonly named: T;
}

export class CommandNames<T extends { readonly name: string }> {
  readonly #slots: (Slot<T> | undefined)[];
  readonly #mask: number;

  constructor(named: readonly T[]) {
    let size = 8;
    while (size < named.length * 4) size *= 2;
    this.#slots = Array.from({ length: size }, () => undefined);
    this.#mask = size - 1;
    for (const one of named) this.#add(one);
  }

  /** Finds the entry whose name equals bytes[start, end), ignoring case. */
  find(bytes: Uint8Array, start: number, end: number): T | undefined {
    const length = end - start;
    if (length === 0) return undefined;
    const slots = this.#slots;
    const mask = this.#mask;
    let slot = hashOf(length, bytes[start], bytes[start + (length >> 1)], bytes[end - 1]) & mask;
    for (; ; slot = (slot + 1) & mask) {
      const one = slots[slot];
      if (one === undefined) return undefined;
      const { name } = one;
      if (name.length === length && sameName(name, bytes, start)) return one.named;
    }
  }

  #add(one: T): void {
    const { name } = one;
    const { length } = name;
    const middle = name.charCodeAt(length >> 1);
    let slot = hashOf(length, name.charCodeAt(0), middle, name.charCodeAt(length - 1)) & this.#mask;
    for (; this.#slots[slot] !== undefined; slot = (slot + 1) & this.#mask) {
      invariant(this.#slots[slot]?.named.name !== name, `command ${name} is declared once`);
    }
    this.#slots[slot] = { name: fromLatin1(name), named: one };
  }
}

/** Hashes the length and three bytes, ignoring case. This distinguishes most names. */
function hashOf(length: number, first: number, middle: number, last: number): number {
  const mixed = (first | 0x20) * 31 + (middle | 0x20) * 173 + (last | 0x20) * 1021 + length * 7;
  return mixed ^ (mixed >>> 7);
}

function sameName(name: Uint8Array, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < name.length; i++) {
    let byte = bytes[start + i];
    if (byte >= 0x41 && byte <= 0x5a) byte += 0x20;
    if (byte !== name[i]) return false;
  }
  return true;
}
