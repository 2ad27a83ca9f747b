import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { withConstantFunctions } from './constant-functions.ts';

test.for([
  [
    'a function is called before its declaration',
    'const n = twice(2); function twice(n) { return 2 * n; } n;',
    4,
  ],
  [
    'a function keeps its name and can recurse',
    'function f(n) { return n ? f(n - 1) : f.name; } f(3);',
    'f',
  ],
  [
    'generators and async functions, after non-ASCII characters',
    `const wide = '→ 😀'; function* g() { yield wide; } async function a() {} [...g(), typeof a().then].join();`,
    '→ 😀,function',
  ],
  ['other variables stay mutable', 'var One = class { n = 1; }; var n = 1; n += new One().n;', 2],
] as const)('the transform preserves behavior: %s', ([, code, expected]) => {
  expect(runInNewContext(code)).toBe(expected);
  expect(runInNewContext(withConstantFunctions('one.js', code))).toBe(expected);
});

test.for(['function one() {}', 'var one = class {};'])('%s is a constant', (code) => {
  const changing = withConstantFunctions('one.js', `${code} one = 1;`);
  expect(() => void runInNewContext(changing)).toThrow('Assignment to constant');
});
