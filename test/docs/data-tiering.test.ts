/** Resolves the manifest of the data tiering page as local mode does, and checks the sizes that the page states. */
import { expect, test } from 'vitest';
import { tierVolumeFor } from '#control/tiering/volume.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { keyMemoryBytes, residentMemoryBytes } from '#local/member-arguments.ts';
import { blockOf } from './excerpts.ts';

test('the example is accepted and has the stated sizes', () => {
  const manifest = blockOf('docs/how-to/data-tiering.md', 'dataTiering:');
  const [shop] = defineClusters(parseManifests('page', manifest));
  expect(keyMemoryBytes(shop)).toBe(20 * 2 ** 30);
  expect(residentMemoryBytes(shop)).toBe(2620 * 2 ** 20);
  expect(shop.spec.storage.size).toBe(`${60.5 * 1024}Mi`);
  expect(tierVolumeFor(shop.spec, keyMemoryBytes(shop)).size).toBe('34Gi');
});
