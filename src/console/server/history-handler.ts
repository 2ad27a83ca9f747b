/** Handles the search of a cluster's log archive. */
import * as v from 'valibot';
import type { HistorySearch } from '#console/protocol/clusters.ts';
import { ManagementError } from '#management/errors.ts';
import { findCluster } from '#management/kube.ts';
import { unescapeBytes } from '#protocol/resp/escapes.ts';
import {
  ALL_TIME,
  type HistoryQuery,
  historyView,
  type HistoryView,
  MAX_DATABASE,
  MAX_HISTORY_LIMIT,
} from '#management/model/recovery/history.ts';
import { parseTime } from '#management/model/recovery/time.ts';
import { objectsIn, type Platform } from '#management/platform.ts';
import { type Handler, OBJECT_NAME } from './handler.ts';

const MAX_KEY_LENGTH = 65_536;
const TIME = v.pipe(v.string(), v.trim(), v.maxLength(64));

export function historyHandler(
  platform: Platform,
  closed: AbortSignal,
): Handler<HistorySearch, HistoryView> {
  return {
    input: v.object({
      ...OBJECT_NAME,
      key: v.pipe(v.string(), v.maxLength(MAX_KEY_LENGTH)),
      database: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_DATABASE)),
      since: TIME,
      until: TIME,
    }),
    async run(search) {
      const query = queryOf(search);
      const cluster = await findCluster(objectsIn(platform, search.namespace), search.name);
      return historyView(await platform.history(cluster, query, closed));
    },
  };
}

function queryOf({ key, database, since, until }: HistorySearch): HistoryQuery {
  const fromMs = since === '' ? ALL_TIME.fromMs : timeOf('Since', since);
  const toMs = until === '' ? ALL_TIME.toMs : timeOf('Until', until);
  if (fromMs > toMs)
    throw new ManagementError('invalid-argument', 'Since must not be later than Until');
  return {
    clusterId: '',
    key: key === '' ? null : Buffer.from(unescapeBytes(key)).toString('base64'),
    database,
    period: { fromMs, toMs },
    limit: MAX_HISTORY_LIMIT,
  };
}

function timeOf(label: string, text: string): number {
  const parsed = parseTime(text, Date.now());
  if ('problem' in parsed)
    throw new ManagementError('invalid-argument', `${label}: ${parsed.problem}`);
  return parsed.timeMs;
}
