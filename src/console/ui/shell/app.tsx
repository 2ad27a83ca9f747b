/** The frame of every page: the header, the navigation, and the state of the connection. */
import {
  ActionIcon,
  AppShell,
  Box,
  Burger,
  Group,
  NavLink,
  Text,
  useMantineColorScheme,
} from '@mantine/core';
import { useDisclosure } from '@mantine/hooks';
import { Half2Icon } from '@radix-ui/react-icons';
import type { ReactNode } from 'react';
import { Link, Redirect, useLocation } from 'wouter';
import type { Environment } from '#console/protocol/clusters.ts';
import { useRead } from '#console/ui/api/hooks.ts';
import { ErrorAlert, Loading, useLastError } from '#console/ui/components/states.tsx';
import { NamespacePicker } from './namespace-picker.tsx';
import { ALL_NAMESPACES, listPath, SECTION_KINDS, SECTIONS } from './paths.ts';
import { Routes } from './routes.tsx';

export function App(): ReactNode {
  const query = useRead('environment', {});
  const environment = query.data;
  const error = useLastError(query);
  const [isMenuOpen, menu] = useDisclosure();
  const [location, navigate] = useLocation();
  const [, segment, section] = location.split('/');
  const namespace = segment === ALL_NAMESPACES ? '' : segment;
  const current = SECTION_KINDS.find((kind) => SECTIONS[kind].path === section) ?? 'MemoryCluster';
  if (environment !== undefined && location === '/') {
    return <Redirect to={listPath('MemoryCluster', environment.defaultNamespace)} replace />;
  }
  return (
    <AppShell
      header={{ height: 52 }}
      navbar={{ width: 200, breakpoint: 'sm', collapsed: { mobile: !isMenuOpen } }}
      padding="lg"
    >
      <Header environment={environment}>
        <Burger
          opened={isMenuOpen}
          onClick={menu.toggle}
          hiddenFrom="sm"
          size="sm"
          aria-label="Navigation"
          aria-expanded={isMenuOpen}
        />
      </Header>
      <AppShell.Navbar p="xs" visibleFrom={isMenuOpen ? undefined : 'sm'}>
        {environment?.platform === 'kubernetes' && (
          <NamespacePicker
            value={namespace}
            known={environment.namespaces}
            onChange={(next) => navigate(listPath(current, next))}
          />
        )}
        {SECTION_KINDS.map((kind) => (
          <NavLink
            key={kind}
            component={Link}
            href={listPath(kind, namespace)}
            label={SECTIONS[kind].title}
            aria-current={kind === current ? 'page' : undefined}
            onClick={menu.close}
            bdrs="md"
          />
        ))}
      </AppShell.Navbar>
      <AppShell.Main>
        <ErrorAlert error={error} />
        {/* Without a connection the page is hidden, not removed, so that forms keep their input. */}
        <Box hidden={error !== null} maw={1400} mx="auto">
          {environment === undefined ? (
            <Loading />
          ) : (
            <Routes
              key={namespace}
              namespace={namespace}
              defaultNamespace={environment.defaultNamespace}
            />
          )}
        </Box>
      </AppShell.Main>
    </AppShell>
  );
}

function Header({
  environment,
  children,
}: {
  environment: Environment | undefined;
  children: ReactNode;
}): ReactNode {
  const { toggleColorScheme } = useMantineColorScheme();
  return (
    <AppShell.Header>
      <Group h="100%" px="md" gap="xs" wrap="nowrap">
        {children}
        <img src="logo.svg" alt="" width={26} height={26} />
        <Text fw={700}>Holdfast</Text>
        <Text c="dimmed" size="sm" ml="auto" truncate title={environment?.context}>
          {environment?.platform === 'local' ? 'Local mode' : environment?.context}
        </Text>
        <ActionIcon
          variant="default"
          onClick={toggleColorScheme}
          aria-label="Switch between light and dark"
        >
          <Half2Icon />
        </ActionIcon>
      </Group>
    </AppShell.Header>
  );
}
