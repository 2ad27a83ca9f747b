/**
 * Stubs the Reflect Metadata API, which `tsyringe`, a dependency of `@peculiar/x509`, requires when it loads. The tests
 * use no metadata, so no-op functions are enough.
 */
for (const name of ['defineMetadata', 'getOwnMetadata', 'getMetadata']) {
  if (Reflect.has(Reflect, name)) continue;
  Object.defineProperty(Reflect, name, { value: () => undefined, configurable: true });
}
