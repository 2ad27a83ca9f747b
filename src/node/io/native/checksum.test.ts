import { createCipheriv } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { AVAILABLE_PATHS } from '#node/io/testing/paths.ts';
import { nativeModule } from './module.ts';

test.runIf(AVAILABLE_PATHS.includes('native'))(
  "the module's CRC-32 equals zlib's at every length and alignment",
  () => {
    const { binding } = nativeModule();
    const noise = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16));
    const bytes = new Uint8Array(noise.update(Buffer.alloc(1 << 20)));
    let seed = 0;
    for (const length of [...Array(600).keys(), 65_536, 1_000_003]) {
      for (let start = 0; start < 17; start++) {
        const expected = crc32(bytes.subarray(start, start + length), seed);
        expect(binding.crc32(bytes, start, start + length, seed)).toBe(expected);
        seed = expected;
      }
    }
    expect(binding.crc32(new Uint8Array(0), 0, 0, 0xffffffff)).toBe(0xffffffff);
    expect(() => binding.crc32(bytes, 0, bytes.length + 1, 0)).toThrow(TypeError);
  },
);
