import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { generatedFiles } from '#api/generate.ts';
import { KINDS } from '#api/kinds.ts';
import { customResourceDefinition } from './openapi.ts';

const root = join(import.meta.dirname, '../../..');
const crds = Object.values(KINDS).map(customResourceDefinition);

test.each([...generatedFiles()])('%s matches the output of the generator', (path, content) => {
  expect(readFileSync(join(root, path), 'utf8')).toBe(content);
});

test('each CRD is below 200 kB', () => {
  for (const crd of crds) expect(JSON.stringify(crd).length).toBeLessThan(200_000);
});

test('every field has a description and a size limit, and no field is unstructured', () => {
  const missing: string[] = [];
  const visit = (schema: unknown, path: string): void => {
    if (typeof schema !== 'object' || schema === null) return;
    const node = schema as Readonly<Record<string, unknown>>;
    const bounded = 'enum' in node || 'maxLength' in node || 'format' in node;
    if (node['type'] === 'string' && !bounded) missing.push(`${path}: maxLength`);
    if (node['type'] === 'array' && !('maxItems' in node)) missing.push(`${path}: maxItems`);
    if ('additionalProperties' in node && !('maxProperties' in node)) {
      missing.push(`${path}: maxProperties`);
    }
    if (!('description' in node)) missing.push(`${path}: description`);
    const properties = (node['properties'] ?? {}) as Readonly<Record<string, unknown>>;
    for (const [name, property] of Object.entries(properties)) visit(property, `${path}.${name}`);
    if ('items' in node) visit(node['items'], `${path}[]`);
    if ('additionalProperties' in node) visit(node['additionalProperties'], `${path}{}`);
  };
  for (const { kind, spec, status } of Object.values(KINDS)) {
    const schema = customResourceDefinition({ ...KINDS[kind], spec, status });
    const text = JSON.stringify(schema);
    expect(text).not.toContain('x-kubernetes-preserve-unknown-fields');
    const parsed = JSON.parse(text).spec.versions[0].schema.openAPIV3Schema.properties;
    visit(parsed.spec, `${kind}.spec`);
    visit(parsed.status, `${kind}.status`);
  }
  expect(missing).toEqual([]);
});

test('every kubectl get column is a scalar, because lists and objects would print as JSON', () => {
  const unreadable = Object.values(KINDS).flatMap((kind) => {
    const text = JSON.stringify(customResourceDefinition(kind));
    const schema = JSON.parse(text).spec.versions[0].schema.openAPIV3Schema;
    return kind.columns.flatMap(({ name, jsonPath }) => {
      // The CRD has no schema for metadata; the API server defines it.
      if (jsonPath.startsWith('.metadata.')) return [];
      const steps = jsonPath
        .replace(/\[\?.+\]/, '.items')
        .split('.')
        .slice(1);
      const { type } = steps.reduce(
        (node, step) => (step === 'items' ? node.items : node.properties[step]),
        schema,
      );
      return ['string', 'integer'].includes(type) ? [] : [`${kind.kind}: ${name}`];
    });
  });
  expect(unreadable).toEqual([]);
});

test('short names are the documented ones and are unique', () => {
  expect(Object.values(KINDS).map((kind) => kind.shortName)).toEqual([
    'hfc',
    'hfu',
    'hfa',
    'hfs',
    'hfpg',
    'hfsg',
  ]);
});
