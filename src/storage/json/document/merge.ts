/** Applies a JSON merge patch (RFC 7396). */
import type { JsonValue } from '#storage/json/text/compact.ts';
import { TextOutput } from '#storage/json/text/output.ts';
import { CLOSE_OBJECT, COLON, COMMA, OPEN_OBJECT } from '#storage/json/text/scan.ts';
import { type JsonNode, nameOf } from './document.ts';
import type { Edit } from './edit.ts';

/** @param depth the depth of `patch`, or of its deepest sibling. */
export function merge(edit: Edit, target: JsonNode, patch: JsonNode, depth: number): void {
  if (target.kind !== 'object' || patch.kind !== 'object') {
    edit.replace(target, withoutNullMembers(patch, depth));
    return;
  }
  const added = new TextOutput();
  let count = 0;
  patch.document.forEachChild(patch, (change) => {
    const member = target.document.member(target, nameOf(change));
    if (member === null) {
      if (change.kind !== 'null') writeMember(change, count++, added);
    } else if (change.kind === 'null') {
      edit.remove(member);
    } else {
      merge(edit, member, change, depth - 1);
    }
  });
  if (count > 0) edit.addMembers(target, { text: added.text, depth: depth - 1 }, count);
}

/** Returns the result of merging a patch into a value that is not an object, or that does not exist. */
export function withoutNullMembers(patch: JsonNode, depth: number): JsonValue {
  if (patch.kind !== 'object') return { text: patch.document.text(patch), depth };
  const out = new TextOutput();
  writeObject(patch, out);
  return { text: out.text, depth };
}

function writeObject(object: JsonNode, out: TextOutput): void {
  let count = 0;
  out.byte(OPEN_OBJECT);
  object.document.forEachChild(object, (member) => {
    if (member.kind !== 'null') writeMember(member, count++, out);
  });
  out.byte(CLOSE_OBJECT);
}

function writeMember(member: JsonNode, index: number, out: TextOutput): void {
  if (index > 0) out.byte(COMMA);
  out.write(nameOf(member));
  out.byte(COLON);
  if (member.kind === 'object') writeObject(member, out);
  else member.document.write(member, out);
}
