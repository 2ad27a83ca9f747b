/** Lists the conditions and reasons of User and ACL resources, in the same form as conditions.ts. */
import { type ConditionInfo, INVALID } from './conditions.ts';

export const USER_CONDITIONS = {
  Accepted: {
    meaning: 'The user is valid.',
    reasons: {
      Accepted: 'The user is valid.',
      Invalid: INVALID,
      AccessStringInvalid: [
        'The access string has an invalid rule.',
        'Correct the rule named in the message. Until then, the user keeps its last valid permissions, unless the string contains `off`.',
      ],
    },
  },
  Ready: {
    meaning: 'The user can be used by an ACL.',
    reasons: {
      Active: 'The user can be used by an ACL.',
      NotAccepted: ['The user is not valid.', 'Fix the error in the `Accepted` condition.'],
      SecretNotFound: [
        'A password Secret does not exist.',
        'Create the Secret. Until then, the password that it last held stays valid, and other changes of the user apply.',
      ],
      SecretKeyMissing: [
        'A password Secret does not contain the specified key.',
        'Add the key, or correct its name in `authenticationMode.passwords`.',
      ],
      PasswordLength: [
        'A password is shorter than 16 bytes or longer than 128 bytes.',
        'Use a password of 16 to 128 bytes. A non-ASCII character and a trailing newline count by their bytes.',
      ],
      Refused: [
        'A cluster member ignores the user because it does not support one of its rules.',
        'Remove the rule from the access string, or upgrade the members to a newer image.',
      ],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;

export const ACL_CONDITIONS = {
  Accepted: {
    meaning: 'The ACL is valid.',
    reasons: { Accepted: 'The ACL is valid.', Invalid: INVALID },
  },
  Ready: {
    meaning: 'Every user in the ACL is ready.',
    reasons: {
      Active: 'Every user in the ACL is ready.',
      ActiveDefaultOff:
        'Every user in the ACL is ready. The `default` user is disabled because no User has that name.',
      UserNotFound: [
        'A user in the ACL does not exist. The other users are applied.',
        'Create the User, or remove its name from the ACL.',
      ],
      UserNotReady: [
        'A user in the ACL is not ready. The valid parts of its spec apply.',
        'Check the conditions of that User.',
      ],
      NotAccepted: ['The ACL is not valid.', 'Fix the error in the `Accepted` condition.'],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;
