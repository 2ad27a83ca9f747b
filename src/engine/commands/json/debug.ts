/** Implements JSON.DEBUG, which measures documents. */
import { defineCommand, KEY } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import { isContainer, type JsonNode } from '#storage/json/document/document.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, OPTIONAL_PATH, SINCE } from './command.ts';
import { readMatches } from './matches.ts';

const KEY_AT = 2;

function countDescendants(node: JsonNode): number {
  if (!isContainer(node)) return 0;
  let count = 0;
  node.document.forEachChild(node, (child) => {
    count += 1 + countDescendants(child);
  });
  return count;
}

function greatestDepth(node: JsonNode): number {
  if (!isContainer(node)) return node.depth;
  let { depth } = node;
  node.document.forEachChild(node, (child) => {
    depth = Math.max(depth, greatestDepth(child));
  });
  return depth;
}

function measure(call: JsonCall, measureOf: (node: JsonNode) => number): void {
  readMatches(call, 'any', (node) => call.reply.integer(measureOf(node)), KEY_AT);
}

const SUBCOMMAND = {
  arity: -3,
  maxArity: 4,
  access: 'reads',
  keys: { index: KEY_AT, last: 0, step: 1 },
  arguments: [KEY, OPTIONAL_PATH],
} as const;

const memory = jsonCommand({
  ...SUBCOMMAND,
  name: 'memory',
  summary: 'Returns the memory of a document, or the text size of the values at a path, in bytes.',
  run(call) {
    const { keyspace } = call.context;
    measure(call, (node) =>
      node.parent === null ? keyspace.memoryOfFound() : node.document.text(node).length,
    );
  },
});

const fields = jsonCommand({
  ...SUBCOMMAND,
  name: 'fields',
  summary: 'Counts the values that are nested in each value at a path. A scalar counts as 1.',
  run: (call) => measure(call, (node) => (isContainer(node) ? countDescendants(node) : 1)),
});

const depth = jsonCommand({
  ...SUBCOMMAND,
  name: 'depth',
  arity: 3,
  summary: 'Returns the length of the longest path in a document.',
  arguments: [KEY],
  run: (call) => measure(call, greatestDepth),
});

const help = helpOf({
  container: 'json.debug',
  group: 'json',
  since: SINCE,
  categories: ['json'],
  lines: [
    'MEMORY <key> [<path>]',
    '    Return the size of the values in bytes.',
    'FIELDS <key> [<path>]',
    '    Return the number of nested values.',
    'DEPTH <key>',
    '    Return the length of the longest path.',
  ],
});

export const jsonDebug = defineCommand({
  name: 'json.debug',
  arity: -2,
  group: 'json',
  since: SINCE,
  summary: 'Groups the commands that measure JSON documents.',
  complexity: 'See the subcommands',
  flags: [],
  categories: ['json'],
  keys: [],
  scope: 'none',
  subcommands: [memory, fields, depth, help],
});
