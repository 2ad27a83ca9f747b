/**
 * The first frame on a connection to another member's peer port that is to serve one client: who he is, and whom he
 * is brought to. JSON, as hellos are. Whoever sends it has proved by a certificate to be a member of the cluster, so
 * it is believed.
 */
import { text, utf8 } from '#base/bytes.ts';

/** The client's connection, as it was accepted elsewhere. */
export interface Origin {
  /** memberId of the member that he came by. */
  readonly from: string;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly tls: boolean;
  readonly listener: string;
}

export interface Introduction extends Origin {
  /** memberId of the member that is to serve him: an address may lead to another one. */
  readonly to: string;
  /** What the shard tells of him; the shard at the other end reads it. */
  readonly profile: unknown;
}

export function encodeIntroduction(introduction: Introduction): Uint8Array {
  return utf8(JSON.stringify(introduction));
}

/** Null when it is none. */
export function decodeIntroduction(bytes: Uint8Array): Introduction | null {
  let decoded: unknown;
  try {
    decoded = JSON.parse(text(bytes));
  } catch {
    return null;
  }
  if (typeof decoded !== 'object' || decoded === null) return null;
  const said = decoded as Partial<Record<string, unknown>>;
  const { from, to, remoteAddress, localAddress, tls, listener, profile } = said;
  if (typeof from !== 'string' || typeof to !== 'string' || typeof tls !== 'boolean') return null;
  if (typeof remoteAddress !== 'string' || typeof localAddress !== 'string') return null;
  if (typeof listener !== 'string') return null;
  return { from, to, remoteAddress, localAddress, tls, listener, profile };
}
