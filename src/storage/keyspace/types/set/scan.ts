/** Writes a large set to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import type { SetValue } from '#storage/data/hash/set.ts';
import type { Opening } from '#storage/keyspace/transfer/open-value.ts';
import { TableScan } from '#storage/keyspace/types/table-scan.ts';

export class SetScan extends TableScan {
  readonly #set: SetValue;

  constructor(opening: Opening) {
    const { set } = opening.store.reader.values;
    super(opening, set);
    this.#set = set;
  }

  protected override pass(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#set.passMember(bytes, start, end);
  }

  protected override emit(): void {
    const { member } = this.#set;
    this.visitor?.member(this, member);
    this.count(member.length);
  }
}
