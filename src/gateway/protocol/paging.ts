/** Splits lists into pages. A token holds the key of the last item, so a concurrent change skips no other item. */
import { invalidValue } from './fault.ts';

export interface PageRequest {
  readonly MaxResults?: number | undefined;
  readonly NextToken?: string | undefined;
}

const TOKEN_PREFIX = 'after:';

/** Returns the requested page of `items` in the order of their unique keys, and the token for the next page. */
export function page<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => string,
  { MaxResults, NextToken = '' }: PageRequest,
  maxSize = 100,
): [items: Item[], nextToken: string | undefined] {
  const size = Math.min(MaxResults ?? maxSize, maxSize);
  if (size < 1) throw invalidValue('MaxResults must be at least 1');
  const token = NextToken === '' ? TOKEN_PREFIX : Buffer.from(NextToken, 'base64url').toString();
  if (!token.startsWith(TOKEN_PREFIX)) throw invalidValue('NextToken is not from an earlier reply');
  const after = token.slice(TOKEN_PREFIX.length);
  const rest = items
    .filter((item) => keyOf(item) > after)
    .toSorted((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
  if (rest.length <= size) return [rest, undefined];
  const next = Buffer.from(TOKEN_PREFIX + keyOf(rest[size - 1])).toString('base64url');
  return [rest.slice(0, size), next];
}
