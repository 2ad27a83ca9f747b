/** Names each kind for use within a sentence. */
import type { Kind } from '#api/kinds.ts';

export const NOUNS: Readonly<Record<Kind, string>> = {
  MemoryCluster: 'cluster',
  Snapshot: 'backup',
  User: 'user',
  ACL: 'ACL',
  ParameterGroup: 'parameter group',
  SubnetGroup: 'subnet group',
};
