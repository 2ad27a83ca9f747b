/** The command prompt. The transcript and the history contain only the server's echo, which has no secrets. */
import { Button, Group, Modal, NativeSelect, Paper, Stack, Text } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import { call, isConnectionLost } from '#console/ui/api/call.ts';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { Confirmation } from '#console/ui/components/confirm-action.tsx';
import { ErrorAlert } from '#console/ui/components/states.tsx';
import type { PromptRequest, PromptResult } from '#management/model/data/views.ts';
import { CommandInput } from './command-input.tsx';
import classes from './data.module.css';
import { CollapsedText } from './excerpt.tsx';
import { useKeptState } from './kept-state.ts';
import { Session } from './session.tsx';

const MAX_RESULTS = 100;

export function PromptTab({ id, cluster }: TabProps): ReactNode {
  const shards = cluster.shards.map(({ name }) => name);
  return (
    <Session id={id} usesDatabase>
      {(scope) => <Prompt scope={scope} shards={shards} />}
    </Session>
  );
}

function Prompt({ scope, shards }: { scope: DataScope; shards: readonly string[] }): ReactNode {
  const [results, changeResults] = useKeptState<readonly PromptResult[]>(
    ['prompt', JSON.stringify(scope)],
    [],
  );
  const [chosen, choose] = useState('');
  const shard = shards.includes(chosen) ? chosen : (shards.at(0) ?? '');
  const run = async (request: PromptRequest): Promise<PromptResult> => {
    const result = await call('runCommand', { ...scope, ...request });
    if (result.outcome !== 'needs-confirmation') {
      changeResults((previous) => [...previous, result].slice(-MAX_RESULTS));
    }
    return result;
  };
  const command = useMutation({ mutationFn: run });
  const isConfirming = command.isSuccess && command.data.outcome === 'needs-confirmation';
  return (
    <>
      <Paper>
        <Transcript results={results} />
        <CommandInput
          history={results.map(({ echo }) => echo).filter((echo, at, all) => echo !== all[at + 1])}
          isBusy={command.isPending}
          onSubmit={(line, onError) =>
            command.mutate({ line, shard, confirmation: '' }, { onError })
          }
        />
      </Paper>
      <ErrorAlert error={command.error} />
      {isConnectionLost(command.error) && (
        <Text size="sm">The command may have run. Check before you repeat it.</Text>
      )}
      <Group gap="xs">
        {shards.length > 1 && (
          <Group component="label" gap="xs" fz="sm">
            Shard for commands without keys
            <NativeSelect
              size="xs"
              data={shards}
              value={shard}
              onChange={(event) => choose(event.currentTarget.value)}
            />
          </Group>
        )}
        <Button variant="default" size="xs" ml="auto" onClick={() => changeResults(() => [])}>
          Clear
        </Button>
      </Group>
      <Modal opened={isConfirming} onClose={command.reset} title="Confirm the command">
        {isConfirming && (
          <Confirmation
            verb="Run command"
            name={scope.name}
            close={command.reset}
            run={async (confirmation) => {
              await run({ ...command.variables, confirmation });
            }}
          >
            {command.data.output} The selected shard is <b>{command.variables.shard}</b>.
          </Confirmation>
        )}
      </Modal>
    </>
  );
}

function Transcript({ results }: { results: readonly PromptResult[] }): ReactNode {
  const log = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (results.length > 0) log.current?.scrollTo({ top: log.current.scrollHeight });
  }, [results]);
  return (
    <Stack
      ref={log}
      role="log"
      aria-label="Replies"
      tabIndex={0}
      p="md"
      gap="sm"
      className={classes.transcript}
    >
      {results.length === 0 && (
        <Text size="sm" c="dimmed" m="auto" ta="center" maw={420}>
          Run a command, such as SET greeting "hello world". Quoting works as in redis-cli, and the
          up arrow recalls earlier commands.
        </Text>
      )}
      {results.map(({ echo, output, outcome, source }, at) => (
        <div key={at}>
          <Group justify="space-between" align="baseline" gap="0 1rem">
            <b>
              <CollapsedText text={`> ${echo}`} />
            </b>
            {source !== null && (
              <Text size="xs" c="dimmed">
                shard {source.shard} · {source.member}
              </Text>
            )}
          </Group>
          <Text
            className={classes.mono}
            c={outcome === 'error' ? 'var(--mantine-color-error)' : undefined}
          >
            {output}
          </Text>
        </div>
      ))}
    </Stack>
  );
}
