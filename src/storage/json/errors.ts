/** The errors of JSON commands. Their prefixes are those of MemoryDB and Valkey. */

/** The message is the complete error reply. Code throws this error only before it has changed a document. */
export class JsonError extends Error {
  readonly code = 'JSON';
}

/** The operation needs more memory or work than a command may use. */
export class JsonBudgetError extends JsonError {}

export const JSON_ERRORS = {
  text: (fault: string, at: number): string => `SYNTAXERR invalid JSON at offset ${at}: ${fault}`,
  path: (fault: string, at: number): string =>
    `SYNTAXERR invalid JSON path at offset ${at}: ${fault}`,
  pattern: (fault: string): string => `SYNTAXERR invalid regular expression: ${fault}`,
  limit: (subject: string, most: number): string => `LIMIT ${subject} exceeds the limit of ${most}`,
  elementType: (expected: string): string => `WRONGTYPE JSON element is not ${expected}`,
  valueType: (expected: string): string => `WRONGTYPE Value is not ${expected}`,
  work: 'LIMIT the JSON command needs too much work; use a more specific path or a smaller value',
  noKey: 'NONEXISTENT Document key does not exist',
  noPath: 'NONEXISTENT JSON path does not exist',
  notRoot: 'SYNTAXERR a new document must be created at the root path',
  index: 'OUTOFBOUNDARIES Array index is out of bounds',
  overflow: 'OVERFLOW the result is not a finite number',
  damaged: 'ERR the JSON document is damaged; delete or replace the key',
} as const;
