/** Compares and copies function libraries as source code, which does not depend on a payload version. */
import type { Client, Sides } from './client/client.ts';
import { recordOf } from './client/connection.ts';
import { ifSupported } from './errors.ts';
import type { DifferenceKind } from './values/key.ts';

type CodeByName = Map<string, string>;

function librariesOfPrimaries(client: Client): Promise<CodeByName[]> {
  return Promise.all(
    client.topology.primaries.map(async ({ address }) => {
      const rows = await ifSupported(
        client.call<string[][]>(address, 0, ['FUNCTION', 'LIST', 'WITHCODE']),
      );
      return new Map(rows?.map(recordOf).map((row) => [row['library_name'], row['library_code']]));
    }),
  );
}

export async function librariesOf(client: Client): Promise<CodeByName> {
  return new Map((await librariesOfPrimaries(client)).flatMap((libraries) => [...libraries]));
}

/** Every primary of the target must have every library of the source. */
export async function compareLibraries({
  source,
  target,
}: Sides): Promise<Map<string, DifferenceKind>> {
  const expected = await librariesOf(source);
  const differences = new Map<string, DifferenceKind>();
  for (const actual of await librariesOfPrimaries(target)) {
    for (const [name, code] of expected) {
      if (actual.get(name) !== code) differences.set(name, actual.has(name) ? 'value' : 'missing');
    }
    for (const name of actual.keys()) if (!expected.has(name)) differences.set(name, 'extra');
  }
  return differences;
}

export async function copyLibraries({ source, target }: Sides): Promise<void> {
  for (const code of (await librariesOf(source)).values()) {
    for (const { address } of target.topology.primaries) {
      await target.call(address, 0, ['FUNCTION', 'LOAD', 'REPLACE', code]);
    }
  }
}
