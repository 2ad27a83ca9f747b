/** Lists in sentences for people: whole while they are short, else their beginning and how much more there is. */

/** Leaves room for a sentence around the list in a condition's message. */
const MOST_CHARACTERS = 600;

/** `a, b, c`, or `a, b and 498 more`. At least one item is named, however long it is. */
export function andMore(items: readonly string[], separator = ', '): string {
  let text = '';
  for (const [at, item] of items.entries()) {
    const longer = at === 0 ? item : text + separator + item;
    if (at > 0 && longer.length > MOST_CHARACTERS) return `${text} and ${items.length - at} more`;
    text = longer;
  }
  return text;
}
