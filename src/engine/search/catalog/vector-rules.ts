/**
 * Decides whether a write may store a value in a field that an index treats as a vector. One accepting index is enough,
 * so that indexes of two sizes can cover a field while an application changes its embedding model.
 */
import { parsePath } from '#storage/json/path/parser.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { quoted } from '#engine/search/errors.ts';
import { FLOAT32 } from '#engine/search/schema/element-types.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';

/** A vector field of one index. */
interface Use {
  readonly prefixes: readonly string[];
  readonly dimensions: number;
  /** The index accepts any value, because the rules cover only FLOAT32 vectors in indexes without a FILTER. */
  readonly isUnchecked: boolean;
}

function startsWith(bytes: Uint8Array, start: number, end: number, prefix: string): boolean {
  if (prefix.length > end - start) return false;
  for (let i = 0; i < prefix.length; i++) {
    if (bytes[start + i] !== prefix.charCodeAt(i)) return false;
  }
  return true;
}

function covers({ prefixes }: Use, key: Uint8Array, start: number, end: number): boolean {
  for (let i = 0; i < prefixes.length; i++) {
    if (startsWith(key, start, end, prefixes[i])) return true;
  }
  return false;
}

/** The vector fields of all indexes that read the same hash field or JSON path. */
export class VectorRule {
  readonly identifier: string;
  readonly uses: Use[] = [];
  /** The total length of the prefixes, which bounds the work of {@link covers}. */
  prefixBytes = 0;
  #path: Path | null = null;

  constructor(identifier: string) {
    this.identifier = identifier;
  }

  /** The identifier as a JSON path. */
  get path(): Path {
    this.#path ??= parsePath(this.identifier);
    return this.#path;
  }

  isNamed(name: Uint8Array, start: number, end: number): boolean {
    return end - start === this.identifier.length && startsWith(name, start, end, this.identifier);
  }

  covers(key: Uint8Array, start: number, end: number): boolean {
    return this.uses.some((use) => covers(use, key, start, end));
  }

  /**
   * Returns the error for a value in this key, or null if the value is allowed.
   *
   * @param elements the length of the vector; NaN unless all its elements are finite numbers
   */
  refusal(key: Uint8Array, start: number, end: number, elements: number): string | null {
    // Object mappers store an empty value for a vector that has not been computed yet.
    if (elements === 0) return null;
    let expected = 0;
    for (let i = 0; i < this.uses.length; i++) {
      if (!covers(this.uses[i], key, start, end)) continue;
      expected = this.uses[i].dimensions;
      if (elements === expected || this.uses[i].isUnchecked) return null;
    }
    if (expected === 0) return null;
    const found = Number.isInteger(elements) ? `, not ${elements}` : '';
    return `ERR invalid vector in ${quoted(this.identifier)}: a search index requires ${expected} finite FLOAT32 elements${found}`;
  }
}

export function vectorRules(
  indexes: readonly { readonly schema: IndexSchema }[],
  keyType: IndexSchema['keyType'],
): VectorRule[] {
  const rules = new Map<string, VectorRule>();
  for (const { schema } of indexes) {
    if (schema.keyType !== keyType) continue;
    for (const field of schema.fields) {
      if (field.type !== 'VECTOR') continue;
      const rule = rules.get(field.identifier) ?? new VectorRule(field.identifier);
      const isUnchecked = field.elementType !== FLOAT32 || schema.filter !== null;
      rule.uses.push({ prefixes: schema.prefixes, dimensions: field.dimensions, isUnchecked });
      rule.prefixBytes += schema.prefixes.join().length;
      rules.set(field.identifier, rule);
    }
  }
  return [...rules.values()];
}
