/** The key spec and argument docs for commands such as BLPOP and BZPOPMIN, which take keys followed by a timeout. */
import { KEYS } from './define.ts';
import type { ArgumentDoc, KeySpec } from './spec.ts';

export const KEYS_THEN_TIMEOUT: readonly KeySpec[] = [
  {
    flags: ['RW', 'access', 'delete'],
    begin: { index: 1 },
    find: { last: -2, step: 1, limit: 0 },
  },
];

export const KEYS_THEN_TIMEOUT_ARGUMENTS: readonly ArgumentDoc[] = [
  KEYS,
  { name: 'timeout', type: 'double' },
];
