/** Formats a list for a message. A long list is truncated and ends with the number of omitted items. */

/** Leaves space for the rest of a condition's message. */
const MAX_CHARACTERS = 600;

/** Returns `a, b, c` or `a, b and 498 more`. The first item is always included, however long it is. */
export function truncatedList(items: readonly string[], separator = ', '): string {
  let text = '';
  for (const [at, item] of items.entries()) {
    const longer = at === 0 ? item : text + separator + item;
    if (at > 0 && longer.length > MAX_CHARACTERS) return `${text} and ${items.length - at} more`;
    text = longer;
  }
  return text;
}
