/** Finds the values that a path matches, in the order of RFC 9535. The search is depth-first. */
import { compareNodes } from '#storage/json/document/compare.ts';
import {
  isContainer,
  type JsonDocument,
  type JsonNode,
  nodeOfText,
  type NodeVisitor,
} from '#storage/json/document/document.ts';
import { checkAmount, MAX_ANCESTORS, MAX_MATCHES, VISIT_COST } from '#storage/json/limits.ts';
import { unquote } from '#storage/json/text/strings.ts';
import { matchesPattern } from './pattern.ts';
import type { Comparison, Condition, Operand, Segment, Selector, Slice } from './syntax.ts';

/** Visits each match. Returns false if the visitor stopped. */
export function everyMatch(
  node: JsonNode,
  segments: readonly Segment[],
  visit: NodeVisitor,
  at = 0,
): boolean {
  if (at === segments.length) return visit(node);
  const { selectors, isRecursive, testsScalars } = segments[at];
  if (!isContainer(node)) {
    const isMatch =
      testsScalars === true &&
      selectors.some((selector) => selector.type === 'filter' && holds(selector.condition, node));
    return !isMatch || everyMatch(node, segments, visit, at + 1);
  }
  const next: NodeVisitor = (child) => everyMatch(child, segments, visit, at + 1);
  for (const selector of selectors) if (!everySelected(node, selector, next)) return false;
  return (
    !isRecursive ||
    node.document.everyChild(node, (child) => everyMatch(child, segments, visit, at))
  );
}

export function selectAll(document: JsonDocument, segments: readonly Segment[]): JsonNode[] {
  const matches: JsonNode[] = [];
  // A match keeps its ancestors on the heap, and shares some of them with the previous match.
  const lineage: JsonNode[] = [];
  let retained = 0;
  everyMatch(document.root, segments, (node) => {
    checkAmount('the number of matches', matches.push(node), MAX_MATCHES);
    for (let up = node.parent; up !== null && lineage[up.depth] !== up; up = up.parent) {
      lineage[up.depth] = up;
      checkAmount('the number of containers around the matches', ++retained, MAX_ANCESTORS);
    }
    document.budget.charge(2 * VISIT_COST * node.depth);
    return true;
  });
  return matches;
}

/** Like {@link selectAll}, but returns a value only once if the path matches it several times. */
export function selectDistinct(document: JsonDocument, segments: readonly Segment[]): JsonNode[] {
  const matches = selectAll(document, segments);
  if (matches.length < 2) return matches;
  return [...new Map(matches.map((node) => [locationOf(node), node])).values()];
}

export function selectFirst(start: JsonNode, segments: readonly Segment[]): JsonNode | null {
  let first: JsonNode | null = null;
  everyMatch(start, segments, (node) => {
    first = node;
    return false;
  });
  return first;
}

/** Drops the nodes that are inside another of the nodes. */
export function withoutDescendants(nodes: readonly JsonNode[]): readonly JsonNode[] {
  if (nodes.length < 2) return nodes;
  const isCovered = coveredBy(nodes);
  return nodes.filter(({ parent }) => !isCovered(parent));
}

/** Returns a test for whether a node is one of `nodes` or inside one of them. */
export function coveredBy(nodes: readonly JsonNode[]): (node: JsonNode | null) => boolean {
  const locations = new Set(nodes.map(locationOf));
  const isCovered = (node: JsonNode | null): boolean =>
    node !== null && (locations.has(locationOf(node)) || isCovered(node.parent));
  return isCovered;
}

function locationOf({ page, start }: JsonNode): string {
  return `${page.id}:${start}`;
}

function everySelected(node: JsonNode, selector: Selector, visit: NodeVisitor): boolean {
  const { document, kind } = node;
  document.budget.charge(VISIT_COST);
  switch (selector.type) {
    case 'name':
      return kind !== 'object' || visitIfFound(document.member(node, selector.name), visit);
    case 'index': {
      if (kind !== 'array') return true;
      const index = selector.index < 0 ? selector.index + document.size(node) : selector.index;
      return visitIfFound(document.element(node, index), visit);
    }
    case 'slice':
      return kind !== 'array' || everyInSlice(node, selector, visit);
    case 'wildcard':
      return document.everyChild(node, visit);
    default:
      return document.everyChild(
        node,
        (child) => !holds(selector.condition, child) || visit(child),
      );
  }
}

function visitIfFound(node: JsonNode | null, visit: NodeVisitor): boolean {
  return node === null || visit(node);
}

function everyInSlice(array: JsonNode, { start, end, step }: Slice, visit: NodeVisitor): boolean {
  const { document } = array;
  const size = document.size(array);
  const lowest = step > 0 ? 0 : -1;
  const bound = (index: number): number =>
    Math.min(Math.max(index < 0 ? index + size : index, lowest), size + lowest);
  const from = bound(start ?? -step * Infinity);
  const to = bound(end ?? step * Infinity);
  let index = from;
  if (step < 0) {
    while (index > to && visitIfFound(document.element(array, index), visit)) index += step;
    return index <= to;
  }
  let continues = true;
  const visitInStep: NodeVisitor = (child) => {
    if ((index - from) % step === 0) continues = visit(child);
    return continues && ++index < to;
  };
  if (from < to) document.everyChild(array, visitInStep, from);
  return continues;
}

function holds(condition: Condition, node: JsonNode): boolean {
  node.document.budget.charge(VISIT_COST);
  switch (condition.type) {
    case 'and':
      return condition.conditions.every((part) => holds(part, node));
    case 'or':
      return condition.conditions.some((part) => holds(part, node));
    case 'not':
      return !holds(condition.condition, node);
    case 'exists':
      return someValue(condition.operand, node, () => true);
    default: {
      const { operator, left, right } = condition;
      const other = firstValue(right, node);
      const isMet = other !== null && someValue(left, node, (one) => compare(operator, one, other));
      return operator === '!=' ? !isMet : isMet;
    }
  }
}

function someValue(operand: Operand, node: JsonNode, test: (value: JsonNode) => boolean): boolean {
  const { budget, root } = node.document;
  if (operand.type === 'literal') return test(nodeOfText(operand.text, budget));
  const start = operand.type === 'root' ? root : node;
  return !everyMatch(start, operand.segments, (value) => !test(value));
}

function firstValue(operand: Operand, node: JsonNode): JsonNode | null {
  const { budget, root } = node.document;
  if (operand.type === 'literal') return nodeOfText(operand.text, budget);
  return selectFirst(operand.type === 'root' ? root : node, operand.segments);
}

/** For `!=`, returns whether the values are equal. */
function compare(operator: Comparison['operator'], left: JsonNode, right: JsonNode): boolean {
  if (operator === '=~') {
    if (left.kind !== 'string' || right.kind !== 'string') return false;
    const [subject, pattern] = [left, right].map((node) => unquote(node.document.text(node)));
    return matchesPattern(pattern, subject, left.document.budget);
  }
  const order = compareNodes(left, right);
  if (order < 0) return operator.startsWith('<');
  if (order > 0) return operator.startsWith('>');
  return order === 0 && operator.endsWith('=');
}
