/** Implements JSON.GET and JSON.MGET, which return parts of documents as JSON text. */
import { KEY, optionalToken } from '#engine/commands/define.ts';
import type { JsonDocument } from '#storage/json/document/document.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import { checkPathLength } from '#storage/json/path/parser.ts';
import type { Path } from '#storage/json/path/syntax.ts';
import { bytesOf, NO_BYTES } from '#storage/json/buffers.ts';
import { type Layout, writeIndented } from '#storage/json/text/indent.ts';
import type { TextOutput } from '#storage/json/text/output.ts';
import { CLOSE_OBJECT, COLON, COMMA, OPEN_OBJECT } from '#storage/json/text/scan.ts';
import { quote } from '#storage/json/text/strings.ts';
import { JSON_TYPE_NAME } from '#storage/keyspace/record.ts';
import type { JsonCall } from './call.ts';
import { jsonCommand, PATH } from './command.ts';
import { writeMatches } from './matches.ts';

const LAYOUT_OPTIONS = [
  { name: 'indent', token: 'INDENT' },
  { name: 'newline', token: 'NEWLINE' },
  { name: 'space', token: 'SPACE' },
] as const;

interface Request {
  readonly layout: Layout | null;
  /** The argument number of each path. */
  readonly pathsAt: readonly number[];
}

function readRequest({ args }: JsonCall): Request {
  let layout: Layout | null = null;
  let pathBytes = 0;
  const pathsAt: number[] = [];
  for (let at = 2; at < args.count; at++) {
    const option = LAYOUT_OPTIONS.find(({ token }) => args.equalsIgnoreCase(at, token));
    if (option !== undefined && at + 1 < args.count) {
      layout ??= { indent: NO_BYTES, newline: NO_BYTES, space: NO_BYTES };
      layout[option.name] = args.view(++at);
    } else if (!args.equalsIgnoreCase(at, 'NOESCAPE')) {
      pathBytes += Math.max(1, args.length(at));
      checkPathLength(pathBytes);
      pathsAt.push(at);
    }
  }
  return { layout, pathsAt: pathsAt.length === 0 ? [args.count] : pathsAt };
}

function writeExisting(document: JsonDocument, path: Path, out: TextOutput): void {
  if (!writeMatches(document, path, out)) throw new JsonError(JSON_ERRORS.noPath);
}

/** Writes an object with a member for each path. One JSONPath makes all the paths follow its rules. */
function writeByPath(
  document: JsonDocument,
  paths: ReadonlyMap<string, Path>,
  out: TextOutput,
): void {
  const isLegacy = paths.values().every((path) => path.isLegacy);
  let separator = OPEN_OBJECT;
  for (const [name, { segments }] of paths) {
    out.byte(separator);
    out.write(quote(bytesOf(name)));
    out.byte(COLON);
    writeExisting(document, { isLegacy, segments }, out);
    separator = COMMA;
  }
  out.byte(CLOSE_OBJECT);
}

function get(call: JsonCall): void {
  const { args, reply } = call;
  const { layout, pathsAt } = readRequest(call);
  const paths = pathsAt.map((at) => call.path(at));
  const document = call.find();
  if (document === null) {
    reply.null();
    return;
  }
  const out = call.output();
  if (paths.length === 1) writeExisting(document, paths[0], out);
  else writeByPath(document, new Map(pathsAt.map((at, i) => [args.latin1(at), paths[i]])), out);
  if (layout === null) {
    reply.bulk(out.text);
    return;
  }
  const indented = call.output();
  writeIndented(out.text, layout, indented, call.budget);
  reply.bulk(indented.text);
}

function getMany(call: JsonCall): void {
  const { args, keyspace, reply } = call.context;
  const path = call.path(args.count - 1);
  reply.array(args.count - 2);
  for (let at = 1; at < args.count - 1 && !reply.overflowed; at++) {
    const isDocument = keyspace.find(args.bytes, args.start(at), args.end(at)) === JSON_TYPE_NAME;
    const out = call.output();
    if (isDocument && writeMatches(call.found(), path, out)) reply.bulk(out.text);
    else reply.null();
  }
}

export const jsonGet = jsonCommand({
  name: 'json.get',
  arity: -2,
  summary: 'Returns the values at one or more paths as JSON text.',
  access: 'reads',
  arguments: [
    KEY,
    ...LAYOUT_OPTIONS.map(
      (option) => ({ ...option, type: 'string', flags: ['optional'] }) as const,
    ),
    optionalToken('NOESCAPE'),
    { ...PATH, flags: ['optional', 'multiple'] },
  ],
  run: get,
});

export const jsonMget = jsonCommand({
  name: 'json.mget',
  arity: -3,
  summary: 'Returns the values at a path in several documents.',
  access: 'reads',
  keys: { index: 1, last: -2, step: 1 },
  arguments: [{ ...KEY, flags: ['multiple'] }, PATH],
  run: getMany,
});
