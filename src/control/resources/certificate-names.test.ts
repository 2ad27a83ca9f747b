import { expect, test } from 'vitest';
import { splitNames } from './certificate-names.ts';

test('DNS names, IP addresses and invalid addresses are separated and deduplicated', () => {
  const dnsNames = ['cache.test', '*.cache.test', '10.test'];
  const ipAddresses = ['10.0.0.7', '255.255.255.255', '::1', 'fe80::1', '::ffff:10.0.0.7'];
  const broken = ['10.0.0.256', '10.0.0', '1.2.3.4.5', '1:2', '::::'];
  const names = [...dnsNames, ...ipAddresses, ...broken, 'cache.test'];
  expect(splitNames(names)).toEqual({ dnsNames, ipAddresses, broken });
});
