/** Creates peer identities for tests. */
import type { PeerIdentity } from '#node/net/hello.ts';

export const CLUSTER = '11111111-2222-3333-4444-555555555555';

/** @param number 1 or more; the name and memberId are derived from it. */
export function identityOf(number: number, own: Partial<PeerIdentity> = {}): PeerIdentity {
  return {
    clusterId: CLUSTER,
    shard: '0001',
    memberId: number.toString(16).padStart(16, '0'),
    name: `shop-0001-00${number}`,
    kind: 'data',
    host: '127.0.0.1',
    peerPort: 0,
    clientPort: 0,
    pulsePort: 0,
    sentinelPort: 0,
    formatLevel: 8,
    link: 'peer',
    ...own,
  };
}
