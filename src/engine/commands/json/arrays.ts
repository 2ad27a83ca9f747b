/** Implements the JSON commands for arrays. A negative index counts from the end. */
import { KEY } from '#engine/commands/define.ts';
import { compareNodes } from '#storage/json/document/compare.ts';
import { nodeOfText } from '#storage/json/document/document.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import type { JsonValue } from '#storage/json/text/compact.ts';
import { TextOutput } from '#storage/json/text/output.ts';
import { COMMA } from '#storage/json/text/scan.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, OPTIONAL_PATH, PATH, VALUE, VALUES } from './command.ts';
import { readMatches, updateMatches } from './matches.ts';

function absolute(index: number, size: number): number {
  return index < 0 ? index + size : index;
}

function clamp(index: number, most: number): number {
  return Math.max(0, Math.min(index, most));
}

/** Joins the values from argument `first` on with commas. */
function readValues(call: JsonCall, first: number): JsonValue {
  if (first === call.args.count - 1) return call.value(first);
  const out = new TextOutput(call.maxBytes);
  let depth = 0;
  for (let at = first; at < call.args.count; at++) {
    const value = call.value(at);
    if (at > first) out.byte(COMMA);
    out.write(value.text);
    depth = Math.max(depth, value.depth);
  }
  return { text: out.text, depth };
}

export const jsonArrappend = jsonCommand({
  name: 'json.arrappend',
  arity: -4,
  summary: 'Appends values to the arrays at a path and returns their new lengths.',
  access: 'grows',
  arguments: [KEY, PATH, VALUES],
  run(call) {
    const values = readValues(call, 3);
    updateMatches(call, call.path(2), 'array', 'json.arrappend', (array, edit) => {
      edit.append(array, values);
      call.reply.integer(array.document.size(array) + call.args.count - 3);
    });
  },
});

export const jsonArrinsert = jsonCommand({
  name: 'json.arrinsert',
  arity: -5,
  summary: 'Inserts values before an index of the arrays at a path and returns their new lengths.',
  access: 'grows',
  arguments: [KEY, PATH, { name: 'index', type: 'integer' }, VALUES],
  run(call) {
    const wanted = call.integer(3);
    const values = readValues(call, 4);
    updateMatches(call, call.path(2), 'array', 'json.arrinsert', (array, edit) => {
      const size = array.document.size(array);
      const index = absolute(wanted, size);
      if (index < 0 || index > size) throw new JsonError(JSON_ERRORS.index);
      if (index === size) edit.append(array, values);
      else edit.insert(array, index, values);
      call.reply.integer(size + call.args.count - 4);
    });
  },
});

export const jsonArrpop = jsonCommand({
  name: 'json.arrpop',
  arity: -2,
  maxArity: 4,
  summary: 'Removes and returns one element, by default the last, of each array at a path.',
  access: 'shrinks',
  arguments: [
    KEY,
    {
      name: 'position',
      type: 'block',
      flags: ['optional'],
      arguments: [PATH, { name: 'index', type: 'integer', flags: ['optional'] }],
    },
  ],
  run(call) {
    const index = call.integer(3, -1);
    updateMatches(call, call.path(2), 'array', 'json.arrpop', (array, edit) => {
      const { document } = array;
      const size = document.size(array);
      const element = document.element(array, clamp(absolute(index, size), size - 1));
      if (element === null) {
        call.reply.null();
        return;
      }
      edit.remove(element);
      call.reply.bulk(document.text(element));
    });
  },
});

export const jsonArrtrim = jsonCommand({
  name: 'json.arrtrim',
  arity: 5,
  summary: 'Keeps an inclusive range of the arrays at a path and returns their new lengths.',
  access: 'shrinks',
  arguments: [KEY, PATH, { name: 'start', type: 'integer' }, { name: 'stop', type: 'integer' }],
  run(call) {
    const start = call.integer(3);
    const stop = call.integer(4);
    updateMatches(call, call.path(2), 'array', 'json.arrtrim', (array, edit) => {
      const size = array.document.size(array);
      const from = clamp(absolute(start, size), size);
      const to = Math.max(from, clamp(absolute(stop, size) + 1, size));
      edit.removeRange(array, 0, from);
      edit.removeRange(array, to, size);
      call.reply.integer(to - from);
    });
  },
});

export const jsonArrlen = jsonCommand({
  name: 'json.arrlen',
  arity: -2,
  maxArity: 3,
  summary: 'Returns the lengths of the arrays at a path.',
  access: 'reads',
  arguments: [KEY, OPTIONAL_PATH],
  run: (call) =>
    readMatches(call, 'array', (array) => call.reply.integer(array.document.size(array))),
});

export const jsonArrindex = jsonCommand({
  name: 'json.arrindex',
  arity: -4,
  maxArity: 6,
  summary: 'Returns the first index of a value in each array at a path, or -1.',
  access: 'reads',
  arguments: [
    KEY,
    PATH,
    VALUE,
    {
      name: 'range',
      type: 'block',
      flags: ['optional'],
      arguments: [
        { name: 'start', type: 'integer' },
        { name: 'stop', type: 'integer', flags: ['optional'] },
      ],
    },
  ],
  run(call) {
    const wanted = nodeOfText(call.value(3).text, call.budget);
    const start = call.integer(4);
    const stop = call.integer(5);
    const isStrict = call.followsRedis8;
    if (call.isAtLeast8) call.findExisting();
    readMatches(call, 'array', (array) => {
      const size = array.document.size(array);
      const to = stop === 0 ? size : clamp(absolute(stop, size), size);
      let index = clamp(absolute(start, size), size);
      array.document.everyChild(
        array,
        (one) => compareNodes(wanted, one, isStrict) !== 0 && ++index < to,
        index,
      );
      call.reply.integer(index < to ? index : -1);
    });
  },
});
