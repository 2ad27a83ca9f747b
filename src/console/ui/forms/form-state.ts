/** Declares the state that all fields of a form share, and the properties of an input. */
import type { Change, InputError } from '#management/model/objects/change.ts';
import type { Layout } from './layouts.ts';

export interface FormState {
  readonly change: Change;
  readonly layout: Layout;
  readonly errors: readonly InputError[];
  /** Sets the spec field at `path`. Undefined unsets it. */
  readonly set: (path: string, value: unknown) => void;
}

export interface InputProps {
  readonly label: string;
  readonly description: string;
  readonly error: string | undefined;
  readonly value: unknown;
  readonly onChange: (value: unknown) => void;
}

export function isWithin(field: string, parent: string): boolean {
  return field === parent || field.startsWith(`${parent}.`) || field.startsWith(`${parent}[`);
}

/** Returns the errors of a field and of its parts as one text. */
export function errorAt(errors: readonly InputError[], parent: string): string | undefined {
  const lines = errors
    .filter(({ field }) => isWithin(field, parent))
    .map(({ field, message }) => `${field.slice(parent.length)} ${message}`.trim());
  return lines.join('; ') || undefined;
}

/** Returns a scalar as text, and '' for any other value. */
export function textOf(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
