/** Remembers the names that may be aliases of the source's search indexes, because the source cannot list them. */
import type { Spool } from '#replicator/spool/spool.ts';

export class AliasNames {
  readonly #spool: Spool;
  readonly #names: Set<string>;
  #stored: Promise<void> = Promise.resolve();
  #storedCount: number;

  private constructor(spool: Spool, names: readonly string[]) {
    this.#spool = spool;
    this.#names = new Set(names);
    this.#storedCount = this.#names.size;
  }

  static async open(spool: Spool): Promise<AliasNames> {
    return new AliasNames(spool, (await spool.readMetadata<string[]>('aliases')) ?? []);
  }

  get all(): readonly string[] {
    return [...this.#names];
  }

  add(name: string): void {
    this.#names.add(name);
  }

  /** Must precede the commit of the command that added a name. After a failure, every call rejects. */
  store(): Promise<void> {
    if (this.#storedCount < this.#names.size) {
      this.#storedCount = this.#names.size;
      this.#stored = this.#stored.then(() => this.#spool.writeMetadata('aliases', this.all));
    }
    return this.#stored;
  }
}
