/** Counts the keys of an RDB file that are imported without some of their state, for the restore's report. */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { quote } from '#base/printable.ts';
import { clientNameStart } from '#storage/keyspace/databases.ts';
import type { Omission } from './content.ts';

const DESCRIPTIONS = {
  'stream-producers': 'the deduplication state of XADD IDMP',
  'key-metadata': 'the metadata that modules attached',
} as const;

type Kind = keyof typeof DESCRIPTIONS;

/** How to remove the state from a server. Null if no command of Holdfast would return that state. */
const REMEDIES: Readonly<Record<Kind, string | null>> = {
  'stream-producers': null,
  'key-metadata': 'write these keys again without that module',
};

export class Omissions {
  readonly #found = new Map<Kind, { keys: number; readonly firstKey: string }>();

  add(kind: Kind, key: ByteRange): void {
    const found = this.#found.get(kind);
    if (found === undefined) this.#found.set(kind, { keys: 1, firstKey: quoteStoredKey(key) });
    else found.keys++;
  }

  describe(): Omission[] {
    return this.#descriptions().map(([kind, description]) => ({ kind, description }));
  }

  /** Describes only the omissions that a client could notice, each with its remedy. */
  describeVisible(): string[] {
    return this.#descriptions().flatMap(([kind, text]) =>
      REMEDIES[kind] === null ? [] : `${text}: ${REMEDIES[kind]}`,
    );
  }

  #descriptions(): [Kind, string][] {
    return Array.from(this.#found, ([kind, { keys, firstKey }]) => {
      const others = keys > 1 ? ` and ${keys - 1} more` : '';
      return [kind, `${DESCRIPTIONS[kind]} (key ${firstKey}${others})`];
    });
  }
}

export function quoteStoredKey({ bytes, start, end }: ByteRange): string {
  return quote(latin1(bytes, clientNameStart(bytes, start, end), end));
}
