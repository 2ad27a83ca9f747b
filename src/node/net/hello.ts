/**
 * Encodes and validates the hello, the first frame that each side sends on a peer link. It contains the member's
 * identity and addresses. It is JSON, so that a newer member can add fields that an older one ignores.
 */
import { text, utf8 } from '#base/bytes.ts';
import { BASELINE_LEVEL } from '#protocol/log/entry.ts';

/** The version of the framing and frame types. It must be the same on both sides. */
export const PEER_PROTOCOL = 1;

export interface PeerIdentity {
  readonly clusterId: string;
  readonly shard: string;
  /** 16 lower-case hexadecimal digits. */
  readonly memberId: string;
  readonly name: string;
  readonly kind: 'data' | 'log';
  /** Where others reach this member; only a hint. */
  readonly host: string;
  readonly peerPort: number;
  readonly clientPort: number;
  /** The port of the heartbeat thread. */
  readonly pulsePort: number;
  /** The Sentinel port, or 0 if there is none. */
  readonly sentinelPort: number;
  /** The highest log format level that the member can read. */
  readonly formatLevel: number;
  /**
   * The purpose of the link (`pulse` is a heartbeat link). It keeps a heartbeat link to a wrong address from replacing
   * a peer link.
   */
  readonly link: 'peer' | 'pulse';
}

/** Larger hellos are refused before they are read. */
export const MAX_HELLO_BYTES = 16 * 1024;

/** Members of 0.3.0 treat an absent capability as false. */
const CAPABILITIES = { takesMessages: true, allowsSilence: true, takesTunnels: true };

export function encodeHello(self: PeerIdentity): Uint8Array {
  return utf8(JSON.stringify({ protocol: PEER_PROTOCOL, ...CAPABILITIES, ...self }));
}

/** Returns the peer's identity, or the reason for refusing the link. */
export function decodeHello(
  bytes: Uint8Array,
  self: PeerIdentity,
): { readonly identity: PeerIdentity } | { readonly refusal: string } {
  let hello: Partial<Record<string, unknown>>;
  try {
    hello = JSON.parse(text(bytes)) as Partial<Record<string, unknown>>;
  } catch {
    return { refusal: 'hello is not JSON' };
  }
  if (typeof hello !== 'object' || hello === null) return { refusal: 'hello is not an object' };
  const { protocol, clusterId, shard, memberId, name, kind, host, peerPort, clientPort } = hello;
  const { pulsePort, sentinelPort, formatLevel, link } = hello;
  if (protocol !== PEER_PROTOCOL) {
    return { refusal: `protocol ${String(protocol)}, not ${PEER_PROTOCOL}` };
  }
  if (typeof formatLevel !== 'number' || formatLevel < BASELINE_LEVEL) {
    return { refusal: `${String(name)} runs a version before 0.3.0; upgrade to 0.3.0 first` };
  }
  if (link !== self.link) return { refusal: `a ${String(link)} link, not a ${self.link} link` };
  if (clusterId !== self.clusterId) {
    return { refusal: `cluster ${String(clusterId)}, not ${self.clusterId}` };
  }
  if (typeof memberId !== 'string' || !/^[0-9a-f]{16}$/.test(memberId)) {
    return { refusal: 'memberId is not 16 hexadecimal digits' };
  }
  if (memberId === self.memberId)
    return { refusal: 'the peer has the same memberId as this member' };
  if (typeof shard !== 'string' || typeof name !== 'string' || typeof host !== 'string') {
    return { refusal: 'shard, name or host is missing' };
  }
  if (!isPort(peerPort) || !isPort(clientPort) || !isPort(pulsePort) || !isPort(sentinelPort)) {
    return { refusal: 'a port is missing' };
  }
  return {
    identity: {
      clusterId: self.clusterId,
      shard,
      memberId,
      name,
      kind: kind === 'log' ? 'log' : 'data',
      host,
      peerPort,
      clientPort,
      pulsePort,
      sentinelPort,
      formatLevel,
      link: self.link,
    },
  };
}

function isPort(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= 65_535;
}
