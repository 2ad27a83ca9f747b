/** The conditions of a User and of an ACL, in the same form as the table in conditions.ts. */
import { type ConditionInfo, INVALID } from './conditions.ts';

export const USER_CONDITIONS = {
  Accepted: {
    meaning: 'The user is valid.',
    reasons: {
      Accepted: 'The user is valid.',
      Invalid: INVALID,
      AccessStringInvalid: [
        'The access string means nothing to the engine.',
        'Correct the rule that the message names.',
      ],
    },
  },
  Ready: {
    meaning: 'The user can be used by an ACL.',
    reasons: {
      Active: 'The user can be used by an ACL.',
      NotAccepted: ['The user is not accepted.', 'Correct what the condition `Accepted` names.'],
      SecretNotFound: [
        'A Secret with a password does not exist.',
        'Create it. What was last applied of the user stays until then.',
      ],
      SecretKeyMissing: [
        'A Secret lacks the key of the password.',
        'Add the key, or correct its name in `authenticationMode.passwords`.',
      ],
      PasswordLength: [
        'A password has fewer than 16 or more than 128 characters.',
        'Choose another password.',
      ],
      Refused: [
        'A member of a cluster leaves the user out because it does not know one of its rules.',
        'Take the rule out of the access string, or have the members follow to a newer image.',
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
    meaning: 'Every user that it names is ready.',
    reasons: {
      Active: 'Every user that it names is ready.',
      ActiveDefaultOff:
        'Every user that it names is ready; `default` is off, because there is no User of that name.',
      UserNotFound: [
        'A user that it names does not exist; the others are in force.',
        'Create the User, or take its name out.',
      ],
      UserNotReady: [
        'A user that it names is not ready; what was last applied of it stays.',
        'See the conditions of that User.',
      ],
      NotAccepted: ['The ACL is not accepted.', 'Correct what the condition `Accepted` names.'],
    },
  },
} as const satisfies Readonly<Record<string, ConditionInfo>>;
