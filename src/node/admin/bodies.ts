/**
 * Validates the JSON bodies of admin requests field by field, so that an error names the field and the rule. Unknown
 * fields are ignored, because the operator may be newer than the member.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { TokenTrust } from '#protocol/acl/login.ts';
import { MAX_PAGE_BYTES } from '#storage/feed/page.ts';
import { MAX_STATE_BYTES, STREAM_NAME, type StreamPosition } from '#storage/following/state.ts';
import type {
  FollowingRequest,
  BootstrapRecord,
  BootstrapVoter,
  ExternalHint,
  SwitchoverRequest,
  LogRequest,
  MembershipRequest,
  MigrationRequest,
  PeerHint,
  RecoverRequest,
  ArchiveDataRequest,
  SettingsRequest,
  UserSettings,
} from './handler.ts';

/** A valid body, or all of its validation errors. */
export type Body<T> = { readonly value: T } | { readonly problems: readonly string[] };

const ID = /^[0-9a-f]{16}$/;
const ID_RULE = '16 lower-case hexadecimal digits';
const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const NAME_RULE = 'lower-case letters, digits and hyphens, at most 63';
const HOST = /^[A-Za-z0-9.:_-]{1,253}$/;
const HOST_RULE = 'a host name or address';
const KINDS = ['data', 'log'] as const;

/** The maximum number of file bytes in one admin request or response. */
const MAX_PIECE_BYTES = 4 * 1024 * 1024;
const MAX_MEMBERS = 1024;
const MAX_EXTERNAL_NAMES = 8;
const MAX_USERS = 200;
const MAX_PARAMETERS = 100;
const MAX_ACCESS_STRING = 4096;
const MAX_TOKEN_SUBJECTS = 1000;
const MAX_TOKEN_KEYS = 100;
const ANY_TEXT = /^/;
const MAX_STOP_MESSAGE = 16_384;
const LINE = /^[^\n\0]+$/;

export function bootstrapBody(json: unknown): Body<BootstrapRecord> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const record: BootstrapRecord = {
    clusterId: body.text('clusterId', /^[A-Za-z0-9-]{1,64}$/, 'a UUID'),
    shard: body.text('shard', /^[a-z0-9]{1,16}$/, '1 to 16 lower-case letters and digits'),
    createdAt: body.text('createdAt', /^\d{4}-\d\d-\d\dT[\d:.]{8,16}Z$/, 'an RFC 3339 time in UTC'),
    voters: body.list('voters', 9).map(
      (voter): BootstrapVoter => ({
        name: voter.text('name', NAME, NAME_RULE),
        memberId: voter.text('memberId', ID, ID_RULE),
        kind: voter.word('kind', KINDS),
        host: voter.text('host', HOST, HOST_RULE),
        peerPort: voter.number('peerPort', 1, 65_535),
      }),
    ),
    slots: body.pairs('slots', SLOT_COUNT - 1),
    ...initialSnapshotOf(body),
  };
  const ids = new Set(record.voters.map(({ memberId }) => memberId));
  if (record.voters.length % 2 === 0) problems.push('voters must be an odd number');
  if (ids.size !== record.voters.length) problems.push('voters must have different memberIds');
  if (!record.voters.some(({ kind }) => kind === 'data')) {
    problems.push('voters must have a data member');
  }
  return problems.length > 0 ? { problems } : { value: record };
}

function initialSnapshotOf(body: Fields): Pick<BootstrapRecord, 'seed'> {
  const seed = body.optionalObject('seed');
  if (seed === undefined) return {};
  return { seed: { digest: seed.text('digest', /^[0-9a-f]{32}$/, '32 hexadecimal digits') } };
}

export function initialSnapshotBody(json: unknown): Body<{ readonly sizeBytes: number }> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const seed = { sizeBytes: body.number('sizeBytes', 1, Number.MAX_SAFE_INTEGER) };
  return problems.length > 0 ? { problems } : { value: seed };
}

export function peersBody(json: unknown): Body<readonly PeerHint[]> {
  const problems: string[] = [];
  const members = new Fields(json, '', problems).list('members', MAX_MEMBERS).map((member) => {
    const memberId = member.optionalText('memberId', ID, ID_RULE);
    const clientHost = member.optionalText('clientHost', HOST, HOST_RULE);
    const address = member.optionalText('address', /^[0-9a-f:.]{2,45}$/i, 'an IP address');
    const external = member.optionalObject('external');
    const hint: PeerHint = {
      name: member.text('name', NAME, NAME_RULE),
      shard: member.text('shard', /^[a-z0-9]{1,16}$/, '1 to 16 lower-case letters and digits'),
      ...(memberId === undefined ? {} : { memberId }),
      kind: member.word('kind', KINDS),
      host: member.text('host', HOST, HOST_RULE),
      ...(address === undefined ? {} : { address }),
      peerPort: member.number('peerPort', 1, 65_535),
      clientPort: member.number('clientPort', 0, 65_535),
      ...(clientHost === undefined ? {} : { clientHost }),
      ...(external === undefined ? {} : { external: externalHintOf(external) }),
    };
    return hint;
  });
  return problems.length > 0 ? { problems } : { value: members };
}

