import { expect, test } from 'vitest';
import { ByteWriter, fromLatin1, latin1, text, utf8 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { captureOfInternalKey } from '#protocol/capture/names.ts';
import { TYPE_LIST } from '#storage/keyspace/record.ts';
import type { Store } from '#storage/keyspace/store.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { outboxKeyOf } from './keys.ts';
import type { KeyspaceParts } from './parts.ts';
import { ValueText } from './value-text.ts';

const KEY = utf8('k');
/** Valid characters, and the invalid sequences next to them. */
const PIECES = [
  ...Array.from('a"\\,\n\0\x7f\u0080\u07ff\u0800\ud7ff\ue000\uffff\u{10000}\u{10ffff}', (one) =>
    latin1(utf8(one)),
  ),
  '\x80',
  '\xc1\xbf',
  '\xc2',
  '\xe0\x9f\xbf',
  '\xed\xa0\x80',
  '\xf0\x8f\xbf\xbf',
  '\xf4\x90\x80\x80',
  '\xff',
];

test(`a list is JSON with its exact elements, unless that exceeds the limit (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  const { keyspace } = new Driver('primary');
  const { store } = keyspace as unknown as { store: Store };
  const out = new ByteWriter();
  const writer = new ValueText({ store } as KeyspaceParts, out);
  const write = (maxBytes: number) => {
    out.clear();
    store.locate(KEY, 0, 1);
    return writer.write(TYPE_LIST, maxBytes);
  };
  for (let round = 0; round < 500; round++) {
    const piece = () => PIECES[random.below(random.chance(0.9) ? 15 : PIECES.length)];
    const elements = Array.from({ length: 1 + random.below(4) }, () =>
      Buffer.from(fromLatin1(Array.from({ length: random.below(5) }, piece).join(''))),
    );
    keyspace.delete(KEY, 0, 1);
    for (const one of elements) keyspace.lists.push(KEY, 0, 1, false, one, 0, one.length);
    const isText = elements.every((one) => Buffer.from(one.toString()).equals(one));
    expect(write(1000)).toBe(isText ? 'plain' : 'base64');
    const expected = elements.map((one) => one.toString(isText ? 'utf8' : 'base64'));
    expect(JSON.parse(text(out.written))).toEqual(expected);
    const { length } = out;
    expect([write(length - 1), out.length]).toEqual(['size', 0]);
    expect(write(length) === 'plain').toBe(isText);
  }
});

test('every slot has an outbox name, and the names never change', () => {
  const key = outboxKeyOf(0, 'orders');
  const slots = Array.from({ length: SLOT_COUNT }, (_, slot) =>
    slotOfKey(key.moveTo(slot).bytes, 0, key.end),
  );
  expect(slots.every((slot, at) => slot === at)).toBe(true);
  expect(captureOfInternalKey(key.text)).toBe('orders');
  expect(key.text).toBe('__changes__:orders:outbox:{JBJF}');
});
