/**
 * Parses access strings such as `on ~app:* &* +@all -@dangerous (%R~public:* +get)`. This is the rule language of
 * Redis' ACL SETUSER (redis.io/docs/management/security/acl) without the password rules, because passwords come only
 * from Secrets.
 */
import type { CommandCatalog } from './catalog.ts';
import { Selector } from './selector.ts';

/** Longest access string accepted, in characters. */
export const ACCESS_STRING_MAX = 4096;

export interface AccessRules {
  /** The value of the last `on` or `off`; null if the string has neither. */
  readonly on: boolean | null;
  /** The root selector first. */
  readonly selectors: readonly [Selector, ...Selector[]];
}

export interface AccessError {
  readonly error: 'AccessStringInvalid';
  /** The invalid rule. */
  readonly token: string;
  /** A message for users that includes the token. */
  readonly message: string;
}

/** Whether a result of {@link parseAccessString} or `UserTable.of` is an error. */
export function isAccessError(result: object): result is AccessError {
  return 'error' in result;
}

/**
 * Parses an access string. A user starts with no permissions (`-@all`, no keys, no channels), and rules apply from left
 * to right.
 *
 * @param catalog the node's commands plus all other Redis commands, or `REDIS_CATALOG`.
 */
export function parseAccessString(
  accessString: string,
  catalog: CommandCatalog,
): AccessRules | AccessError {
  if (accessString.length > ACCESS_STRING_MAX) {
    return failed('', `an access string has at most ${ACCESS_STRING_MAX} characters`);
  }
  const tokens = accessString.split(/\s+/).filter((token) => token !== '');
  const root = new Selector(catalog);
  const more: Selector[] = [];
  let on: boolean | null = null;
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at];
    const lower = token.toLowerCase();
    if (lower === 'on' || lower === 'off') {
      on = lower === 'on';
    } else if (lower === 'clearselectors') {
      more.length = 0;
    } else if (isAboutPasswords(lower)) {
      return failed(token, 'passwords are not set by an access string');
    } else if (lower === 'sanitize-payload' || lower === 'skip-sanitize-payload') {
      // RESTORE payloads are always sanitized.
      if (lower === 'skip-sanitize-payload') return failed(token, 'payloads are always sanitized');
    } else if (token.startsWith('(')) {
      const close = tokens.findIndex((t, index) => index >= at && t.endsWith(')'));
      if (close === -1) {
        const message = `Unmatched parenthesis in acl selector starting at '${token}'.`;
        return { error: 'AccessStringInvalid', token, message };
      }
      const inner = tokens
        .slice(at, close + 1)
        .join(' ')
        .slice(1, -1);
      const selector = new Selector(catalog);
      const error = applyAll(selector, inner.split(' '));
      if (error !== null) return error;
      more.push(selector);
      at = close;
    } else {
      const error = applyAll(root, [token]);
      if (error !== null) return error;
    }
  }
  return { on, selectors: [root, ...more] };
}

/** Formats parsed selectors in normal form, as ACL LIST shows them after on/off. */
export function describeAccess(selectors: readonly Selector[]): string {
  return selectors
    .map((selector, index) => (index === 0 ? selector.describe() : `(${selector.describe()})`))
    .join(' ');
}

function applyAll(selector: Selector, rules: readonly string[]): AccessError | null {
  for (const rule of rules) {
    const reason = rule === '' ? null : selector.apply(rule);
    if (reason !== null) return failed(rule, reason);
  }
  return null;
}

function isAboutPasswords(lower: string): boolean {
  if (lower === 'nopass' || lower === 'resetpass' || lower === 'reset') return true;
  return /^[><#!]/.test(lower);
}

function failed(token: string, reason: string): AccessError {
  const message = `Error in access string modifier '${token}': ${reason}`;
  return { error: 'AccessStringInvalid', token, message };
}
