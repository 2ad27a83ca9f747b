import { expect, test } from 'vitest';
import { CHUNK_BYTES } from '#storage/data/arena-chunks.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';

test.each([-24, 24])(
  'a new string is zero-filled up to the write offset, at a length of one chunk plus %i bytes',
  (more) => {
    const length = CHUNK_BYTES + more;
    const [fresh, used] = [new Driver('replica'), new Driver('replica')];
    for (const size of [100, length]) {
      used.overwrite('k', size - 1, 'x');
      used.overwrite('k', 0, 'left behind');
      used.keyspace.clear();
    }
    for (const driver of [fresh, used]) driver.overwrite('k', length - 1, 'x');
    expect(used.keyspace.digest()).toBe(fresh.keyspace.digest());
  },
);
