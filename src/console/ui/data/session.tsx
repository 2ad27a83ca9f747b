/** The frame of the data tabs: it requires a login, and shows the user and the database. */
import { Button, Group, Modal, NativeSelect, Paper, Text, Title } from '@mantine/core';
import { useDisclosure } from '@mantine/hooks';
import { PersonIcon } from '@radix-ui/react-icons';
import { Fragment, type ReactNode } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import type { ObjectName } from '#console/protocol/objects.ts';
import { useRead, useWrite } from '#console/ui/api/hooks.ts';
import { Empty, ErrorAlert, Loaded, Loading } from '#console/ui/components/states.tsx';
import type { LoginView } from '#management/model/data/views.ts';
import { useKeptState } from './kept-state.ts';
import { LoginForm } from './login-form.tsx';

const POLL_MS = 5000;

interface Props {
  readonly id: ObjectName;
  readonly usesDatabase?: boolean;
  readonly children: (scope: DataScope) => ReactNode;
}

export function Session(props: Props): ReactNode {
  const { id } = props;
  const denials = useRead('denials', { namespace: id.namespace }, false);
  const query = useRead('currentLogin', id, POLL_MS);
  if (denials.isPending) return <Loading />;
  const denial = denials.data?.data;
  if (denial !== undefined) return <Empty title="You cannot access the data">{denial}</Empty>;
  return (
    <Loaded query={query}>
      {(login) =>
        login.user === null ? (
          <Paper p="lg" w="100%" maw={440} mx="auto">
            <Title order={2} mb="xs">
              Log in to {id.name}
            </Title>
            <LoginForm id={id} endReason={login.endReason} />
          </Paper>
        ) : (
          <LoggedIn {...props} login={login} user={login.user} />
        )
      }
    </Loaded>
  );
}

function LoggedIn({
  id,
  usesDatabase = false,
  login,
  user,
  children,
}: Props & { login: LoginView; user: string }): ReactNode {
  const [chosen, choose] = useKeptState(['database', id.namespace, id.name], 0);
  const hasChoice = usesDatabase && login.databases > 1;
  const database = hasChoice ? chosen : 0;
  return (
    <>
      <Group justify="space-between" gap="xs">
        <Group gap="xs">
          <PersonIcon aria-hidden />
          <Text size="sm">
            Logged in as <b>{user}</b>
            {login.isOpenAccess && ' (open access)'}
          </Text>
          {!login.isOpenAccess && <LoginActions id={id} />}
        </Group>
        {hasChoice && (
          <NativeSelect
            aria-label="Database"
            size="xs"
            value={database}
            data={Array.from({ length: login.databases }, (_, at) => ({
              value: `${at}`,
              label: `Database ${at}`,
            }))}
            onChange={({ currentTarget: { value } }) => choose(() => Number(value))}
          />
        )}
      </Group>
      <Fragment key={`${user}/${database}`}>{children({ ...id, user, database })}</Fragment>
    </>
  );
}

function LoginActions({ id }: { id: ObjectName }): ReactNode {
  const [isOpen, { open, close }] = useDisclosure();
  const logOut = useWrite('logOut');
  return (
    <>
      <Button variant="default" size="compact-xs" onClick={open}>
        Switch user
      </Button>
      <Button variant="default" size="compact-xs" onClick={() => logOut.mutate(id)}>
        Log out
      </Button>
      <ErrorAlert error={logOut.error} />
      <Modal opened={isOpen} onClose={close} title="Switch user">
        <LoginForm id={id} onSuccess={close} />
      </Modal>
    </>
  );
}
