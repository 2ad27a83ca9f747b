import { expect, test } from 'vitest';
import { compareVersions } from './versions.ts';

test('versions sort in release order, with a release candidate before its release', () => {
  const order = ['0.1.0', '0.2.0-rc.2', '0.2.0-rc.10', '0.2.0', '0.10.0', '1.0.0'];
  expect(order.toReversed().toSorted(compareVersions)).toEqual(order);
  expect(compareVersions('1.2.3+build.1', '1.2.3')).toBe(0);
});
