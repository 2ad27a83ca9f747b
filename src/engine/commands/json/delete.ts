/** Implements JSON.DEL, its alias JSON.FORGET, and JSON.CLEAR. */
import { defineCommand, KEY } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import { bytesOf } from '#storage/json/buffers.ts';
import { compareNodes } from '#storage/json/document/compare.ts';
import { type JsonNode, nodeOfText } from '#storage/json/document/document.ts';
import { Edit } from '#storage/json/document/edit.ts';
import { selectDistinct, withoutDescendants } from '#storage/json/path/select.ts';
import type { Kind } from '#storage/json/text/scan.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, OPTIONAL_PATH } from './command.ts';

const EMPTY: Readonly<Record<Kind, string>> = {
  object: '{}',
  array: '[]',
  number: '0',
  string: '""',
  boolean: 'false',
  null: 'null',
};

function remove(call: JsonCall): void {
  const { args, keyspace, reply } = call.context;
  const { segments } = call.path(2);
  const document = call.find();
  if (document === null) {
    reply.integer(0);
  } else if (segments.length === 0) {
    keyspace.delete(args.bytes, args.start(1), args.end(1));
    raise(call.context, 'json.del');
    reply.integer(1);
  } else {
    const edit = new Edit(document, call.maxBytes);
    const matches = withoutDescendants(selectDistinct(document, segments));
    for (const node of matches) edit.remove(node);
    call.commitEdit(edit, 'json.del');
    reply.integer(matches.length);
  }
}

function clear(call: JsonCall): void {
  const { segments } = call.path(2);
  const edit = new Edit(call.findExisting(), call.maxBytes);
  // Only Valkey's module clears strings and booleans, and its clients promise that to their callers.
  const clearsAll = replyDialect(call.context) === 'valkey';
  const isClearable = (node: JsonNode): boolean =>
    (clearsAll || (node.kind !== 'string' && node.kind !== 'boolean')) &&
    compareNodes(node, nodeOfText(bytesOf(EMPTY[node.kind]), call.budget)) !== 0;
  const matches = withoutDescendants(selectDistinct(edit.document, segments)).filter(isClearable);
  for (const node of matches) edit.replace(node, { text: bytesOf(EMPTY[node.kind]), depth: 0 });
  call.commitEdit(edit, 'json.clear');
  call.reply.integer(matches.length);
}

export const jsonDel = jsonCommand({
  name: 'json.del',
  arity: -2,
  maxArity: 3,
  summary: 'Deletes the values at a path, or the key if the path is the root.',
  access: 'shrinks',
  arguments: [KEY, OPTIONAL_PATH],
  run: remove,
});

export const jsonForget = defineCommand({ ...jsonDel, name: 'json.forget' });

export const jsonClear = jsonCommand({
  name: 'json.clear',
  arity: -2,
  maxArity: 3,
  summary: 'Empties the arrays and objects at a path, and sets numbers to 0.',
  access: 'shrinks',
  arguments: [KEY, OPTIONAL_PATH],
  run: clear,
});
