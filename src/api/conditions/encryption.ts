/** Lists the reasons for which the condition `Accepted` rejects `storage.encryption`, in the same form as conditions.ts. */

const ENCRYPTION_KEY_LINES = 'one line for each key, with a key ID and 64 hexadecimal digits';

export const ENCRYPTION_REFUSALS = {
  SecretNotFound: [
    'The Secret named in `storage.encryption` does not exist.',
    `Create the Secret. Its entry \`key\` must contain ${ENCRYPTION_KEY_LINES}.`,
  ],
  SecretInvalid: [
    'The Secret named in `storage.encryption` has no valid key.',
    `Correct the Secret. Its entry \`key\` must contain ${ENCRYPTION_KEY_LINES}.`,
  ],
  EncryptionRequired: [
    'A new cluster would store the data of an encrypted backup or archive on unencrypted volumes.',
    'Set `storage.encryption.secretName`, or set `storage.encryption.plaintext` to true.',
  ],
} as const;
