/** Builds and resolves the ARNs of MemoryDB resources. The region is the one in the request, and has no meaning. */
import { type Kind, KINDS, type ResourceOf } from '#api/kinds.ts';
import { accountOf } from '#gateway/auth/identity.ts';
import { accessDenied, Fault } from '#gateway/protocol/fault.ts';
import type { Call } from '#gateway/service.ts';
import { nounOf } from './objects.ts';

export function arnOf({ region, namespace }: Call, { kind, metadata }: ResourceOf[Kind]): string {
  const type = nounOf(kind).toLowerCase();
  return `arn:aws:memorydb:${region}:${accountOf(namespace)}:${type}/${metadata.name}`;
}

export function resolveArn({ namespace }: Call, arn: string): [kind: Kind, name: string] {
  const [, account, type, name] =
    /^arn:aws:memorydb:[-a-z0-9]*:(\d{12}):(\w+)\/(.+)$/.exec(arn) ?? [];
  const definition = Object.values(KINDS).find(({ kind }) => nounOf(kind).toLowerCase() === type);
  if (definition === undefined) {
    const message = 'the ARN must have the form arn:aws:memorydb:REGION:ACCOUNT:TYPE/NAME';
    throw new Fault('InvalidARNFault', message);
  }
  if (account !== accountOf(namespace)) {
    throw accessDenied(
      `the ARN belongs to another account; this key is for ${accountOf(namespace)} (namespace ${namespace})`,
    );
  }
  return [definition.kind, name];
}
