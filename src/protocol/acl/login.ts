/** Declares the ports for token verification and the audit trail. `#protocol/auth` implements them. */
import type { AclDenial, AclLogContext } from './log.ts';

/** The public values with which tokens are verified, as stored in the SETTINGS entry. */
export interface TokenTrust {
  readonly issuer: string;
  readonly audience: string;
  /** The host that a presigned token must name. */
  readonly clusterName: string;
  /** The issuer's public keys as JSON Web Keys. */
  readonly keys: readonly Readonly<Record<string, string>>[];
}

/** The reasons are part of the audit trail, and docs/how-to/audit.md lists them. */
export type LoginFailure =
  | 'unknown-user'
  | 'disabled-user'
  | 'wrong-password'
  | 'token-in-transaction'
  | 'malformed-token'
  | 'wrong-algorithm'
  | 'unknown-key'
  | 'wrong-signature'
  | 'wrong-issuer'
  | 'wrong-audience'
  | 'wrong-subject'
  | 'wrong-cluster'
  | 'wrong-user'
  | 'expired'
  | 'not-yet-valid'
  | 'lifetime-too-long';

export interface LoginResult {
  /** Absent if the credentials are valid. */
  readonly reason?: LoginFailure;
  /** The `sub` claim of a token, only if its signature is valid. */
  readonly subject?: string;
}

export interface TokenPort {
  /** Replaces the trusted issuer. Without one, every token is refused. */
  trust(trust: TokenTrust | undefined): void;
  /** Checks everything except whether the user accepts the subject. Never throws. */
  verify(token: Uint8Array, userName: string, wallMs: number): LoginResult;
}

/** A line of the audit trail. It contains no text that a client chose, because such text may be a secret. */
export type AuditEvent = { readonly address: string; readonly clientId: number } & (
  | ({
      readonly audit: 'login' | 'login-failed';
      /** Absent if no user has the given name. */
      readonly user?: string;
      readonly method?: 'password' | 'no-password' | 'token';
    } & LoginResult)
  | {
      readonly audit: 'denied';
      readonly user: string;
      readonly subject: string | undefined;
      readonly reason: AclDenial;
      readonly command: string;
      readonly context: AclLogContext;
    }
);

export interface AuditPort {
  record(event: AuditEvent): void;
}

/** Recognizes a JWT or a presigned token that a client sent in the wrong argument, so that it can be redacted. */
export function resemblesToken(argument: string): boolean {
  return /^eyJ|X-Amz-|Action=connect/.test(argument);
}
