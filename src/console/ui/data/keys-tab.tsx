/** The key browser: a search form, the matching keys, and the value of the selected key. */
import { Alert, Button, Group, NativeSelect, TextInput } from '@mantine/core';
import { MagnifyingGlassIcon } from '@radix-ui/react-icons';
import { type ReactNode, useState } from 'react';
import type { DataScope } from '#console/protocol/data.ts';
import type { TabProps } from '#console/ui/cluster/tab.ts';
import { countOf } from '#console/ui/components/format.tsx';
import { Empty, ErrorAlert } from '#console/ui/components/states.tsx';
import { type Excerpt, isKeyType, KEY_TYPES } from '#management/model/data/views.ts';
import classes from './data.module.css';
import { KeyList } from './key-list.tsx';
import { KeyPanel } from './key-panel.tsx';
import { type Search, useKeyScan } from './key-scan.ts';
import { Session } from './session.tsx';

const TYPE_OPTIONS = [
  { value: '', label: 'All types' },
  ...Object.entries(KEY_TYPES).map(([value, label]) => ({ value, label })),
];

export function KeysTab({ id, cluster }: TabProps): ReactNode {
  return (
    <Session id={id} usesDatabase>
      {(scope) => <KeyBrowser scope={scope} isResharding={cluster.reshardingPercent !== null} />}
    </Session>
  );
}

interface Props {
  readonly scope: DataScope;
  readonly isResharding: boolean;
}

function KeyBrowser(props: Props): ReactNode {
  const [pattern, setPattern] = useState('');
  const [search, setSearch] = useState<Search>({ pattern, type: null, serial: 0 });
  const start = (type: Search['type']): void =>
    setSearch({ pattern, type, serial: search.serial + 1 });
  return (
    <>
      <form
        role="search"
        onSubmit={(event) => {
          event.preventDefault();
          start(search.type);
        }}
      >
        <Group gap="xs">
          <TextInput
            aria-label="Key name or pattern"
            placeholder="Key name, or a pattern such as user:*"
            leftSection={<MagnifyingGlassIcon aria-hidden />}
            flex="1 1 18rem"
            value={pattern}
            onChange={(event) => setPattern(event.currentTarget.value)}
            autoComplete="off"
            autoCapitalize="off"
            spellCheck={false}
          />
          <NativeSelect
            aria-label="Type"
            data={TYPE_OPTIONS}
            value={search.type ?? ''}
            onChange={({ currentTarget: { value } }) => start(isKeyType(value) ? value : null)}
          />
          <Button type="submit">Search</Button>
        </Group>
      </form>
      <Results key={search.serial} {...props} search={search} />
    </>
  );
}

function Results({ scope, isResharding, search }: Props & { search: Search }): ReactNode {
  const scan = useKeyScan(scope, search);
  const [chosen, choose] = useState<Excerpt | null>(null);
  const { keys, state, error, omitted } = scan;
  const selected = chosen ?? (search.pattern !== '' && keys.length === 1 ? keys[0].name : null);
  const isEmpty = state === 'complete' && keys.length === 0;
  return (
    <>
      <ErrorAlert error={error} />
      {(isResharding || scan.hasResharded) && (
        <Alert color="yellow">
          Keys that move between shards during a search may be missing. Search again after
          resharding.
        </Alert>
      )}
      {omitted > 0 && (
        <Alert color="yellow">
          The list omits {countOf(omitted, 'key')}, because some names are too long. Use a narrower
          pattern.
        </Alert>
      )}
      {isEmpty && error === null && <NoKeys search={search} />}
      {!isEmpty && (
        <div className={classes.browser}>
          <KeyList scan={scan} selected={selected} onSelect={choose} />
          <Selection scope={scope} name={selected} />
        </div>
      )}
    </>
  );
}

function NoKeys({ search }: { search: Search }): ReactNode {
  return search.pattern === '' && search.type === null ? (
    <Empty title="No keys yet">Write one in the Prompt tab, for example: SET greeting hello</Empty>
  ) : (
    <Empty title="No matching keys">Names are case-sensitive. Use * to match any text.</Empty>
  );
}

function Selection({ scope, name }: { scope: DataScope; name: Excerpt | null }): ReactNode {
  if (name === null) return <Empty title="No key selected">Select a key to see its value.</Empty>;
  if (name.omittedBytes > 0) {
    return <Empty title="The name is too long">Read this key with a client library.</Empty>;
  }
  return <KeyPanel key={name.text} scope={scope} name={name.text} />;
}
