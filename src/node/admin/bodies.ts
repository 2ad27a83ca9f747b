/**
 * Validates the bodies and queries of admin requests, so that an error names the field and the rule. Unknown fields are
 * ignored, because the operator may be newer than the member.
 */
import * as v from 'valibot';
import {
  CAPTURE_NAME,
  CHANGE_OPS,
  MAX_CAPTURES,
  MAX_GROUPS,
  MAX_PARTITIONS,
  MAX_PREFIXES,
  MAX_UNIT_VALUE_BYTES,
} from '#base/capture/limits.ts';
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';
import { MAX_PAGE_BYTES } from '#storage/feed/page.ts';
import { MAX_STATE_BYTES, STREAM_NAME } from '#storage/following/state.ts';
import type { FollowingRequest } from './handler.ts';

/** A valid body, or all of its validation errors. */
export type Body<T> = { readonly value: T } | { readonly problems: readonly string[] };

type Schema<T> = v.GenericSchema<unknown, T>;
type Fields = Record<string, unknown>;

/** The maximum number of file bytes in one admin request or response. */
const MAX_PIECE_BYTES = 4 * 1024 * 1024;
/** A cluster has at most 500 shards of 7 members, and more while members are replaced. */
const MAX_MEMBERS = 8192;
const MAX_EXTERNAL_NAMES = 8;
const MAX_USERS = 200;
const MAX_PARAMETERS = 100;
const MAX_PARAMETER_LENGTH = 256;
const MAX_ACCESS_STRING = 4096;
const MAX_TOKEN_SUBJECTS = 1000;
const MAX_TOKEN_KEYS = 100;
const MAX_STOP_MESSAGE = 16_384;

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

const anyObject = v.custom<Fields>(isObject, 'must be an object');

function filtered(fields: Fields, keeps: (value: unknown) => boolean): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => keeps(value)));
}

/** A null field counts as absent. */
function object<const Entries extends v.ObjectEntries>(
  entries: Entries,
): Schema<v.InferOutput<v.ObjectSchema<Entries, undefined>>> {
  return v.pipe(
    anyObject,
    v.transform((fields): unknown => filtered(fields, (value) => value !== null)),
    v.object(entries, 'is required') as Schema<v.InferOutput<v.ObjectSchema<Entries, undefined>>>,
  );
}

function text(pattern: RegExp, rule: string, maxLength = 1024): Schema<string> {
  const message = `must be ${rule}`;
  return v.pipe(v.string(message), v.maxLength(maxLength, message), v.regex(pattern, message));
}

function whole(min: number, max = Number.MAX_SAFE_INTEGER): Schema<number> {
  const message = `must be a whole number from ${min} to ${max}`;
  const integer = v.pipe(v.number(message), v.safeInteger(message));
  return v.pipe(integer, v.minValue(min, message), v.maxValue(max, message));
}

function word<const Word extends string>(...words: Word[]): Schema<Word> {
  return v.picklist(words, `must be ${words.join(' or ')}`);
}

function list<T>(item: Schema<T>, max: number): Schema<T[]> {
  const isShort = (value: unknown): boolean => Array.isArray(value) && value.length <= max;
  return v.pipe(v.custom<unknown[]>(isShort, `must be a list of at most ${max}`), v.array(item));
}

function isDistinct(values: readonly string[]): boolean {
  return new Set(values).size === values.length;
}

const flag = v.boolean('must be true or false');
const count = whole(0);
const port = whole(1, 65_535);
const line = text(/^[^\n\0]+$/, 'one line');
const memberId = text(/^[0-9a-f]{16}$/, '16 lower-case hexadecimal digits');
const clusterId = text(/^[A-Za-z0-9-]{1,64}$/, 'a UUID');
const shard = text(/^[a-z0-9]{1,16}$/, '1 to 16 lower-case letters and digits');
const host = text(/^[A-Za-z0-9.:_-]{1,253}$/, 'a host name or address');
const kind = word('data', 'log');
const name = text(
  /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/,
  'lower-case letters, digits and hyphens, at most 63',
);
/** The configuration and the term from which the caller planned its request. */
const planned = { configIndex: count, term: count };

const slot = whole(0, SLOT_COUNT - 1);
const ranges = v.pipe(
  v.array(v.strictTuple([slot, slot])),
  v.check((all) =>
    all.every(([first, last], at) => first <= last && first > (all[at - 1]?.[1] ?? -1)),
  ),
);
const slots = v.custom<SlotRange[]>(
  (value) => v.is(ranges, value),
  `must be ascending ranges [first, last] within 0 to ${SLOT_COUNT - 1}`,
);

