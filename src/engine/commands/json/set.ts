/** Implements JSON.SET, JSON.MSET and JSON.MERGE, the commands that can create documents and members. */
import { KEY, pureToken } from '#engine/commands/define.ts';
import { concat } from '#storage/json/buffers.ts';
import {
  JsonDocument,
  type JsonNode,
  nodeOfText,
  ownPageOf,
} from '#storage/json/document/document.ts';
import { Edit } from '#storage/json/document/edit.ts';
import { merge, withoutNullMembers } from '#storage/json/document/merge.ts';
import { PAGE_BYTES, PageOverlay } from '#storage/json/document/pages.ts';
import { createDocument } from '#storage/json/document/splitter.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { checkAmount, MAX_MATCHES } from '#storage/json/limits.ts';
import {
  coveredBy,
  selectDistinct,
  selectFirst,
  withoutDescendants,
} from '#storage/json/path/select.ts';
import type { Path, Selector } from '#storage/json/path/syntax.ts';
import type { JsonValue } from '#storage/json/text/compact.ts';
import { COLON } from '#storage/json/text/scan.ts';
import type { KeyEvent } from '#storage/keyspace/key-events.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { Change, JsonCall } from './call.ts';
import { checkVectors } from './check-vectors.ts';
import { jsonCommand, PATH, VALUE } from './command.ts';

type Condition = 'NX' | 'XX' | null;

const NAME_SEPARATOR = Uint8Array.of(COLON);
/** The work of planning and applying the change to one key of JSON.MSET. */
const KEY_COST = 2000;

/** Returns the selector of the last segment, if the segment has only one and is not recursive. */
function lastSelector({ segments }: Path): Selector | null {
  const last = segments.at(-1);
  return last?.selectors.length === 1 && !last.isRecursive ? last.selectors[0] : null;
}

/** The values that a path matches, and the objects that lack the member with which the path ends. */
interface Targets {
  readonly matches: readonly JsonNode[];
  readonly vacancies: readonly { readonly object: JsonNode; readonly name: Uint8Array }[];
}

function findTargets(document: JsonDocument, path: Path): Targets {
  const selector = lastSelector(path);
  if (selector?.type !== 'name') {
    return { matches: selectDistinct(document, path.segments), vacancies: [] };
  }
  const matches: JsonNode[] = [];
  const vacancies: Targets['vacancies'][number][] = [];
  for (const object of selectDistinct(document, path.segments.slice(0, -1))) {
    if (object.kind !== 'object') continue;
    const member = document.member(object, selector.name);
    if (member === null) vacancies.push({ object, name: selector.name });
    else matches.push(member);
  }
  return { matches, vacancies };
}

/** Throws unless a null reply is enough to report that the path has no target. */
function refuseMissing(document: JsonDocument, path: Path): void {
  const isIndex = lastSelector(path)?.type === 'index';
  if (isIndex && selectFirst(document.root, path.segments.slice(0, -1))?.kind === 'array') {
    throw new JsonError(JSON_ERRORS.index);
  }
  if (path.isLegacy) throw new JsonError(JSON_ERRORS.noPath);
}

function addMembers(edit: Edit, vacancies: Targets['vacancies'], { text, depth }: JsonValue): void {
  if (vacancies.length === 0) return;
  const member = { text: concat([vacancies[0].name, NAME_SEPARATOR, text]), depth };
  for (const { object } of vacancies) edit.addMembers(object, member, 1);
}

function planNew(call: JsonCall, keyAt: number, path: Path, { text }: JsonValue): Change {
  if (path.segments.length > 0) throw new JsonError(JSON_ERRORS.notRoot);
  return { keyAt, isNew: true, patches: createDocument(text, call.budget, call.maxBytes) };
}

/** Plans to set the path and the value that follow the key. Returns null if there is nothing to set. */
function planSet(
  call: JsonCall,
  keyAt: number,
  document: JsonDocument | null,
  condition: Condition,
): Change | null {
  const path = call.path(keyAt + 1);
  const value = call.value(keyAt + 2);
  if (document === null) return condition === 'XX' ? null : planNew(call, keyAt, path, value);
  // The pages of a replaced key are freed in the background, and are not copied for undo.
  const isLarge = value.text.length > PAGE_BYTES || ownPageOf(document.root) !== null;
  if (path.segments.length === 0 && isLarge && condition !== 'NX')
    return planNew(call, keyAt, path, value);
  const { matches, vacancies } = findTargets(document, path);
  if (matches.length + vacancies.length === 0 && condition !== 'XX') refuseMissing(document, path);
  const edit = new Edit(document, call.maxBytes);
  if (condition !== 'NX') for (const node of matches) edit.replace(node, value);
  if (condition !== 'XX') addMembers(edit, vacancies, value);
  const patches = edit.finish();
  return patches.length === 0 ? null : { keyAt, isNew: false, patches };
}

