/** State that survives a change of tab. It stays in the page's memory, and never reaches browser storage. */
import { skipToken, useQuery } from '@tanstack/react-query';
import { queryClient } from '#console/ui/api/hooks.ts';

export function useKeptState<State>(
  key: readonly string[],
  initial: State,
): [State, (change: (previous: State) => State) => void] {
  const queryKey = ['kept', ...key];
  const { data } = useQuery<State>({ queryKey, queryFn: skipToken, gcTime: Infinity });
  return [
    data ?? initial,
    (change) =>
      queryClient.setQueryData<State>(queryKey, (previous) => change(previous ?? initial)),
  ];
}
