/** Defines the routes of the admin API: the path, method, body type and authorized callers of each request. */
import {
  bootstrapBody,
  demoteBody,
  promoteBody,
  stopBody,
  switchoverBody,
  logQuery,
  membershipBody,
  migrationsBody,
  peersBody,
  pieceQuery,
  recoverBody,
  initialSnapshotBody,
  archiveDataBody,
  settingsBody,
  snapshotsQuery,
  surveyQuery,
} from './bodies.ts';
import type { Body } from './bodies.ts';
import type { AdminHandler, Answer, FollowingRequest } from './handler.ts';

export type Reply =
  | { readonly status: number; readonly body: unknown }
  | { readonly sizeBytes: number; readonly octets: AsyncIterable<Uint8Array> };

/** The parsed parts of a request other than its method and path. */
export interface ParsedRequest {
  /** The number in the path; -1 when it has none. */
  readonly index: number;
  readonly query: URLSearchParams;
  readonly json: unknown;
  readonly octets: Uint8Array;
}

export interface Route {
  readonly body: 'none' | 'json' | 'octets';
  /** A backup job may also call this route. */
  readonly allowsBackupJob?: true;
  readonly allowsReplicator?: true;
  /** The body is a replicated unit, which may exceed the usual size limit. */
  readonly takesUnit?: true;
  /** The handler does not use the body after it has answered, so its buffer can be reused. */
  readonly releasesBody?: true;
  answer(handler: AdminHandler, question: ParsedRequest): Promise<Reply>;
}

const NUMBERED = /^(\/v1\/snapshots\/)(\d{1,15})$/;

