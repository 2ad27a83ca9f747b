/** Asks for a Holdfast user and, optionally, its password or token. */
import { Alert, Button, NativeSelect, Stack, Text, TextInput } from '@mantine/core';
import { type ReactNode, useRef, useState } from 'react';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead, useWrite } from '#console/ui/api/hooks.ts';
import { ErrorAlert, Loaded } from '#console/ui/components/states.tsx';

interface Props {
  readonly id: ObjectName;
  readonly endReason?: string;
  readonly onSuccess?: () => void;
}

export function LoginForm(props: Props): ReactNode {
  const query = useRead('loginUsers', props.id, false);
  return <Loaded query={query}>{(users) => <Fields {...props} users={users} />}</Loaded>;
}

function Fields({
  id,
  endReason = '',
  onSuccess,
  users,
}: Props & { users: readonly string[] }): ReactNode {
  const [user, setUser] = useState(users.at(0) ?? '');
  // React would copy the value of a controlled input into an attribute.
  const password = useRef<HTMLInputElement>(null);
  const logIn = useWrite('logIn');
  const userField = {
    label: 'User',
    value: user,
    onChange: (event: { currentTarget: { value: string } }) => setUser(event.currentTarget.value),
  };
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        logIn.mutate({ ...id, user, password: password.current?.value ?? '' }, { onSuccess });
      }}
    >
      <Stack gap="sm">
        <Text size="sm" c="dimmed">
          The user’s ACL decides which keys and commands are available.
        </Text>
        {endReason !== '' && logIn.isIdle && <Alert color="yellow">{endReason}</Alert>}
        {users.length > 0 ? (
          <NativeSelect {...userField} data={users} />
        ) : (
          <TextInput {...userField} autoCapitalize="off" />
        )}
        <TextInput
          ref={password}
          type="password"
          label="Password or token"
          description="Leave this empty to use the password in the user’s Secret."
          autoComplete="off"
        />
        <ErrorAlert error={logIn.error} />
        <Button type="submit" loading={logIn.isPending} disabled={user === ''}>
          Log in
        </Button>
      </Stack>
    </form>
  );
}
