/** Maps Kubernetes identities to AWS ones: a namespace is an account, and a ServiceAccount is a role. */
import { hash } from 'node:crypto';

/** The audience of the ServiceAccount tokens that AssumeRoleWithWebIdentity accepts. */
export const GATEWAY_AUDIENCE = 'holdfast.dev/gateway';

export interface Caller {
  readonly namespace: string;
  readonly serviceAccount: string;
}

export interface AccessKey {
  readonly secret: string;
  readonly caller: Caller;
}

/** Returns the caller's Kubernetes user name. */
export function subjectOf({ namespace, serviceAccount }: Caller): string {
  return `system:serviceaccount:${namespace}:${serviceAccount}`;
}

/** Returns null if the Kubernetes user is not a ServiceAccount. */
export function callerOf(subject: string): Caller | null {
  const match = /^system:serviceaccount:([-a-z0-9]+):([-.a-z0-9]+)$/.exec(subject);
  return match === null ? null : { namespace: match[1], serviceAccount: match[2] };
}

/** Returns the 12-digit account ID. It grants nothing: every call acts in the caller's own namespace. */
export function accountOf(namespace: string): string {
  return String(100_000_000_000 + (hash('sha256', namespace, 'buffer').readUIntBE(0, 6) % 9e11));
}
