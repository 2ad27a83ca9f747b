/** Prints the syntax tree of a query for FT.EXPLAIN and FT.EXPLAINCLI. */
import type { Argument } from './argument.ts';
import { ArgumentReader } from './argument-reader.ts';
import { SearchOptions } from './plans/search-options.ts';
import type { Bound, PatternNode, QueryNode } from './query/query.ts';
import type { Field, IndexSchema } from './schema/schema.ts';
import { formatNumber } from './text/numbers.ts';

/** Each term is printed once for each field, so long names and terms are cut. */
const MAX_SHOWN_BYTES = 128;

/** Returns Latin-1 lines. `args` is the whole command. */
export function explain(args: readonly Argument[], schema: IndexSchema): string[] {
  const { filter, knn } = new SearchOptions(new ArgumentReader(args, 2), schema).query;
  const lines: string[] = [];
  if (knn === null) print(filter, '', lines);
  else printBlock(`VECTOR KNN ${knn.k} ${nameOf(knn.field)} AS ${knn.alias}`, [filter], '', lines);
  return lines;
}

function print(node: QueryNode, indent: string, lines: string[]): void {
  if ('children' in node) printBlock(labelOf(node), node.children, indent, lines);
  else if ('child' in node) printBlock(labelOf(node), [node.child], indent, lines);
  else lines.push(indent + labelOf(node));
}

function printBlock(
  label: string,
  children: readonly QueryNode[],
  indent: string,
  lines: string[],
): void {
  lines.push(`${indent}${label} {`);
  for (const child of children) print(child, `${indent}  `, lines);
  lines.push(`${indent}}`);
}

function labelOf(node: QueryNode): string {
  switch (node.kind) {
    case 'all':
      return '<WILDCARD>';
    case 'and':
      return 'INTERSECT';
    case 'near':
      return `INTERSECT SLOP ${node.slop === Infinity ? -1 : node.slop}${node.isInOrder ? ' INORDER' : ''}`;
    case 'radius':
      return `GEO ${nameOf(node.field)} {${node.center.longitude},${node.center.latitude} --> ${formatNumber(node.meters)} m}`;
    case 'shape':
      return `GEOSHAPE {${nameOf(node.field)} ${node.relation}}`;
    case 'or':
      return 'UNION';
    case 'not':
    case 'optional':
      return node.kind.toUpperCase();
    case 'weight':
      return `WEIGHT ${node.weight}`;
    case 'missing':
      return `ISMISSING{${nameOf(node.field)}}`;
    case 'keys':
      return `INKEYS ${node.keys.length}`;
    case 'word':
      return `${nameOf(node.field)}:${node.reduce === null ? '' : '+'}${shown(node.text)}`;
    case 'phrase':
      return `${nameOf(node.field)}:EXACT{${node.words.map(shown).join(' ')}}`;
    case 'tags':
      return `TAG:${nameOf(node.field)} {${node.tags.map(shown).join(' | ')}}`;
    case 'pattern':
      return `${nameOf(node.field)}:${modeOf(node)}{${shown(node.text)}}`;
    case 'range':
      return `NUMERIC {${formatNumber(node.min.value)} ${operatorOf(node.min)} ${nameOf(node.field)} ${operatorOf(node.max)} ${formatNumber(node.max.value)}}`;
    default:
      return `VECTOR_RANGE {${nameOf(node.field)} <= ${formatNumber(node.radius)}}`;
  }
}

function shown(text: string): string {
  return text.length > MAX_SHOWN_BYTES ? `${text.slice(0, MAX_SHOWN_BYTES)}...` : text;
}

function nameOf(field: Field): string {
  return `@${shown(field.name)}`;
}

function modeOf({ mode, edits }: PatternNode): string {
  return mode === 'fuzzy' ? `FUZZY${edits}` : mode.toUpperCase();
}

function operatorOf(bound: Bound): string {
  return bound.isExclusive ? '<' : '<=';
}
