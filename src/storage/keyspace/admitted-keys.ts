/**
 * Restricts the running command to its *admitted* keys: the arguments that its key specs declare as keys, and that were
 * therefore checked for ACL, slot and database before it ran. `Store.locate`, through which commands look up their
 * keys, refuses all others. A command whose key specs disagree with its implementation thus fails with an error instead
 * of reaching an unchecked key. Commands on the whole keyspace are not restricted, and neither are keys that the
 * keyspace chooses itself, as in expiry and eviction.
 *
 * A key is identified by its position in the arguments, not by its name. Only declared key arguments get the prefix of
 * the selected database (databases.ts), so the same name in another argument could address the wrong database.
 */

/** Arrays that grew beyond this many keys are not kept for the next command. */
const KEPT_KEYS = 1024;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Thrown before the key is read or changed. The command runner turns it into an error reply. */
export class KeyNotAdmittedError extends Error {
  readonly code = 'KEY_NOT_ADMITTED';
}

export class AdmittedKeys {
  /** False between commands, and for commands that work on the whole keyspace. */
  restricted = false;
  #bytes = NO_BYTES;
  /** Start and end of each key, in pairs. */
  #ranges = new Int32Array(2 * KEPT_KEYS);
  #length = 0;
  /** The pair that matched last. Commands mostly use the same key again, or the next one. */
  #last = 0;
  /** Pairs by their start; built only if a command with many keys uses them out of order. */
  #byStart: Map<number, number> | null = null;
  /** See {@link addName}. */
  #name = NO_BYTES;

  /** Starts a command whose arguments are in `bytes`. No key is admitted until {@link add} is called. */
  begin(bytes: Uint8Array): void {
    this.restricted = true;
    this.#bytes = bytes;
    this.#length = 0;
    this.#last = 0;
  }

  add(start: number, end: number): void {
    if (this.#length === this.#ranges.length) {
      const longer = new Int32Array(2 * this.#length);
      longer.set(this.#ranges);
      this.#ranges = longer;
    }
    this.#ranges[this.#length++] = start;
    this.#ranges[this.#length++] = end;
  }

  /** Admits one key that is not an argument: the whole of `name`, such as an admitted key in another database. */
  addName(name: Uint8Array): void {
    this.#name = name;
  }

  /** Ends the command and lifts the restriction. */
  end(): void {
    this.restricted = false;
    this.#bytes = NO_BYTES;
    this.#name = NO_BYTES;
    this.#byStart = null;
    if (this.#length > 2 * KEPT_KEYS) this.#ranges = new Int32Array(2 * KEPT_KEYS);
    this.#length = 0;
  }

  /** Throws {@link KeyNotAdmittedError} unless the running command may touch the key bytes[start, end). */
  check(bytes: Uint8Array, start: number, end: number): void {
    if (!this.restricted) return;
    if (bytes === this.#bytes && (this.#isAt(this.#last, start, end) || this.#find(start, end))) {
      return;
    }
    if (bytes !== this.#name || start !== 0 || end !== bytes.length)
      throw new KeyNotAdmittedError();
  }

  #isAt(pair: number, start: number, end: number): boolean {
    return pair < this.#length && this.#ranges[pair] === start && this.#ranges[pair + 1] === end;
  }

  #find(start: number, end: number): boolean {
    let pair = this.#last + 2;
    if (!this.#isAt(pair, start, end)) pair = this.#search(start, end);
    if (pair === -1) return false;
    this.#last = pair;
    return true;
  }

  #search(start: number, end: number): number {
    if (this.#length > 2 * KEPT_KEYS && !this.#isAt(0, start, end)) {
      const pair = (this.#byStart ??= this.#index()).get(start) ?? 0;
      // An empty key can share its start with the next key.
      if (this.#isAt(pair, start, end)) return pair;
    }
    for (let pair = 0; pair < this.#length; pair += 2)
      if (this.#isAt(pair, start, end)) return pair;
    return -1;
  }

  #index(): Map<number, number> {
    const byStart = new Map<number, number>();
    for (let pair = 0; pair < this.#length; pair += 2) byStart.set(this.#ranges[pair], pair);
    return byStart;
  }
}
