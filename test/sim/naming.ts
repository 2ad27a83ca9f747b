/** Creates the memberIds and gossip descriptors of simulated members. */
import type { MemberDescriptor } from '#protocol/slots/descriptor.ts';
import type { SimMember } from './parts/member.ts';

/** 16 hexadecimal digits for the n-th member. */
export function newId(number: number): string {
  const digits = number.toString(16).padStart(number > 15 ? 2 : 1, '0');
  return digits.repeat(16 / digits.length);
}

/** Returns the member's gossip descriptor. */
export function describe({ id, name, kind }: SimMember): MemberDescriptor {
  return {
    memberId: id,
    name,
    kind,
    role: 'unknown',
    state: 'online',
    peerHost: id,
    peerPort: 1,
    endpoints: kind === 'log' ? [] : [{ listener: 'client', host: id, port: 1, tls: false }],
  };
}
