import { expect, test } from 'vitest';
import { parseSecurityGroups, parseSubnets } from './network-tables.ts';

test.each([[[{}]], [[{ podSelector: { matchLabel: { app: 'web' } } }]], ['web']])(
  'the security group %j is refused with its ID',
  (peers) => {
    expect(() => parseSecurityGroups(JSON.stringify({ 'sg-1': peers }))).toThrow(/^sg-1: /);
  },
);

test('a subnet needs the name of a zone', () => {
  expect(parseSubnets('{"subnet-1":"zone-a"}')).toEqual({ 'subnet-1': 'zone-a' });
  expect(() => parseSubnets('{"subnet-1":""}')).toThrow('subnet-1');
  expect(() => parseSubnets('[]')).toThrow('object');
});
