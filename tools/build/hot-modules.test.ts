import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, test } from 'vitest';
import { requireModules } from './hot-modules.ts';

const input = join(import.meta.dirname, '../../src/base/slot.ts');

function buildWith(modules: string[]) {
  return build({ input, write: false, plugins: [requireModules(modules)] });
}

test('the build fails if a hot module matches no file', async () => {
  await expect(buildWith(['base', 'node/moved'])).rejects.toThrow('no file in src/node/moved:');
});

test('the build succeeds if every hot module matches a file', async () => {
  expect((await buildWith(['base'])).output).toHaveLength(1);
});
