/** Fuzzes the parser of ACL access strings with arbitrary text. */
import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import { SEED } from '#base/testing/seeds.ts';
import { describeAccess, isAccessError, parseAccessString } from '#protocol/acl/access-string.ts';
import { REDIS_CATALOG } from '#protocol/acl/redis-commands.ts';
import { KEY_READ, KEY_WRITE, type Selector } from '#protocol/acl/selector.ts';
import { fuzz, mutated, OPTIONS } from './mutate.ts';

const RULES =
  `on off ~* ~app:* %R~a* %W~[ab]? %RW~\\* %~x ~ allkeys resetkeys &* &news.* allchannels resetchannels \
+@all -@all +@read -@dangerous +get -set +client|list -client +select|0 -select|0 +get| allcommands nocommands \
(~b* +get) ( ) () clearselectors >password nopass +constructor +@__proto__ ~é \u00a0 \t`.split(' ');
const KEYS = ['', 'a', 'app:1', 'b1', '*', 'x'].map((key) => utf8(key));

/** Returns the permissions that each selector grants on sample keys and on every command. */
function permissionsOf(selectors: readonly Selector[]): string[] {
  return selectors.map((selector) => {
    const keys = KEYS.flatMap((key) =>
      [KEY_READ, KEY_WRITE].map((access) => selector.allowsKey(key, 0, key.length, access)),
    );
    const commands = Array.from(
      { length: 350 },
      (_, id) => selector.allCommands || selector.allowsId(id),
    );
    return [...keys, ...commands].map(Number).join('');
  });
}

/**
 * Holdfast lists selectors as Redis does, and that list is ambiguous in two cases. `%RW~*` is listed as `~*`, which
 * also matches the empty key. Within parentheses, a rule that ends with `)` reads as the end of the selector.
 */
function isListedAmbiguously(selector: Selector, index: number): boolean {
  const rules = selector.describe().split(' ');
  if (!selector.allKeys && rules.includes('~*')) return true;
  return index > 0 && rules.some((rule) => rule.endsWith(')'));
}

test(
  `an access string is refused, or its normal form grants the same permissions (SEED=${SEED})`,
  OPTIONS,
  () => {
    let accepted = 0;
    fuzz(5000, (dice) => {
      const valid = dice.several(1, 5, () => dice.pick(RULES)).join(' ');
      const text = dice.chance(0.5) ? valid : latin1(mutated(dice, utf8(valid)));
      const rules = parseAccessString(text, REDIS_CATALOG);
      if (isAccessError(rules)) return;
      if (rules.selectors.some(isListedAmbiguously)) return;
      accepted++;
      const again = parseAccessString(describeAccess(rules.selectors), REDIS_CATALOG);
      const permissions = isAccessError(again) ? again.message : permissionsOf(again.selectors);
      expect({ text, permissions }).toEqual({ text, permissions: permissionsOf(rules.selectors) });
    });
    expect(accepted).toBeGreaterThan(100);
  },
);
