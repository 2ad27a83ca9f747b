/** A button for a disruptive or destructive action, whose dialog requires the user to type the object's name. */
import {
  Alert,
  Button,
  type ButtonProps,
  Group,
  Modal,
  Stack,
  Text,
  TextInput,
} from '@mantine/core';
import { useDisclosure } from '@mantine/hooks';
import { useMutation } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { ActionButton } from './action-button.tsx';
import { ErrorAlert } from './states.tsx';

interface Props {
  /** The text of both buttons, such as `Delete`. */
  readonly verb: string;
  readonly title: string;
  /** The text to type. */
  readonly name: string;
  readonly denial: string | null;
  readonly button?: ButtonProps;
  /** Resolves to a result to show, or to nothing to close the dialog. */
  readonly run: (confirmation: string) => Promise<{ message: string } | void>;
  /** The consequences of the action. */
  readonly children: ReactNode;
}

export function ConfirmAction(props: Props): ReactNode {
  const [isOpen, { open, close }] = useDisclosure();
  return (
    <>
      <ActionButton {...props.button} denial={props.denial} onClick={open} aria-label={props.title}>
        {props.verb}
      </ActionButton>
      <Modal opened={isOpen} onClose={close} title={props.title}>
        <Confirmation {...props} close={close} />
      </Modal>
    </>
  );
}

export function Confirmation({
  verb,
  name,
  run,
  children,
  close,
}: Omit<Props, 'title' | 'denial'> & { close: () => void }): ReactNode {
  const [typed, setTyped] = useState('');
  const action = useMutation({
    mutationFn: run,
    onSuccess: (result) => {
      if (result === undefined) close();
    },
  });
  if (action.data !== undefined) {
    return (
      <Stack>
        <Alert color="teal">{action.data.message}</Alert>
        <Button onClick={close} ml="auto" autoFocus>
          Done
        </Button>
      </Stack>
    );
  }
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        action.mutate(typed);
      }}
    >
      <Stack>
        <Text size="sm" component="div">
          {children}
        </Text>
        <TextInput
          label={`Type ${name} to confirm`}
          value={typed}
          onChange={(event) => setTyped(event.currentTarget.value)}
          autoComplete="off"
          data-autofocus
        />
        <ErrorAlert error={action.error} />
        <Group justify="flex-end" gap="xs">
          <Button variant="default" onClick={close}>
            Cancel
          </Button>
          <Button type="submit" color="red" disabled={typed !== name} loading={action.isPending}>
            {verb}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