function externalHintOf(external: Fields): ExternalHint {
  const address = external.optionalObject('address');
  const hint = {
    listenPort: external.number('listenPort', 1, 65_535),
    names: external.texts('names', MAX_EXTERNAL_NAMES, HOST, HOST_RULE),
  };
  if (address === undefined) return hint;
  const host = address.text('host', HOST, HOST_RULE);
  return { ...hint, address: { host, port: address.number('port', 1, 65_535) } };
}

export function settingsBody(json: unknown): Body<SettingsRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const trust = body.optionalObject('tokenTrust');
  const settings: SettingsRequest = {
    revision: body.number('revision', 1, Number.MAX_SAFE_INTEGER),
    users: body.list('users', MAX_USERS).map(
      (user): UserSettings => ({
        name: user.text('name', /^[^\s\0]{1,255}$/, '1 to 255 characters without spaces'),
        on: user.flag('on'),
        passwordSha256: user.texts('passwordSha256', 2, /^[0-9a-f]{64}$/, '64 hexadecimal digits'),
        noPassword: user.flag('noPassword'),
        accessString: user.text('accessString', /^[^\n\0]*$/, 'one line', MAX_ACCESS_STRING),
        ...(user.has('uid') ? { uid: user.text('uid', /^[^\n\0]*$/, 'one line') } : {}),
        ...(user.has('tokenSubjects')
          ? { tokenSubjects: user.texts('tokenSubjects', MAX_TOKEN_SUBJECTS, LINE, 'subjects') }
          : {}),
      }),
    ),
    parameters: body.map('parameters', MAX_PARAMETERS, 256),
    ...(trust === undefined ? {} : { tokenTrust: tokenTrustOf(trust) }),
  };
  const names = new Set(settings.users.map(({ name }) => name));
  if (names.size !== settings.users.length) problems.push('users must have different names');
  for (const { name, tokenSubjects, noPassword, passwordSha256 } of settings.users) {
    // A member without token login would accept the password.
    if (tokenSubjects !== undefined && (noPassword || passwordSha256.length > 0)) {
      problems.push(`user ${name} has tokenSubjects and must accept no password`);
    }
  }
  return problems.length > 0 ? { problems } : { value: settings };
}

/** The content of a key is not validated here: an unusable key must not block a change of users. */
function tokenTrustOf(trust: Fields): TokenTrust {
  return {
    issuer: trust.text('issuer', LINE, 'one line'),
    audience: trust.text('audience', LINE, 'one line'),
    clusterName: trust.text('clusterName', HOST, HOST_RULE),
    keys: trust.list('keys', MAX_TOKEN_KEYS).map((key) => key.textFields()),
  };
}

export function switchoverBody(json: unknown): Body<SwitchoverRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const target = body.optionalText('target', ID, ID_RULE);
  const request: SwitchoverRequest = {
    configIndex: body.number('configIndex', 0, Number.MAX_SAFE_INTEGER),
    term: body.number('term', 0, Number.MAX_SAFE_INTEGER),
    ...(target === undefined ? {} : { target }),
  };
  return problems.length > 0 ? { problems } : { value: request };
}

export function membershipBody(json: unknown): Body<MembershipRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const request: MembershipRequest = {
    change: body.word('change', ['add-learner', 'promote', 'remove']),
    memberId: body.text('memberId', ID, ID_RULE),
    configIndex: body.number('configIndex', 0, Number.MAX_SAFE_INTEGER),
    term: body.number('term', 0, Number.MAX_SAFE_INTEGER),
  };
  return problems.length > 0 ? { problems } : { value: request };
}

export function migrationsBody(json: unknown): Body<MigrationRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const request: MigrationRequest = {
    to: body.list('to', MAX_MEMBERS).map((one) => ({
      shard: one.text('shard', /^[a-z0-9]{1,16}$/, '1 to 16 lower-case letters and digits'),
      slots: one.pairs('slots', SLOT_COUNT - 1),
    })),
  };
  return problems.length > 0 ? { problems } : { value: request };
}

export function archiveDataBody(json: unknown): Body<ArchiveDataRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const request: ArchiveDataRequest = {
    memberId: body.text('memberId', ID, ID_RULE),
    reason: body.word('reason', ['removed', 'lost-log', 'damaged']),
    configIndex: body.number('configIndex', 0, Number.MAX_SAFE_INTEGER),
    term: body.number('term', 0, Number.MAX_SAFE_INTEGER),
  };
  return problems.length > 0 ? { problems } : { value: request };
}

