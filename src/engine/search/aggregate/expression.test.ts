// Checks the precedence, the functions and the errors of APPLY and FILTER expressions.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { scaled, SEED } from '#base/testing/seeds.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { Value } from '#engine/search/results/values.ts';
import { parseExpression } from './expression.ts';
import { FUNCTIONS } from './functions.ts';

function evaluate(text: string): Value {
  const scope = {
    parameters: new Map([['p', '10']]),
    columnOf: (name: string) => Number(name !== 's'),
  };
  return parseExpression(text, scope)(['Hello', null], { bytes: 0 });
}

test.each([
  ['2 ^ 3 ^ 2 - -1', 513],
  ['1 || 0 && 0', 1],
  ['$p > 9 && $p < "9"', 1],
  ['exists(@missing) && @s + 1', 0],
  ['@missing + 1', null],
  ['format("%s%%%s", upper(substr(@s, 1, 2)), contains(@s, "l"))', 'EL%2'],
  ['dayofyear(month(86400 * 40))', 31],
])('%s is %s', (text, value) => {
  expect(evaluate(text)).toBe(value);
});

test('multiplication binds tighter than subtraction, which associates to the left', async () => {
  const products = fc.array(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 }), {
    minLength: 1,
  });
  await fc.assert(
    fc.property(products, (terms) => {
      const value = terms.map((factors) => factors.reduce((a, b) => a * b)).reduce((a, b) => a - b);
      expect(evaluate(terms.map((factors) => factors.join('*')).join(' - '))).toBe(value);
    }),
    { seed: SEED, numRuns: scaled(100) },
  );
});

test('any text has a value or is a search error', async () => {
  const operand = fc.constantFrom(
    '@s',
    '@missing',
    '-1',
    'inf',
    '""',
    '"%"',
    '$p',
    'split(@s,"l")',
  );
  const call = fc
    .tuple(fc.constantFrom(...FUNCTIONS.keys()), fc.array(operand, { maxLength: 3 }))
    .map(([name, args]) => `${name}(${args.join()})`);
  const token = fc.oneof(
    operand,
    call,
    fc.constantFrom(...'( ) , ! - ^ % == < && " @'.split(' '), '('.repeat(9999)),
  );
  const property = fc.property(fc.array(token, { maxLength: 4 }), (tokens) => {
    try {
      return evaluate(tokens.join('')) !== undefined;
    } catch (error) {
      return error instanceof SearchError;
    }
  });
  await fc.assert(property, { seed: SEED, numRuns: scaled(3000) });
});
