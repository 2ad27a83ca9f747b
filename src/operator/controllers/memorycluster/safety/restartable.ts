/** Computes the condition `Restartable`. Pure. */
import { truncatedList } from '#api/truncated-list.ts';
import type { MemberEvidence } from '#control/safety/gate.ts';
import type { ClusterIntent } from '#control/status/facts.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';

const type = 'Restartable';

export function restartable({ evidence, departed, context }: ClusterView): ClusterIntent {
  const gone = new Set(departed.map(({ name }) => name));
  const members = [...evidence.shards.values()].flat().filter(({ name }) => !gone.has(name));
  const names = (some: readonly MemberEvidence[]): string =>
    truncatedList(some.map(({ name }) => name));
  const deleting = members.filter(({ volume }) => volume === 'deleting');
  if (deleting.length > 0) {
    const message = `the claim of ${names(deleting)} is being deleted; delete no pod until the operator has replaced it`;
    return { type, status: 'False', reason: 'ClaimDeleted', message };
  }
  const locked = members.filter(({ missingKeys }) => missingKeys.length > 0);
  if (locked.length > 0) {
    const keys = truncatedList([...new Set(locked.flatMap(({ missingKeys }) => missingKeys))]);
    const { secretName } = context.spec.storage.encryption;
    const fix =
      secretName === ''
        ? 'set storage.encryption.secretName'
        : `it was removed from Secret ${secretName} or replaced, so put it back`;
    const message = `the files of ${names(locked)} need the encryption key ${keys}: ${fix}, and delete no pod meanwhile`;
    return { type, status: 'False', reason: 'KeyMissing', message };
  }
  return { type, status: 'True', reason: 'CanRestart', message: 'every member can start again' };
}