export function demoteBody(json: unknown): Body<FollowingRequest> {
  return followingBody(json, (body, epoch) => {
    const streams = body.object('positions').entries(STREAM_NAME, 'printable ASCII');
    const positions = Object.fromEntries(
      streams.map(([name, fields]) => [name, positionOf(fields)]),
    );
    return { kind: 'demote', epoch, positions };
  });
}

function positionOf(fields: Fields): StreamPosition {
  return {
    offset: fields.number('offset', 0, Number.MAX_SAFE_INTEGER),
    timeMs: fields.number('timeMs', 0, Number.MAX_SAFE_INTEGER),
    detail: fields.text('detail', ANY_TEXT, 'a string', MAX_STATE_BYTES),
    ...(fields.has('hasEnded') && fields.flag('hasEnded') ? { hasEnded: true } : {}),
  };
}

export function promoteBody(json: unknown): Body<FollowingRequest> {
  return followingBody(json, (body, epoch) => ({
    kind: 'promote',
    epoch,
    token: body.text('token', ANY_TEXT, 'a short string'),
  }));
}

export function stopBody(json: unknown): Body<FollowingRequest> {
  return followingBody(json, (body, epoch) => {
    const fields = body.object('reason');
    const reason = {
      code: fields.text('code', LINE, 'one line'),
      message: fields.text('message', ANY_TEXT, 'a short string', MAX_STOP_MESSAGE),
      isInconsistent: fields.flag('isInconsistent'),
    };
    return { kind: 'stop', epoch, reason };
  });
}

function followingBody(
  json: unknown,
  read: (body: Fields, epoch: number) => FollowingRequest,
): Body<FollowingRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const value = read(body, body.number('epoch', 1, Number.MAX_SAFE_INTEGER));
  return problems.length > 0 ? { problems } : { value };
}

export function recoverBody(json: unknown): Body<RecoverRequest> {
  const problems: string[] = [];
  const body = new Fields(json, '', problems);
  const request: RecoverRequest = {
    clusterId: body.text('clusterId', /^[A-Za-z0-9-]{1,64}$/, 'a UUID'),
    shard: body.text('shard', /^[a-z0-9]{1,16}$/, '1 to 16 lower-case letters and digits'),
    memberId: body.text('memberId', ID, ID_RULE),
    lastIndex: body.number('lastIndex', 0, Number.MAX_SAFE_INTEGER),
    lastTerm: body.number('lastTerm', 0, Number.MAX_SAFE_INTEGER),
    orderedMs: body.number('orderedMs', 0, Number.MAX_SAFE_INTEGER),
    slots: body.pairs('slots', SLOT_COUNT - 1),
  };
  return problems.length > 0 ? { problems } : { value: request };
}

/** Parses the byte range of a file from the query string. */
export function pieceQuery(
  query: URLSearchParams,
): Body<{ readonly offset: number; readonly bytes: number }> {
  const problems: string[] = [];
  const numbers = { offset: 0, bytes: MAX_PIECE_BYTES, ...numbersOf(query) };
  const fields = new Fields(numbers, '', problems);
  const piece = {
    offset: fields.number('offset', 0, Number.MAX_SAFE_INTEGER),
    bytes: Math.min(fields.number('bytes', 1, Number.MAX_SAFE_INTEGER), MAX_PIECE_BYTES),
  };
  return problems.length > 0 ? { problems } : { value: piece };
}

export function logQuery(query: URLSearchParams): Body<LogRequest> {
  const problems: string[] = [];
  const fields = new Fields({ bytes: MAX_PAGE_BYTES, ...numbersOf(query) }, '', problems);
  const value: LogRequest = {
    after:
      query.get('after') === 'last' ? 'last' : fields.number('after', 0, Number.MAX_SAFE_INTEGER),
    bytes: Math.min(fields.number('bytes', 0, Number.MAX_SAFE_INTEGER), MAX_PAGE_BYTES),
  };
  return problems.length > 0 ? { problems } : { value };
}

/** Parses the log index for which the caller awaits a snapshot; 0 for none. */
export function snapshotsQuery(query: URLSearchParams): Body<number> {
  const problems: string[] = [];
  const fields = new Fields({ awaited: 0, ...numbersOf(query) }, '', problems);
  const value = fields.number('awaited', 0, Number.MAX_SAFE_INTEGER);
  return problems.length > 0 ? { problems } : { value };
}

/** Converts numeric values. Other values stay strings, which a numeric field then rejects. */
function numbersOf(query: URLSearchParams): Record<string, unknown> {
  return Object.fromEntries(
    [...query].map(([name, value]) => [name, /^\d{1,15}$/.test(value) ? Number(value) : value]),
  );
}

