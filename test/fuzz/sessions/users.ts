/** The users of a fuzzed shard. Their permissions change while they are connected. */
import type { UserDefinition } from '#protocol/acl/users.ts';
import type { Dice } from '../dice.ts';

export const USER_NAMES = ['default', 'app', 'other'];

const LIMITED = [
  '~app:* &app:* +@all',
  '~app:* &* +@all',
  '%R~* %W~app:* &* +@all',
  '%R~secret:* ~app:* +@all -@dangerous',
  '~app:* +@all (%W~secret:* +@write)',
  '~app:* ~__changes__:* +@all',
  '~app:* %R~secret:* ~__changes__:* +@all',
  '~* &* +@read +@connection +@scripting +@transaction',
];

export function randomUsers(dice: Dice): UserDefinition[] {
  return USER_NAMES.map((name) => ({
    name,
    on: name !== 'other' || dice.chance(0.9),
    passwordSha256: [],
    noPassword: true,
    accessString: name === 'default' ? '~* &* +@all' : dice.pick(LIMITED),
  }));
}
