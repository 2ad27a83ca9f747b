/** Makes assertions cheaper without changing their results. Vitest runs this file before each test file. */
import { isDeepStrictEqual } from 'node:util';
import { chai, expect } from 'vitest';

/** Vitest creates a string for each index of a typed array. It still compares the arrays that differ here. */
function areSameBytes(a: unknown, b: unknown): true | undefined {
  return ArrayBuffer.isView(a) && isDeepStrictEqual(a, b) ? true : undefined;
}

// Both settings outlive a test file in a shared process.
if (chai.config.useProxy) {
  // The proxy doubles the cost of an assertion. It reports misspelled matchers, as the type check does.
  chai.config.useProxy = false;
  expect.addEqualityTesters([areSameBytes]);
}
