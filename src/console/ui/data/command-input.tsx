/** The input line of the prompt. The up and down arrows recall earlier commands. */
import { Button, Group, TextInput } from '@mantine/core';
import { ChevronRightIcon } from '@radix-ui/react-icons';
import { type KeyboardEvent, type ReactNode, useState } from 'react';
import classes from './data.module.css';

interface Props {
  /** Oldest first. */
  readonly history: readonly string[];
  readonly isBusy: boolean;
  /** Calls `restore` if the user should correct the line. */
  readonly onSubmit: (line: string, restore: () => void) => void;
}

export function CommandInput({ history, isBusy, onSubmit }: Props): ReactNode {
  const [draft, setDraft] = useState('');
  const [stepsBack, setStepsBack] = useState(0);
  const [pasteError, setPasteError] = useState('');
  const line = history[history.length - stepsBack] ?? draft;
  const edit = (text: string): void => {
    setDraft(text);
    setStepsBack(0);
    setPasteError('');
  };
  const recall = (event: KeyboardEvent): void => {
    if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return;
    event.preventDefault();
    const steps = stepsBack + (event.key === 'ArrowUp' ? 1 : -1);
    setStepsBack(Math.max(0, Math.min(steps, history.length)));
  };
  return (
    <form
      className={classes.footer}
      onSubmit={(event) => {
        event.preventDefault();
        if (isBusy || line.trim() === '') return;
        edit('');
        onSubmit(line, () => edit(line));
      }}
    >
      <Group gap="xs" align="flex-start">
        <TextInput
          aria-label="Command"
          placeholder="Type a command"
          leftSection={<ChevronRightIcon aria-hidden />}
          classNames={{ input: classes.mono }}
          flex={1}
          value={line}
          error={pasteError}
          onChange={(event) => edit(event.currentTarget.value)}
          onKeyDown={recall}
          onPaste={(event) => {
            // The browser would join the lines, which turns later commands into arguments of the first.
            if (!event.clipboardData.getData('text').trim().includes('\n')) return;
            event.preventDefault();
            setPasteError('Paste one line at a time.');
          }}
          autoComplete="off"
          autoCapitalize="off"
          spellCheck={false}
        />
        <Button type="submit" loading={isBusy}>
          Run
        </Button>
      </Group>
    </form>
  );
}
