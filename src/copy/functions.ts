/** Compares and copies function libraries as source code, which does not depend on a payload version. */
import type { Client, Sides } from './client/client.ts';
import { recordOf } from '#clients/redis/connection.ts';
import type { Difference } from './difference.ts';
import { ifSupported } from '#clients/redis/errors.ts';
import type { Confirm } from './guard.ts';

type CodeByName = Map<string, string>;

async function librariesAt(client: Client, address: string): Promise<CodeByName> {
  const rows = await ifSupported(
    client.call<string[][]>(address, 0, ['FUNCTION', 'LIST', 'WITHCODE']),
  );
  return new Map(rows?.map(recordOf).map((row) => [row['library_name'], row['library_code']]));
}

function librariesOfPrimaries(client: Client): Promise<CodeByName[]> {
  return Promise.all(client.topology.primaries.map(({ address }) => librariesAt(client, address)));
}

function unionOf(primaries: readonly CodeByName[]): CodeByName {
  return new Map(primaries.flatMap((libraries) => [...libraries]));
}

export async function librariesOf(client: Client): Promise<CodeByName> {
  return unionOf(await librariesOfPrimaries(client));
}

/** Every primary of the target must have every library of any primary of the source. */
export async function compareLibraries({
  source,
  target,
}: Sides): Promise<Map<string, Difference>> {
  const ofSource = await librariesOfPrimaries(source);
  const expected = unionOf(ofSource);
  const differences = new Map<string, Difference>();
  for (const actual of await librariesOfPrimaries(target)) {
    for (const [name, code] of expected) {
      if (!actual.has(name)) differences.set(name, { kind: 'missing' });
      else if (actual.get(name) !== code)
        differences.set(name, { kind: 'value', detail: 'the code differs' });
    }
    for (const name of actual.keys())
      if (!expected.has(name)) differences.set(name, { kind: 'extra' });
  }
  for (const [name, code] of ofSource.flatMap((libraries) => [...libraries])) {
    const detail = 'the primaries of the source have different code; load one version on all';
    if (expected.get(name) !== code) differences.set(name, { kind: 'value', detail });
  }
  return differences;
}

export async function copyLibraries(
  { source, target }: Sides,
  deletesExtra: boolean,
  confirm: Confirm,
): Promise<void> {
  const expected = await librariesOf(source);
  await confirm();
  for (const { address } of target.topology.primaries) {
    const actual = await librariesAt(target, address);
    for (const name of actual.keys()) {
      if (deletesExtra && !expected.has(name))
        await target.call(address, 0, ['FUNCTION', 'DELETE', name]);
    }
    for (const [name, code] of expected) {
      if (actual.get(name) !== code)
        await target.call(address, 0, ['FUNCTION', 'LOAD', 'REPLACE', code]);
    }
  }
}
