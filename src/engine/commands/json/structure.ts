/** Implements the commands that describe values: JSON.TYPE, JSON.OBJLEN, JSON.OBJKEYS and JSON.RESP. */
import { latin1 } from '#base/bytes.ts';
import { KEY } from '#engine/commands/define.ts';
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import { isContainer, type JsonNode, nameOf } from '#storage/json/document/document.ts';
import { VISIT_COST } from '#storage/json/limits.ts';
import { selectAll } from '#storage/json/path/select.ts';
import { parseNumber } from '#storage/json/text/numbers.ts';
import { unquote } from '#storage/json/text/strings.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, OPTIONAL_PATH } from './command.ts';
import { findForRead, readMatches, requireKind } from './matches.ts';
import { writeNumber } from './scalars.ts';

/** The work of converting a value or a name to an element of the reply. */
const REPLY_COST = 4 * VISIT_COST;

function typeName(node: JsonNode): string {
  const isInteger =
    node.kind === 'number' && typeof parseNumber(node.document.text(node)) === 'bigint';
  return isInteger ? 'integer' : node.kind;
}

function type(call: JsonCall): void {
  const { reply } = call;
  const { isLegacy, segments } = call.path(2);
  const document = call.find();
  const names = document === null ? [] : selectAll(document, segments).map(typeName);
  if (reply.protocol === 3 && replyDialect(call.context) === 'redis') reply.array(1);
  if (document === null || (isLegacy && names.length === 0)) {
    reply.null();
  } else if (isLegacy) {
    reply.bulkLatin1(names[0]);
  } else {
    reply.array(names.length);
    for (const name of names) reply.bulkLatin1(name);
  }
}

function writeName(reply: ReplyWriter, member: JsonNode): void {
  member.document.budget.charge(REPLY_COST);
  reply.bulk(unquote(nameOf(member)));
}

function keys(call: JsonCall): void {
  const { reply } = call;
  const path = call.path(2);
  const { isLegacy, segments } = path;
  const document = findForRead(call, path, 'object');
  const matches = document === null ? [] : selectAll(document, segments);
  if (document === null || (isLegacy && matches.length === 0)) {
    reply.null();
    return;
  }
  const isValkey = replyDialect(call.context) === 'valkey';
  if (!isLegacy) reply.array(matches.length);
  for (const node of isLegacy ? requireKind(matches, 'object').slice(0, 1) : matches) {
    if (node.kind === 'object') {
      reply.array(document.size(node));
      document.forEachChild(node, (member) => writeName(reply, member));
    } else if (isValkey) {
      reply.array(0);
    } else {
      reply.null();
    }
  }
}

/** @param pairsMembers whether a name and its value form an array, as in Valkey. */
function writeResp(reply: ReplyWriter, node: JsonNode, pairsMembers: boolean): void {
  const { document, kind } = node;
  document.budget.charge(REPLY_COST);
  if (isContainer(node)) {
    const isObject = kind === 'object';
    reply.array(1 + document.size(node) * (isObject && !pairsMembers ? 2 : 1));
    reply.simple(isObject ? '{' : '[');
    document.forEachChild(node, (child) => {
      if (isObject && pairsMembers) reply.array(2);
      if (isObject) writeName(reply, child);
      writeResp(reply, child, pairsMembers);
    });
    return;
  }
  const text = document.text(node);
  if (kind === 'string') reply.bulk(unquote(text));
  else if (kind === 'number') writeNumber(reply, text);
  else if (kind === 'boolean') reply.simple(latin1(text));
  else reply.null();
}

const READ = { arity: -2, maxArity: 3, access: 'reads', arguments: [KEY, OPTIONAL_PATH] } as const;

export const jsonTypeCommand = jsonCommand({
  ...READ,
  name: 'json.type',
  summary: 'Returns the types of the values at a path.',
  run: type,
});

export const jsonObjlen = jsonCommand({
  ...READ,
  name: 'json.objlen',
  summary: 'Returns the number of members of each object at a path.',
  run: (call) =>
    readMatches(call, 'object', (object) => call.reply.integer(object.document.size(object))),
});

export const jsonObjkeys = jsonCommand({
  ...READ,
  name: 'json.objkeys',
  summary: 'Returns the member names of each object at a path.',
  run: keys,
});

export const jsonResp = jsonCommand({
  ...READ,
  name: 'json.resp',
  summary: 'Returns the values at a path as nested RESP arrays.',
  run(call) {
    const pairsMembers = replyDialect(call.context) === 'valkey';
    readMatches(call, 'any', (node) => writeResp(call.reply, node, pairsMembers));
  },
});
