/** Collects the pages of a key scan. The scan continues by itself until a page has keys, or the user stops it. */
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { call } from '#console/ui/api/call.ts';
import type { KeyPage, KeyQuery, KeySummary, Cursor } from '#management/model/data/views.ts';

/** Limits the size of the list in the page. */
const MAX_KEYS = 2000;

export interface Search extends Omit<KeyQuery, 'cursor'> {
  /** Distinguishes repeated searches. */
  readonly serial: number;
}

interface Totals {
  readonly keys: readonly KeySummary[];
  readonly examined: number;
  readonly omitted: number;
  readonly hasResharded: boolean;
}

export interface KeyScan extends Totals {
  readonly state: 'scanning' | 'paused' | 'full' | 'complete';
  readonly error: Error | null;
  readonly resume: () => void;
  readonly stop: () => void;
}

export function useKeyScan(scope: DataScope, { pattern, type, serial }: Search): KeyScan {
  const [isStopped, setStopped] = useState(false);
  const { data, error, hasNextPage, isFetching, fetchNextPage } = useInfiniteQuery({
    queryKey: ['scanKeys', scope, pattern, type, serial],
    queryFn: ({ pageParam, signal }) =>
      call('scanKeys', { ...scope, pattern, type, cursor: pageParam }, signal),
    initialPageParam: null as Cursor | null,
    getNextPageParam: ({ next }) => next,
  });
  const totals = useMemo(() => totalsOf(data?.pages ?? []), [data]);
  const continues =
    hasNextPage && !isStopped && error === null && data?.pages.at(-1)?.keys.length === 0;
  useEffect(() => {
    if (continues && data !== undefined) void fetchNextPage({ cancelRefetch: false });
  }, [continues, data, fetchNextPage]);

  let state: KeyScan['state'] = 'complete';
  if (isFetching || continues) state = 'scanning';
  else if (hasNextPage) state = totals.keys.length < MAX_KEYS ? 'paused' : 'full';
  return {
    ...totals,
    state,
    error,
    resume: () => {
      setStopped(false);
      void fetchNextPage();
    },
    stop: () => setStopped(true),
  };
}

/** Sorts within each page, so that further pages do not move the listed keys. */
function totalsOf(pages: readonly KeyPage[]): Totals {
  const collator = new Intl.Collator('en', { numeric: true });
  const keys = pages.flatMap((page) =>
    page.keys.toSorted((a, b) => collator.compare(a.name.text, b.name.text)),
  );
  // Truncated names can be equal although their keys differ.
  const unique = new Map(keys.map((key) => [key.name.omittedBytes > 0 ? key : key.name.text, key]));
  return {
    keys: [...unique.values()],
    examined: pages.reduce((sum, { examined }) => sum + examined, 0),
    omitted: pages.reduce((sum, { omitted }) => sum + omitted, 0),
    hasResharded: pages.some(({ layout }) => layout !== pages[0].layout),
  };
}
