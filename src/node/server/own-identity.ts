/** Builds the identity that a member announces to its peers. */
import type { Options } from '#protocol/config/options.ts';
import type { PeerIdentity } from '#node/net/hello.ts';
import { FORMAT_LEVEL } from '#protocol/log/entry.ts';
import { sentinelPortOf } from './sentinel-port.ts';

export function ownIdentity(options: Options, clusterId: string, memberId: string): PeerIdentity {
  return {
    clusterId,
    shard: options.shard,
    memberId,
    name: options.member,
    kind: options.kind,
    host: options.advertiseHost || reachableAt(options.clientHost),
    peerPort: options.peerPort,
    clientPort: options.clientPort,
    pulsePort: options.pulsePort,
    sentinelPort: sentinelPortOf(options),
    formatLevel: FORMAT_LEVEL,
    link: 'peer',
  };
}

/** Returns the address at which a listener on `host` is reachable from this machine. */
function reachableAt(host: string): string {
  return ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host;
}
