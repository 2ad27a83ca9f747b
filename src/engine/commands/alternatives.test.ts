import { expect, test } from 'vitest';
import { REDIS_COMMANDS } from '#protocol/acl/redis-commands.ts';
import { PARAMETER_KEYS } from '#protocol/config/parameters.ts';
import { optionName } from '#protocol/config/arguments.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { ALTERNATIVES } from './alternatives.ts';
import { CommandIndex } from './command-index.ts';
import { effectiveSettings } from './server/effective-settings.ts';
import { admittedCommands } from './table.ts';

test('exactly the unsupported Redis commands have an alternative', () => {
  const supported = new CommandIndex(admittedCommands(false));
  const missing = REDIS_COMMANDS.map(({ name }) => name).filter((name) => !supported.byName(name));
  expect([...ALTERNATIVES.keys()].toSorted()).toEqual(missing.toSorted());
});

test('CONFIG SET refers to spec.parameters for exactly the settings that are parameters', () => {
  const { node } = new TestHost();
  const referred = [...effectiveSettings(node.settings, node.infoData())]
    .filter(([name, { remedy }]) => remedy.includes(`spec.parameters.${name} `))
    .map(([name]) => name);
  const parameters = PARAMETER_KEYS.map(optionName).filter((name) => !name.includes('-pubsub-'));
  expect(referred.toSorted()).toEqual(parameters.toSorted());
});

test('the alternative to an unknown command cannot be read as one of its arguments', () => {
  const client = new TestHost().connect();
  expect(client.send('psync', '?', '-1')).toBe(
    `-ERR unknown command 'psync', with args beginning with: '?' '-1' (Hint: ${ALTERNATIVES.get('psync')})\r\n`,
  );
});
