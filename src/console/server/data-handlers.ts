/** Implements the procedures that access a cluster's data. */
import * as v from 'valibot';
import type { DataProcedures } from '#console/protocol/data.ts';
import { measureHotKeys } from '#management/data/hot-keys.ts';
import { listIndexes } from '#management/data/indexes.ts';
import { readKey } from '#management/data/key.ts';
import { findLargeKeys } from '#management/data/large-keys.ts';
import { runCommand } from '#management/data/prompt.ts';
import { scanKeys } from '#management/data/scan.ts';
import type { DataSessions } from '#management/data/sessions.ts';
import { readSlowLog } from '#management/data/slow-log.ts';
import { isKeyType, KEY_TYPES } from '#management/model/data/views.ts';
import { type Handlers, OBJECT_NAME } from './handler.ts';

const TEXT = v.pipe(v.string(), v.maxLength(64 * 1024));
const WORD = v.pipe(v.string(), v.maxLength(253));
const USER = v.pipe(WORD, v.regex(/^[a-z0-9][a-z0-9.-]*$/, 'must be the name of a User'));
const DATA_SCOPE = {
  ...OBJECT_NAME,
  user: USER,
  database: v.pipe(v.number(), v.integer(), v.minValue(0)),
};
const CURSOR = v.nullable(
  v.object({ position: v.pipe(WORD, v.regex(/^\d+(?:-\d+)?$/)), shard: WORD }),
);

export function dataHandlers(sessions: DataSessions): Handlers<DataProcedures> {
  return {
    currentLogin: { input: v.object(OBJECT_NAME), run: (id) => sessions.view(id) },
    loginUsers: { input: v.object(OBJECT_NAME), run: (id) => sessions.users(id) },
    logIn: {
      input: v.object({ ...OBJECT_NAME, user: USER, password: TEXT }),
      run: ({ user, password, ...id }) => sessions.logIn(id, user, password),
    },
    logOut: { input: v.object(OBJECT_NAME), run: (id) => sessions.logOut(id) },
    scanKeys: {
      input: v.object({
        ...DATA_SCOPE,
        pattern: TEXT,
        type: v.nullable(v.picklist(Object.keys(KEY_TYPES).filter(isKeyType))),
        cursor: CURSOR,
      }),
      run: async (input) => scanKeys(await sessions.client(input), input),
    },
    readKey: {
      input: v.object({
        ...DATA_SCOPE,
        key: TEXT,
        path: TEXT,
        cursor: CURSOR,
      }),
      run: async (input) => ({ view: await readKey(await sessions.client(input), input) }),
    },
    indexes: {
      input: v.object(DATA_SCOPE),
      run: async (input) => listIndexes(await sessions.client(input)),
    },
    slowLog: {
      input: v.object({ ...DATA_SCOPE, shard: WORD }),
      run: async (input) => readSlowLog(await sessions.client(input), input.shard),
    },
    hotKeys: {
      input: v.object(DATA_SCOPE),
      run: async (input) => measureHotKeys(await sessions.client(input)),
    },
    largeKeys: {
      input: v.object(DATA_SCOPE),
      run: async (input) => findLargeKeys(await sessions.client(input)),
    },
    runCommand: {
      input: v.object({ ...DATA_SCOPE, line: TEXT, shard: WORD, confirmation: WORD }),
      run: async (input) => runCommand(await sessions.client(input), input),
    },
  };
}
