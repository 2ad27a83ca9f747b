/**
 * The reply rules of the two path syntaxes. For JSONPath, the reply has an element for each match, which is null if the
 * match has the wrong type. For a legacy path, the reply is the first result of a read or the last result of a write,
 * and it is an error if there is no result.
 */
import type { JsonDocument, JsonNode } from '#storage/json/document/document.ts';
import { Edit } from '#storage/json/document/edit.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { everyMatch, selectAll, selectDistinct, selectFirst } from '#storage/json/path/select.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import type { TextOutput } from '#storage/json/text/output.ts';
import { CLOSE_ARRAY, COMMA, type Kind, OPEN_ARRAY } from '#storage/json/text/scan.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import type { JsonCall } from './call.ts';

/** Returns the matches of this kind for a legacy path. There is at least one. */
export function requireKind(matches: readonly JsonNode[], kind: Kind | 'any'): readonly JsonNode[] {
  if (matches.length === 0) throw new JsonError(JSON_ERRORS.noPath);
  const fitting = matches.filter((node) => kind === 'any' || node.kind === kind);
  if (fitting.length > 0) return fitting;
  const article = kind === 'array' || kind === 'object' ? 'an' : 'a';
  throw new JsonError(JSON_ERRORS.elementType(`${article} ${kind}`));
}

/** Returns the document that a read of values of this kind applies to, or null if the reply is null. */
export function findForRead(
  call: JsonCall,
  path: Path,
  kind: Kind | 'any',
  keyAt = 1,
): JsonDocument | null {
  const document = call.find(keyAt);
  const needsKey = document === null && kind !== 'any' && !path.isLegacy && call.followsRedis8;
  if (needsKey) throw new JsonError(JSON_ERRORS.noKey);
  return document;
}

/** Runs a read whose key is followed by a path. `write` writes the reply for one match. */
export function readMatches(
  call: JsonCall,
  kind: Kind | 'any',
  write: (node: JsonNode) => void,
  keyAt = 1,
): void {
  const { reply } = call;
  const path = call.path(keyAt + 1);
  const document = findForRead(call, path, kind, keyAt);
  const matches = document === null ? [] : selectAll(document, path.segments);
  const lacksObject = kind === 'object' && path.isLegacy && matches.length === 0;
  if (document === null || (lacksObject && call.followsRedis8)) {
    reply.null();
    return;
  }
  if (path.isLegacy) {
    write(requireKind(matches, kind)[0]);
    return;
  }
  reply.array(matches.length);
  for (const node of matches) {
    if (kind === 'any' || node.kind === kind) write(node);
    else reply.null();
  }
}

/** Runs a write. `update` changes one match and writes its reply. */
export function updateMatches(
  call: JsonCall,
  path: Path,
  kind: Kind,
  event: KeyEvent,
  update: (node: JsonNode, edit: Edit) => void,
): void {
  const { reply } = call;
  const edit = new Edit(call.findExisting(), call.maxBytes);
  const matches = selectDistinct(edit.document, path.segments);
  if (!path.isLegacy) reply.array(matches.length);
  const { length } = reply;
  for (const node of path.isLegacy ? requireKind(matches, kind) : matches) {
    if (path.isLegacy) reply.truncate(length);
    if (node.kind === kind) update(node, edit);
    else reply.null();
  }
  call.commitEdit(edit, event);
}

/** Writes the matches as JSON text. Returns false if a legacy path has no match. */
export function writeMatches(
  document: JsonDocument,
  { isLegacy, segments }: Path,
  out: TextOutput,
): boolean {
  if (isLegacy) {
    const first = selectFirst(document.root, segments);
    if (first !== null) document.write(first, out);
    return first !== null;
  }
  let count = 0;
  out.byte(OPEN_ARRAY);
  everyMatch(document.root, segments, (node) => {
    if (count++ > 0) out.byte(COMMA);
    document.write(node, out);
    return true;
  });
  out.byte(CLOSE_ARRAY);
  return true;
}
