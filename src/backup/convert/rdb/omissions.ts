/** Counts the keys of an RDB file that are imported without some of their state, for the restore's report. */
import type { ByteRange } from '#base/byte-range.ts';
import { latin1 } from '#base/bytes.ts';
import { clientNameStart } from '#node/keyspace/databases.ts';

const SHOWN_KEY_BYTES = 100;

const DESCRIPTIONS = {
  producers: 'the deduplication state of XADD IDMP',
  releasedEntries: 'the XNACK marks of pending entries, which now belong to the consumer ""',
  metadata: 'the metadata that modules attached',
} as const;

type Kind = keyof typeof DESCRIPTIONS;

export class Omissions {
  readonly #found = new Map<Kind, { keys: number; readonly firstKey: string }>();

  add(kind: Kind, key: ByteRange): void {
    const found = this.#found.get(kind);
    if (found === undefined) this.#found.set(kind, { keys: 1, firstKey: quoteKey(key) });
    else found.keys++;
  }

  describe(): string[] {
    return Array.from(this.#found, ([kind, { keys, firstKey }]) => {
      const others = keys > 1 ? ` and ${keys - 1} more` : '';
      return `${DESCRIPTIONS[kind]} (key ${firstKey}${others})`;
    });
  }
}

/** Quotes the start of a key for a message, with escapes that redis-cli accepts. */
export function quoteKey({ bytes, start, end }: ByteRange): string {
  const from = clientNameStart(bytes, start, end);
  const shown = latin1(bytes, from, Math.min(end, from + SHOWN_KEY_BYTES)).replaceAll(
    /[^ -~]|["\\]/g,
    (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
  return `"${shown}"${end - from > SHOWN_KEY_BYTES ? '…' : ''}`;
}
