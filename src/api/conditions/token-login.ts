/** Lists the reasons of the MemoryCluster condition `TokenLoginReady`, in the same form as conditions.ts. */

const READ_KEYS =
  'Fix the error in the message. The operator needs the ClusterRole `system:service-account-issuer-discovery`, which ' +
  'Kubernetes grants to all ServiceAccounts by default, and ' +
  '[access to the issuer](../how-to/token-login.md#signing-keys).';

export const TOKEN_LOGIN_READY = {
  meaning:
    'The members have the public keys that verify ServiceAccount tokens. The condition exists only if a user has the type `iam`.',
  reasons: {
    KeysApplied:
      'The members have the current keys, and the operator has verified a real token with them.',
    Applying: [
      'The latest keys and users are not yet applied on every member.',
      'Wait. A shard without a primary applies them after it elects one.',
    ],
    KeysStale: [
      'The operator cannot read the keys, so the members keep the previous ones. Logins work until Kubernetes signs with a new key.',
      READ_KEYS,
    ],
    KeysUnavailable: [
      'The operator cannot read the keys, and the members have none. All tokens are refused.',
      READ_KEYS,
    ],
    TokenRefused: [
      'The keys or the issuer do not verify a real ServiceAccount token, so logins fail.',
      'Apply the fix in the message. See [Signing keys](../how-to/token-login.md#signing-keys).',
    ],
    KeysUntested: [
      'The members have keys, but the operator has no token to test them with. Logins may work.',
      'Install the operator with the chart of its version, which mounts the token.',
    ],
  },
} as const;
