import { runInNewContext } from 'node:vm';
import { transformSync } from 'rolldown/utils';
import { expect, test } from 'vitest';
import { withPlainFields } from './plain-fields.ts';

function resultOf(code: string): unknown {
  return runInNewContext(transformSync('one.ts', code).code);
}

test.for([
  [
    'a class and its base have fields with the same name',
    `class Base { #n: number; constructor() { this.#n = 1; } get low() { return this.#n; } }
     class Top extends Base { #n = 20; get sum() { return this.#n + this.low; } }
     new Top().sum`,
    21,
  ],
  [
    'a nested class uses its own fields and those of the outer class',
    `class Outer { #a = 1; #b = 2; inner() {
       return new (class { #a = 30; sum(outer: Outer) { return this.#a + outer.#b; } })().sum(this) + this.#a; } }
     new Outer().inner()`,
    33,
  ],
  [
    'methods, accessors and static members, after non-ASCII characters',
    `// → 😀
     class One { static #n = 2; get #twice() { return One.#n * 2; } #add(n: number) { return this.#twice + n; }
       run() { return '#add ' + this.#add(1); } }
     new One().run()`,
    '#add 5',
  ],
  [
    'an unassigned field, and the in operator',
    `class One { #later: number | undefined; #is = true; run() { return [this.#later, #is in this, #is in {}].join(); } }
     new One().run()`,
    ',true,false',
  ],
] as const)('the transform preserves behavior: %s', ([, code, expected]) => {
  expect(resultOf(code)).toBe(expected);
  expect(resultOf(withPlainFields('one.ts', code))).toBe(expected);
});

test('field declarations without an initializer are removed', () => {
  const code = 'class One {readonly a: number;#b: string;#c = 1;}';
  expect(withPlainFields('one.ts', code)).toBe('class One {c$One = 1;}');
});

test('invalid TypeScript throws an error with the file name', () => {
  expect(() => withPlainFields('one.ts', 'class {')).toThrow(/^one\.ts: /);
});
