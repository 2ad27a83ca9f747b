/** Implements FUNCTION DUMP and FUNCTION RESTORE, which export and import all libraries in the Redis payload format. */
import { ByteWriter } from '#base/bytes.ts';
import { pureToken, scriptingCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { DamagedError, TooLargeError } from '#storage/rdb/damage.ts';
import { readFunctionPayload, writeFunctionPayload } from '#storage/rdb/function-payload.ts';
import { isPayload } from '#storage/rdb/payload.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { LoadPolicy } from './functions-port.ts';

const POLICIES: ReadonlyMap<string, LoadPolicy> = new Map([
  ['FLUSH', 'flush'],
  ['APPEND', 'append'],
  ['REPLACE', 'replace'],
]);

function runDump({ keyspace, reply }: CommandContext): void {
  const payload = new ByteWriter();
  const libraries = [...keyspace.libraries.read().values()];
  writeFunctionPayload(
    payload,
    libraries.map(({ source }) => source),
  );
  reply.bulk(payload.bytes, 0, payload.length);
}

function runRestore({ args, node, reply }: CommandContext): void {
  if (args.count > 4) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'FUNCTION'));
    return;
  }
  const policy = args.count === 3 ? 'append' : POLICIES.get(args.latin1(3).toUpperCase());
  if (policy === undefined) {
    reply.error(ERRORS.restorePolicy);
    return;
  }
  const sources = sourcesIn(args.bytes, args.start(2), args.end(2));
  if (typeof sources === 'string') {
    reply.error(sources);
    return;
  }
  const added = node.functions.add(sources, policy);
  if (typeof added === 'string') reply.error(added);
  else reply.ok();
}

/** Returns the library sources in a payload, or an error message if the payload is invalid. */
function sourcesIn(bytes: Uint8Array, start: number, end: number): Uint8Array[] | string {
  if (!isPayload(bytes, start, end)) return ERRORS.wrongPayload;
  try {
    const sources = readFunctionPayload(bytes, start, end);
    return sources === 'other' ? ERRORS.notAFunction : sources;
  } catch (error) {
    if (error instanceof DamagedError || error instanceof TooLargeError) {
      return ERRORS.badFunctionPayload;
    }
    throw error;
  }
}

export const functionDump = scriptingCommand({
  name: 'dump',
  arity: 2,
  since: '7.0.0',
  summary: 'Serializes all libraries into a payload for FUNCTION RESTORE in Holdfast or Redis.',
  complexity: 'O(N), N = bytes of the libraries',
  flags: ['noscript'],
  scope: 'keys',
  run: runDump,
});

export const functionRestore = scriptingCommand({
  name: 'restore',
  arity: -3,
  since: '7.0.0',
  summary: 'Loads the libraries in a FUNCTION DUMP payload from Holdfast or Redis.',
  complexity: 'O(N), N = libraries',
  flags: ['write', 'denyoom', 'noscript'],
  categories: ['scripting', 'write'],
  scope: 'keys',
  arguments: [
    { name: 'serialized-value', type: 'string' },
    {
      name: 'policy',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('FLUSH'), pureToken('APPEND'), pureToken('REPLACE')],
    },
  ],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  run: runRestore,
});