/** Returns a function that validates a value. */
function parser<T>(schema: Schema<T>): (json: unknown) => Body<T> {
  return (json) => {
    const result = v.safeParse(schema, json, { abortPipeEarly: true });
    if (result.success) return { value: result.output };
    const problems = result.issues.map(({ path = [], message }) => {
      const steps = path.map(({ key }) =>
        typeof key === 'number' ? `[${key}]` : `.${String(key)}`,
      );
      return `${steps.join('').slice(1) || 'the body'} ${message}`;
    });
    return { problems };
  };
}

function mapped<From, To>(schema: Schema<From>, map: (value: From) => To): Schema<To> {
  return v.pipe(schema, v.transform(map));
}

export const bootstrapBody = parser(
  object({
    clusterId,
    shard,
    createdAt: text(/^\d{4}-\d\d-\d\dT[\d:.]{8,16}Z$/, 'an RFC 3339 time in UTC'),
    voters: v.pipe(
      list(object({ name, memberId, kind, host, peerPort: port }), 9),
      v.check((all) => all.length % 2 === 1, 'must be an odd number'),
      v.check((all) => isDistinct(all.map((one) => one.memberId)), 'must have different memberIds'),
      v.check((all) => all.some((one) => one.kind === 'data'), 'must have a data member'),
    ),
    slots,
    seed: v.exactOptional(object({ digest: text(/^[0-9a-f]{32}$/, '32 hexadecimal digits') })),
  }),
);

export const initialSnapshotBody = parser(object({ sizeBytes: whole(1) }));

const peer = object({
  name,
  shard,
  memberId: v.exactOptional(memberId),
  kind,
  host,
  address: v.exactOptional(text(/^[0-9a-f:.]{2,45}$/i, 'an IP address')),
  peerPort: port,
  clientPort: whole(0, 65_535),
  clientHost: v.exactOptional(host),
  external: v.exactOptional(
    object({
      listenPort: port,
      names: list(host, MAX_EXTERNAL_NAMES),
      address: v.exactOptional(object({ host, port })),
    }),
  ),
});

export const peersBody = parser(
  mapped(object({ members: list(peer, MAX_MEMBERS) }), ({ members }) => members),
);

const user = v.pipe(
  object({
    name: text(/^[^\s\0]{1,255}$/, '1 to 255 characters without spaces'),
    on: flag,
    passwordSha256: list(text(/^[0-9a-f]{64}$/, '64 hexadecimal digits'), 2),
    noPassword: flag,
    accessString: text(/^[^\n\0]*$/, 'one line', MAX_ACCESS_STRING),
    uid: v.exactOptional(text(/^[^\n\0]*$/, 'one line')),
    tokenSubjects: v.exactOptional(
      list(text(/^[^\n\0]+$/, 'one line', Number.POSITIVE_INFINITY), MAX_TOKEN_SUBJECTS),
    ),
  }),
  // A member without token login would accept the password.
  v.check(
    (one) =>
      one.tokenSubjects === undefined || (!one.noPassword && one.passwordSha256.length === 0),
    'has tokenSubjects and must accept no password',
  ),
);

/** The content of a key is not validated here: an unusable key must not block a change of users. */
const tokenKey = mapped(
  anyObject,
  (key) => filtered(key, (value) => typeof value === 'string') as Record<string, string>,
);

const parameterValues = list(text(/^/, 'a string', MAX_PARAMETER_LENGTH), MAX_PARAMETERS);

const capture = object({
  name: text(CAPTURE_NAME, 'a capture name'),
  prefixes: list(text(/^/, 'a string', MAX_PARAMETER_LENGTH), MAX_PREFIXES),
  ops: list(word(...CHANGE_OPS), CHANGE_OPS.length),
  values: word('None', 'New', 'Old', 'Both'),
  groups: list(line, MAX_GROUPS),
  partitions: whole(1, MAX_PARTITIONS),
  maxBytes: whole(1),
  maxValueBytes: whole(0, MAX_UNIT_VALUE_BYTES),
  whenFull: word('Gap', 'Refuse'),
});