function readCondition({ args }: JsonCall): Condition {
  if (args.count === 4) return null;
  if (args.count === 5 && args.equalsIgnoreCase(4, 'NX')) return 'NX';
  if (args.count === 5 && args.equalsIgnoreCase(4, 'XX')) return 'XX';
  throw new JsonError(ERRORS.syntax);
}

function set(call: JsonCall): void {
  const condition = readCondition(call);
  const document = call.find();
  const change = planSet(call, 1, document, condition);
  if (change === null) {
    call.reply.null();
    return;
  }
  commitOne(call, { document, change }, 'json.set');
}

/** The last planned change to a key, and the document to which it applies. */
interface Planned {
  readonly document: JsonDocument | null;
  readonly change: Change;
}

/** Returns the document as it will be after the change. */
function preview({ budget }: JsonCall, { document, change }: Planned): JsonDocument {
  const base = change.isNew ? undefined : document?.pages;
  const pages = base instanceof PageOverlay ? base : new PageOverlay(base);
  for (const patch of change.patches) {
    budget.charge(pages.page(patch.page).length);
    pages.apply(patch);
  }
  return new JsonDocument(pages, budget);
}

function commitOne(call: JsonCall, planned: Planned, event: KeyEvent): void {
  checkVectors(call, 1, () => preview(call, planned));
  call.commit([planned.change], event);
  call.reply.ok();
}

function setMany(call: JsonCall): void {
  const { args } = call;
  if (args.count % 3 !== 1) throw new JsonError(ERRORS.wrongArity('json.mset'));
  const planned = new Map<string, Planned>();
  const changes: Change[] = [];
  let patches = 0;
  let bytes = 0;
  for (let keyAt = 1; keyAt < args.count; keyAt += 3) {
    call.budget.charge(KEY_COST + args.length(keyAt));
    const key = args.latin1(keyAt);
    const earlier = planned.get(key);
    const document = earlier === undefined ? call.find(keyAt) : preview(call, earlier);
    const change = planSet(call, keyAt, document, null);
    if (change === null) throw new JsonError(JSON_ERRORS.noPath);
    planned.set(key, { document, change });
    changes.push(change);
    patches += change.patches.length;
    for (const patch of change.patches) bytes += patch.bytes.length;
    checkAmount('the number of changes', patches, MAX_MATCHES);
    checkAmount('the size of the changes in bytes', bytes, call.maxBytes);
  }
  for (const last of planned.values()) {
    checkVectors(call, last.change.keyAt, () => preview(call, last));
  }
  call.commit(changes, 'json.mset');
  call.reply.ok();
}

function mergePatch(call: JsonCall): void {
  const path = call.path(2);
  const { text, depth } = call.value(3);
  const patch = nodeOfText(text, call.budget);
  const document = call.find();
  if (document === null) {
    const change = planNew(call, 1, path, withoutNullMembers(patch, depth));
    commitOne(call, { document, change }, 'json.merge');
    return;
  }
  const { matches, vacancies } = findTargets(document, path);
  if (matches.length + vacancies.length === 0) {
    refuseMissing(document, path);
    call.reply.null();
    return;
  }
  const edit = new Edit(document, call.maxBytes);
  for (const node of withoutDescendants(matches)) {
    if (patch.kind === 'null' && node.parent?.kind === 'object') edit.remove(node);
    else merge(edit, node, patch, depth);
  }
  if (vacancies.length > 0 && patch.kind !== 'null') {
    const isMerged = coveredBy(matches);
    const others = vacancies.filter(({ object }) => !isMerged(object));
    addMembers(edit, others, withoutNullMembers(patch, depth));
  }
  const change = { keyAt: 1, isNew: false, patches: edit.finish() };
  commitOne(call, { document, change }, 'json.merge');
}

export const jsonSet = jsonCommand({
  name: 'json.set',
  arity: -4,
  summary: 'Creates a document, replaces the values at a path, or adds a member.',
  access: 'grows',
  arguments: [
    KEY,
    PATH,
    VALUE,
    {
      name: 'condition',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
  ],
  run: set,
});

export const jsonMset = jsonCommand({
  name: 'json.mset',
  arity: -4,
  summary: 'Sets values in several documents, either all or none.',
  access: 'grows',
  keys: { index: 1, last: -1, step: 3 },
  arguments: [{ name: 'data', type: 'block', flags: ['multiple'], arguments: [KEY, PATH, VALUE] }],
  run: setMany,
});

export const jsonMerge = jsonCommand({
  name: 'json.merge',
  arity: 4,
  summary: 'Applies a merge patch (RFC 7396) to the values at a path.',
  access: 'grows',
  arguments: [KEY, PATH, VALUE],
  run: mergePatch,
});
