/** Implements the JSON commands for numbers, strings and booleans. */
import { latin1 } from '#base/bytes.ts';
import { KEY } from '#engine/commands/define.ts';
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import { bytesOf } from '#storage/json/buffers.ts';
import type { JsonNode } from '#storage/json/document/document.ts';
import { Edit } from '#storage/json/document/edit.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { selectDistinct } from '#storage/json/path/select.ts';
import { compute, type Operation, parseNumber } from '#storage/json/text/numbers.ts';
import { kindOf } from '#storage/json/text/scan.ts';
import { unquote } from '#storage/json/text/strings.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, OPTIONAL_PATH, PATH, VALUE } from './command.ts';
import { readMatches, requireKind, updateMatches } from './matches.ts';

function readLastValue(call: JsonCall, kind: 'number' | 'string'): Uint8Array {
  const { text } = call.value(call.args.count - 1);
  if (kindOf(text[0]) !== kind) throw new JsonError(JSON_ERRORS.valueType(`a ${kind}`));
  return text;
}

export function writeNumber(reply: ReplyWriter, text: Uint8Array): void {
  const value = parseNumber(text);
  if (typeof value === 'bigint') reply.integer(value);
  else reply.double(value);
}

function calculate(call: JsonCall, operation: Operation, event: KeyEvent): void {
  const { reply } = call;
  const { isLegacy, segments } = call.path(2);
  const operand = parseNumber(readLastValue(call, 'number'));
  const edit = new Edit(call.findExisting(), call.maxBytes);
  const matches = selectDistinct(edit.document, segments);
  const results = (isLegacy ? requireKind(matches, 'number') : matches).map((node) => {
    if (node.kind !== 'number') return 'null';
    const result = compute(operation, parseNumber(node.document.text(node)), operand);
    edit.replace(node, { text: bytesOf(result), depth: 0 });
    return result;
  });
  call.commitEdit(edit, event);
  if (reply.protocol === 2 || replyDialect(call.context) === 'valkey') {
    reply.bulkLatin1(isLegacy ? results[results.length - 1] : `[${results.join(',')}]`);
    return;
  }
  reply.array(results.length);
  for (const result of results) {
    if (result === 'null') reply.null();
    else writeNumber(reply, bytesOf(result));
  }
}

function lengthOf(string: JsonNode): number {
  return unquote(string.document.text(string)).length;
}

export const jsonNumincrby = jsonCommand({
  name: 'json.numincrby',
  arity: 4,
  summary: 'Adds to the numbers at a path and returns the results.',
  access: 'grows',
  arguments: [KEY, PATH, { name: 'number', type: 'double' }],
  run: (call) => calculate(call, 'add', 'json.numincrby'),
});

export const jsonNummultby = jsonCommand({
  name: 'json.nummultby',
  arity: 4,
  summary: 'Multiplies the numbers at a path and returns the results.',
  access: 'grows',
  arguments: [KEY, PATH, { name: 'number', type: 'double' }],
  run: (call) => calculate(call, 'multiply', 'json.nummultby'),
});

export const jsonStrappend = jsonCommand({
  name: 'json.strappend',
  arity: -3,
  maxArity: 4,
  summary: 'Appends to the strings at a path and returns their new lengths in bytes.',
  access: 'grows',
  arguments: [KEY, OPTIONAL_PATH, VALUE],
  run(call) {
    const { count } = call.args;
    const quoted = readLastValue(call, 'string');
    const addedBytes = unquote(quoted).length;
    updateMatches(
      call,
      call.path(count === 4 ? 2 : count),
      'string',
      'json.strappend',
      (string, edit) => {
        edit.appendString(string, quoted);
        call.reply.integer(lengthOf(string) + addedBytes);
      },
    );
  },
});

export const jsonStrlen = jsonCommand({
  name: 'json.strlen',
  arity: -2,
  maxArity: 3,
  summary: 'Returns the lengths in bytes of the strings at a path.',
  access: 'reads',
  arguments: [KEY, OPTIONAL_PATH],
  run: (call) => readMatches(call, 'string', (string) => call.reply.integer(lengthOf(string))),
});

export const jsonToggle = jsonCommand({
  name: 'json.toggle',
  arity: -2,
  maxArity: 3,
  summary: 'Negates the booleans at a path and returns their new values.',
  access: 'grows',
  arguments: [KEY, OPTIONAL_PATH],
  run(call) {
    const path = call.path(2);
    updateMatches(call, path, 'boolean', 'json.toggle', (node, edit) => {
      const value = latin1(node.document.text(node)) === 'false';
      edit.replace(node, { text: bytesOf(String(value)), depth: 0 });
      if (path.isLegacy) call.reply.bulkLatin1(String(value));
      else call.reply.integer(Number(value));
    });
  },
});