export const settingsBody = parser(
  object({
    revision: whole(1),
    users: v.pipe(
      list(user, MAX_USERS),
      v.check((all) => isDistinct(all.map((one) => one.name)), 'must have different names'),
    ),
    parameters: v.custom<Record<string, string>>(
      (value) => isObject(value) && v.is(parameterValues, Object.values(value)),
      `must be an object of at most ${MAX_PARAMETERS} strings`,
    ),
    tokenTrust: v.exactOptional(
      object({
        issuer: line,
        audience: line,
        clusterName: host,
        keys: list(tokenKey, MAX_TOKEN_KEYS),
      }),
    ),
    captures: v.exactOptional(
      v.pipe(
        list(capture, MAX_CAPTURES),
        v.check((all) => isDistinct(all.map((one) => one.name)), 'must have different names'),
      ),
    ),
  }),
);

export const switchoverBody = parser(object({ ...planned, target: v.exactOptional(memberId) }));

export const membershipBody = parser(
  object({ change: word('add-learner', 'promote', 'remove'), memberId, ...planned }),
);

const goal = object({ shard, slots, isScaleIn: v.exactOptional(flag) });

export const migrationsBody = parser(object({ to: list(goal, MAX_MEMBERS) }));

export const archiveDataBody = parser(
  object({ memberId, reason: word('removed', 'lost-log', 'damaged'), ...planned }),
);

export const recoverBody = parser(
  object({
    clusterId,
    shard,
    memberId,
    lastIndex: count,
    lastTerm: count,
    orderedMs: count,
    slots,
  }),
);

const epoch = whole(1);

const position = mapped(
  object({
    offset: count,
    timeMs: count,
    detail: text(/^/, 'a string', MAX_STATE_BYTES),
    hasEnded: v.exactOptional(flag),
  }),
  ({ hasEnded, ...rest }) => (hasEnded === true ? { ...rest, hasEnded } : rest),
);

/** A Map, because `v.record` would silently drop a stream named `constructor`. */
const positions = v.pipe(
  anyObject,
  v.transform((fields) => new Map<unknown, unknown>(Object.entries(fields))),
  v.map(text(STREAM_NAME, 'named in printable ASCII'), position),
  v.transform((streams) => Object.fromEntries(streams)),
);

function followingBody<T>(
  schema: Schema<T>,
  request: (body: T) => FollowingRequest,
): (json: unknown) => Body<FollowingRequest> {
  return parser(mapped(schema, request));
}

export const demoteBody = followingBody(object({ epoch, positions }), (body) => ({
  kind: 'demote',
  ...body,
}));

export const promoteBody = followingBody(
  object({ epoch, token: text(/^/, 'a short string') }),
  (body) => ({ kind: 'promote', ...body }),
);

const stopReason = object({
  code: line,
  message: text(/^/, 'a short string', MAX_STOP_MESSAGE),
  isInconsistent: flag,
});

export const stopBody = followingBody(object({ epoch, reason: stopReason }), (body) => ({
  kind: 'stop',
  ...body,
}));

/** Converts numeric values. Other values stay strings, which a numeric field then rejects. */
function queryParser<T>(schema: Schema<T>): (query: URLSearchParams) => Body<T> {
  const parse = parser(schema);
  const numeric = (value: string): unknown => (/^\d{1,15}$/.test(value) ? Number(value) : value);
  return (query) =>
    parse(Object.fromEntries([...query].map(([key, value]) => [key, numeric(value)])));
}

/** A size that defaults to `max` and is cut to it. */
function size(min: number, max: number): v.OptionalSchema<Schema<number>, number> {
  return v.optional(
    mapped(whole(min), (bytes) => Math.min(bytes, max)),
    max,
  );
}

/** Parses the byte range of a file. */
export const pieceQuery = queryParser(
  object({ offset: v.optional(count, 0), bytes: size(1, MAX_PIECE_BYTES) }),
);

export const logQuery = queryParser(
  object({
    after: v.union([v.literal('last'), count], 'must be a whole number or last'),
    bytes: size(0, MAX_PAGE_BYTES),
  }),
);

/** Parses the number of a slot measurement; 0 for none. */
export const surveyQuery = queryParser(
  mapped(object({ survey: v.optional(count, 0) }), ({ survey }) => survey),
);

/** Parses the log index for which the caller awaits a snapshot; 0 for none. */
export const snapshotsQuery = queryParser(
  mapped(object({ awaited: v.optional(count, 0) }), ({ awaited }) => awaited),
);