export const ROUTES: Readonly<Record<string, Readonly<Record<string, Route>>>> = {
  '/v1/status': {
    GET: {
      body: 'none',
      allowsBackupJob: true,
      allowsReplicator: true,
      answer: async (handler) => ({ status: 200, body: handler.status() }),
    },
  },
  '/v1/digest': {
    GET: { body: 'none', answer: async (handler) => answered(await handler.digest()) },
  },
  '/v1/bootstrap': {
    POST: withJson(bootstrapBody, (handler, record) => handler.bootstrap(record)),
  },
  '/v1/join': { POST: withJson(bootstrapBody, (handler, record) => handler.join(record)) },
  '/v1/membership': {
    POST: withJson(membershipBody, (handler, request) => handler.changeMembership(request)),
  },
  '/v1/set-aside': {
    POST: withJson(archiveDataBody, (handler, request) => handler.archiveData(request)),
  },
  '/v1/recover': {
    POST: withJson(recoverBody, (handler, request) => handler.recover(request)),
  },
  '/v1/moves': {
    PUT: withJson(migrationsBody, (handler, request) => handler.putMigrations(request)),
  },
  '/v1/slot-sizes': {
    GET: {
      body: 'none',
      answer: (handler, { query }) =>
        checked(surveyQuery(query), async (survey) => {
          const answer = await handler.slotSizes(survey);
          const underWay = 'ok' in answer && 'measuredPercentage' in answer.ok;
          return underWay ? { status: 202, body: answer.ok } : answered(answer);
        }),
    },
  },
  '/v1/retire': {
    POST: { body: 'json', answer: async (handler) => answered(await handler.retire()) },
  },
  '/v1/peers': { PUT: withJson(peersBody, (handler, peers) => handler.putPeers(peers)) },
  '/v1/settings': {
    PUT: withJson(settingsBody, (handler, settings) => handler.putSettings(settings)),
  },
  '/v1/hand-over': {
    POST: withJson(switchoverBody, (handler, request) => handler.switchover(request)),
  },
  '/v1/checkpoint': {
    POST: {
      body: 'json',
      allowsBackupJob: true,
      answer: async (handler) => answered(await handler.checkpoint()),
    },
  },
  '/v1/snapshots': {
    GET: {
      body: 'none',
      allowsBackupJob: true,
      answer: (handler, { query }) =>
        checked(snapshotsQuery(query), async (index) => answered(await handler.snapshots(index))),
    },
  },
  '/v1/snapshots/<index>': {
    GET: {
      body: 'none',
      allowsBackupJob: true,
      answer: (handler, { index, query }) =>
        checked(pieceQuery(query), async ({ offset, bytes }) => {
          const answer = await handler.snapshotPiece(index, offset, bytes);
          return 'ok' in answer ? answer.ok : answered(answer);
        }),
    },
  },
  '/v1/log': {
    GET: {
      body: 'none',
      allowsBackupJob: true,
      answer: (handler, { query }) =>
        checked(logQuery(query), async (request) => {
          const answer = await handler.readLog(request);
          return 'ok' in answer ? answer.ok : answered(answer);
        }),
    },
  },
  '/v1/following': {
    GET: {
      body: 'none',
      allowsReplicator: true,
      answer: async (handler) => answered(await handler.following({ kind: 'state' })),
    },
  },
  '/v1/following/digest': {
    GET: {
      body: 'none',
      allowsReplicator: true,
      answer: async (handler) => answered(await handler.following({ kind: 'digest' })),
    },
  },
  '/v1/following/units': {
    POST: {
      body: 'octets',
      allowsReplicator: true,
      takesUnit: true,
      answer: async (handler, { octets }) =>
        answered(await handler.following({ kind: 'unit', octets })),
    },
  },
  '/v1/following/stop': { POST: { ...followingRoute(stopBody), allowsReplicator: true } },
  '/v1/following/demote': { POST: { ...followingRoute(demoteBody), allowsReplicator: true } },
  '/v1/following/promote': { POST: followingRoute(promoteBody) },
  '/v1/seed': {
    PUT: {
      body: 'octets',
      releasesBody: true,
      allowsBackupJob: true,
      allowsReplicator: true,
      answer: (handler, { query, octets }) =>
        checked(pieceQuery(query), async ({ offset }) =>
          answered(await handler.putInitialSnapshot(offset, octets)),
        ),
    },
    POST: {
      body: 'json',
      allowsBackupJob: true,
      allowsReplicator: true,
      answer: (handler, { json }) =>
        checked(initialSnapshotBody(json), async ({ sizeBytes }) => {
          const answer = await handler.finishInitialSnapshot(sizeBytes);
          const underWay = 'ok' in answer && 'checkedBytes' in answer.ok;
          return underWay ? { status: 202, body: answer.ok } : answered(answer);
        }),
    },
  },
};

/** Splits a URL into the route's path (with `<index>` in place of a number), that number and the query. */
export function splitPath(url: string): Pick<ParsedRequest, 'index' | 'query'> & { path: string } {
  const [path, query = ''] = url.split('?', 2);
  const match = NUMBERED.exec(path);
  return {
    path: match === null ? path : `${match[1]}<index>`,
    index: match === null ? -1 : Number(match[2]),
    query: new URLSearchParams(query),
  };
}

export function failure(status: number, error: string, message: string): Reply {
  return { status, body: { error, message } };
}

/** Returns an operator-only route that validates its JSON body first. */
function withJson<T, R extends object>(
  parse: (json: unknown) => Body<T>,
  act: (handler: AdminHandler, value: T) => Promise<Answer<R>>,
): Route {
  return {
    body: 'json',
    answer: (handler, { json }) =>
      checked(parse(json), async (value) => answered(await act(handler, value))),
  };
}

function followingRoute(parse: (json: unknown) => Body<FollowingRequest>): Route {
  return withJson(parse, (handler, request) => handler.following(request));
}

async function checked<T>(body: Body<T>, act: (value: T) => Promise<Reply>): Promise<Reply> {
  if ('problems' in body) return failure(400, 'BadRequest', body.problems.slice(0, 20).join('; '));
  return await act(body.value);
}

function answered<R extends object>(answer: Answer<R>): Reply {
  if ('ok' in answer) return { status: 200, body: answer.ok };
  const { status, error, message, details } = answer.refusal;
  return { status, body: { ...details, error, message } };
}
