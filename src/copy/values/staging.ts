/** Names the key in which a value is rebuilt while the target still has its previous value. */
import { hash } from 'node:crypto';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import type { Key } from '#copy/client/client.ts';

/** The lowest number that hashes to each slot, filled on demand. */
const TAGS = new Int32Array(SLOT_COUNT).fill(-1);
let nextTag = 0;

function slotOf(name: string): number {
  return slotOfKey(Buffer.from(name, 'latin1'), 0, name.length);
}

/** RENAME requires the same slot. A repeated attempt gets the same name, and so replaces what the last one left. */
export function stagingKeyOf({ database, name }: Key): Key {
  const slot = slotOf(name);
  for (; TAGS[slot] < 0; nextTag++) {
    const found = slotOf(String(nextTag));
    if (TAGS[found] < 0) TAGS[found] = nextTag;
  }
  return { database, name: `holdfast-copy-part:{${TAGS[slot]}}${hash('sha1', name)}` };
}