/** Reads the fields of one JSON object, and appends each error with its path to `problems`. */
class Fields {
  readonly #object: Readonly<Record<string, unknown>>;
  readonly #path: string;
  readonly #problems: string[];

  constructor(json: unknown, path: string, problems: string[]) {
    this.#path = path;
    this.#problems = problems;
    const isObject = typeof json === 'object' && json !== null && !Array.isArray(json);
    if (!isObject) problems.push(`${path === '' ? 'the body' : path} must be an object`);
    this.#object = isObject ? (json as Record<string, unknown>) : {};
  }

  text(name: string, pattern: RegExp, rule: string, maxLength = 1024): string {
    const value = this.#object[name];
    if (typeof value === 'string' && value.length <= maxLength && pattern.test(value)) return value;
    this.#wrong(name, rule);
    return '';
  }

  has(name: string): boolean {
    return this.#object[name] !== undefined && this.#object[name] !== null;
  }

  /** Returns the fields whose values are strings. */
  textFields(): Record<string, string> {
    const entries = Object.entries(this.#object);
    return Object.fromEntries(
      entries.filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
    );
  }

  optionalText(name: string, pattern: RegExp, rule: string): string | undefined {
    const value = this.#object[name];
    return value === undefined || value === null ? undefined : this.text(name, pattern, rule);
  }

  optionalObject(name: string): Fields | undefined {
    return this.has(name) ? this.object(name) : undefined;
  }

  object(name: string): Fields {
    return new Fields(this.#object[name], `${this.#path}${name}.`, this.#problems);
  }

  /** Returns all fields, which must be objects whose names match `pattern`. */
  entries(pattern: RegExp, rule: string): [string, Fields][] {
    const names = Object.keys(this.#object);
    if (!names.every((name) => pattern.test(name))) this.#wrong('<name>', rule);
    return names.map((name) => [name, this.object(name)]);
  }

  word<T extends string>(name: string, words: readonly T[]): T {
    const value = words.find((word) => word === this.#object[name]);
    if (value === undefined) this.#wrong(name, words.join(' or '));
    return value ?? words[0];
  }

  number(name: string, min: number, max: number): number {
    const value = this.#object[name];
    if (isWhole(value, min, max)) return value;
    this.#wrong(name, `a whole number from ${min} to ${max}`);
    return min;
  }

  flag(name: string): boolean {
    const value = this.#object[name];
    if (typeof value !== 'boolean') this.#wrong(name, 'true or false');
    return value === true;
  }

  list(name: string, max: number): Fields[] {
    return this.#array(name, max).map(
      (item, index) => new Fields(item, `${this.#path}${name}[${index}].`, this.#problems),
    );
  }

  texts(name: string, max: number, pattern: RegExp, rule: string): string[] {
    const items = this.#array(name, max);
    const good = items.filter(
      (item): item is string => typeof item === 'string' && pattern.test(item),
    );
    if (good.length < items.length) this.#wrong(name, `a list of ${rule}`);
    return good;
  }

  /** Ranges [first, last], ascending and disjoint. */
  pairs(name: string, max: number): [number, number][] {
    const ranges: [number, number][] = [];
    let low = 0;
    for (const item of this.#array(name, max + 1)) {
      const [first, last] = Array.isArray(item) && item.length === 2 ? (item as unknown[]) : [];
      if (isWhole(first, low, max) && isWhole(last, first, max)) {
        ranges.push([first, last]);
        low = last + 1;
        continue;
      }
      this.#wrong(name, `ascending ranges [first, last] within 0 to ${max}`);
      break;
    }
    return ranges;
  }

  map(name: string, maxEntries: number, maxLength: number): Record<string, string> {
    const value = this.#object[name];
    const entries =
      typeof value === 'object' && value !== null && !Array.isArray(value)
        ? Object.entries(value as Record<string, unknown>)
        : null;
    const good =
      entries?.filter(
        (entry): entry is [string, string] =>
          typeof entry[1] === 'string' && entry[1].length <= maxLength,
      ) ?? [];
    if (entries === null || good.length < entries.length || entries.length > maxEntries) {
      this.#wrong(name, `an object of at most ${maxEntries} strings`);
    }
    return Object.fromEntries(good);
  }

  #array(name: string, max: number): unknown[] {
    const value = this.#object[name];
    if (Array.isArray(value) && value.length <= max) return value as unknown[];
    this.#wrong(name, `a list of at most ${max}`);
    return [];
  }

  #wrong(name: string, rule: string): void {
    this.#problems.push(`${this.#path}${name} must be ${rule}`);
  }
}

function isWhole(value: unknown, min: number, max: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
}
