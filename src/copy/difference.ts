/** Describes how a key, a function library or an index differs. Descriptions contain names, but no values. */
import { quote } from '#base/printable.ts';
import type { Key } from './client/client.ts';

export interface Difference {
  readonly kind: 'missing' | 'extra' | 'type' | 'value' | 'expiry' | 'unknown';
  /** The first part that differs. Absent for a missing or extra object. */
  readonly detail?: string;
}

export function describeKey({ database, name }: Key): string {
  return `key ${quote(name)} in database ${database}`;
}
