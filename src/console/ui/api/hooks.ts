/** React hooks for the procedures of the console's server. */
import {
  QueryClient,
  type UseMutationResult,
  type UseQueryResult,
  useMutation,
  useQuery,
} from '@tanstack/react-query';
import type { Action } from '#console/protocol/objects.ts';
import type { InputOf, OutputOf, ProcedureName } from '#console/protocol/procedures.ts';
import { call } from './call.ts';

const POLL_MS = 2000;
const READ_TIMEOUT_MS = 20_000;
/** The server answers `environment` at once, so that call detects a lost connection. */
const HEARTBEAT_TIMEOUT_MS = 6000;
const PERMISSIONS_POLL_MS = 30_000;

/** A page that is opened again must not show old data, so nothing stays cached. Loopback also works offline. */
export const queryClient = new QueryClient({
  defaultOptions: {
    queries: { retry: false, gcTime: 0, networkMode: 'always', refetchOnWindowFocus: false },
    mutations: { gcTime: 0, networkMode: 'always' },
  },
});

/** Reads a procedure's output, and repeats the call while the page is visible unless `pollMs` is false. */
export function useRead<Name extends ProcedureName>(
  name: Name,
  input: InputOf<Name>,
  pollMs: number | false = POLL_MS,
): UseQueryResult<OutputOf<Name>> {
  const timeoutMs = name === 'environment' ? HEARTBEAT_TIMEOUT_MS : READ_TIMEOUT_MS;
  return useQuery({
    queryKey: [name, input],
    queryFn: ({ signal }) =>
      call(name, input, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)])),
    refetchInterval: pollMs,
    refetchOnWindowFocus: pollMs !== false,
    meta: { isLive: pollMs !== false },
  });
}

/** Calls a procedure that changes something, and then refreshes all polled reads. */
export function useWrite<Name extends ProcedureName>(
  name: Name,
): UseMutationResult<OutputOf<Name>, Error, InputOf<Name>> {
  return useMutation({
    mutationFn: (input: InputOf<Name>) => call(name, input),
    onSettled: () =>
      void queryClient.invalidateQueries({ predicate: ({ meta }) => meta?.['isLive'] === true }),
  });
}

/** Returns the reason that the caller cannot take the action, or null. */
export function useDenial(action: Action, scope: InputOf<'denials'>): string | null {
  const { data, isPending } = useRead('denials', scope, PERMISSIONS_POLL_MS);
  // If the check fails, the action stays available, because the API server decides anyway.
  return isPending ? 'Checking your permissions…' : (data?.[action] ?? null);
}
