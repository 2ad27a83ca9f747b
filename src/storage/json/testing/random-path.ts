/** Generates paths for tests, and finds their matches in a JavaScript value without the path parser. */
import type { Prng } from '#base/prng.ts';
import { isObject, type Json, type JsonObject, pick } from './random-json.ts';

export interface Match {
  readonly parent: Json[] | JsonObject;
  readonly key: string | number;
  readonly value: Json;
}

type Step = readonly [selector: string, choose: (children: Match[]) => Match[]];

function childrenOf(parent: Json): Match[] {
  if (Array.isArray(parent)) return parent.map((value, key) => ({ parent, key, value }));
  return isObject(parent)
    ? Object.entries(parent).map(([key, value]) => ({ parent, key, value }))
    : [];
}

function withDescendants(value: Json): Json[] {
  return [value, ...childrenOf(value).flatMap((child) => withDescendants(child.value))];
}

function randomStep(random: Prng, { key }: Match): Step {
  const exact: Step = [JSON.stringify(key), (all) => all.filter((child) => child.key === key)];
  if (random.chance(0.65)) return exact;
  const elements = (all: Match[]): Match[] => all.filter(({ parent }) => Array.isArray(parent));
  const [start, end] = [random.below(9) - 4, random.below(600) - 200];
  return pick<Step>(random, [
    ['*', (all) => all],
    ['-1', (all) => elements(all).slice(-1)],
    [`${exact[0]},*`, (all) => [...exact[1](all), ...all]],
    [
      `${start}:${end}:2`,
      (all) =>
        elements(all)
          .slice(start, end)
          .filter((_, i) => i % 2 === 0),
    ],
    ['?(@>=1)', (all) => all.filter(({ value }) => typeof value === 'number' && value >= 1)],
    ['?(@.a)', (all) => all.filter(({ value }) => isObject(value) && 'a' in value)],
  ]);
}

export function randomPath(random: Prng, root: Json): { path: string; matches: Match[] } {
  let path = '$';
  let matches = childrenOf([root]);
  do {
    const isRecursive = random.chance(0.15);
    const parents = matches.flatMap(({ value }) =>
      isRecursive ? withDescendants(value) : [value],
    );
    const families = parents.map(childrenOf);
    const candidates = families.flat();
    if (candidates.length === 0) break;
    const [selector, choose] = randomStep(random, pick(random, candidates));
    path += `${isRecursive ? '..' : ''}[${selector}]`;
    matches = families.flatMap(choose);
  } while (random.chance(0.5));
  return { path, matches };
}
