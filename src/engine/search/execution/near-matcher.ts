/** Matches an intersection with SLOP or INORDER. */
import type { StepBudget } from '#engine/search/limits.ts';
import type { NearNode } from '#engine/search/query/query.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import { WordTest, wordsIn } from './word-tests.ts';

/** The work units of collecting one position of a word. */
const POSITION_UNITS = 0.25;

/** @param intersection matches the node's operands at any distance. */
export function nearMatcher(context: QueryContext, node: NearNode, intersection: Matcher): Matcher {
  const { budget } = context;
  const tests = node.children.map((child) => new WordTest(child)).filter(({ isEmpty }) => !isEmpty);
  if (tests.length < 2) return intersection;
  const isNear = (doc: number): boolean => {
    const words = wordsIn(context, doc);
    const length = words.reduce((sum, { positions }) => sum + positions.length, 0);
    budget.chargeBounded(length * POSITION_UNITS);
    const lists = tests.map((test) => {
      const list = words
        .flatMap(({ field, text, positions }) =>
          test.accepts(field, text, budget) ? positions : [],
        )
        .sort((a, b) => a - b);
      budget.chargeBounded(list.length * POSITION_UNITS);
      return list;
    });
    // An optional operand may have no position.
    return hasWindow(
      lists.filter(({ length }) => length > 0),
      node,
      budget,
    );
  };
  return { ...intersection, test: (doc) => intersection.test(doc) && isNear(doc) };
}

/** Searches for one position from each ascending list, with at most `slop` other words among them. */
function hasWindow(
  lists: readonly number[][],
  { slop, isInOrder }: NearNode,
  budget: StepBudget,
): boolean {
  if (lists.length < 2) return true;
  const next = lists.map(() => 0);
  for (;;) {
    budget.chargeBounded(lists.length / 8);
    let first = 0;
    let last = -1;
    for (const [i, list] of lists.entries()) {
      if (isInOrder) while (list[next[i]] <= last) next[i]++;
      if (next[i] === list.length) return false;
      if (list[next[i]] < lists[first][next[first]]) first = i;
      last = Math.max(last, list[next[i]]);
    }
    if (last - lists[first][next[first]] - (lists.length - 1) <= slop) return true;
    next[first]++;
  }
}
