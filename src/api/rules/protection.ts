/**
 * Rejects an update of a MemoryCluster that would lower its protection by omitting a field, because `kubectl apply` removes
 * the fields that a manifest lacks. Each message names the explicit value that has the same effect.
 */
import { isChosen, isEncrypted } from '#api/backups.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { orEmpty, type Rule, transition } from '#api/schema/rules.ts';

function restrictsPeers({ access, securityGroupIds }: MemoryClusterSpec): boolean {
  return access.from !== undefined || securityGroupIds.length > 0;
}

function restrictsPeersCel(spec: string): string {
  return (
    `((has(${spec}.access) && has(${spec}.access.from)) || ` +
    `(has(${spec}.securityGroupIds) && ${spec}.securityGroupIds.size() > 0))`
  );
}

function restrictsSources({ external }: MemoryClusterSpec): boolean {
  return (external?.loadBalancerSourceRanges.length ?? 0) > 0;
}

function restrictsSourcesCel(spec: string): string {
  const ranges = `${spec}.external.loadBalancerSourceRanges`;
  return `(has(${spec}.external) && has(${ranges}) && ${ranges}.size() > 0)`;
}

const CLIENT_AUTH = ['tls', 'clientAuth'];
const BACKUP_KEY = ['backups', 'encryption', 'secretName'];
const STORAGE_KEY = ['storage', 'encryption', 'secretName'];

export const protectionRules: readonly Rule<MemoryClusterSpec>[] = [
  transition({
    id: 'S40',
    name: 'PeersStay',
    field: 'access.from',
    cel: `${restrictsPeersCel('self')} || !${restrictsPeersCel('oldSelf')}`,
    message:
      'the cluster restricts its clients, so set access.from or securityGroupIds; the peer {namespaceSelector: {}} admits all pods',
    check: (self, old) => restrictsPeers(self) || !restrictsPeers(old),
  }),
  transition({
    id: 'S40',
    name: 'SourceRangesStay',
    field: 'external.loadBalancerSourceRanges',
    cel:
      "!has(self.external) || self.external.type != 'LoadBalancer' || " +
      `${restrictsSourcesCel('self')} || !${restrictsSourcesCel('oldSelf')}`,
    message:
      'external.loadBalancerSourceRanges cannot be removed; the range 0.0.0.0/0 admits all sources',
    check: (self, old) =>
      self.external?.type !== 'LoadBalancer' || restrictsSources(self) || !restrictsSources(old),
  }),
  transition({
    id: 'S40',
    name: 'ClientAuthStays',
    field: 'tls.clientAuth',
    cel: `${orEmpty('self', CLIENT_AUTH)} != '' || ${orEmpty('oldSelf', CLIENT_AUTH)} != 'Required'`,
    message:
      'tls.clientAuth is Required and cannot be removed; None admits clients without a certificate',
    check: (self, old) => self.tls.clientAuth !== undefined || old.tls.clientAuth !== 'Required',
  }),
  transition({
    id: 'S40',
    name: 'BackupKeyStays',
    field: 'backups',
    cel:
      `${orEmpty('oldSelf', BACKUP_KEY)} == '' || ${orEmpty('self', BACKUP_KEY)} != '' || ${orEmpty('self', STORAGE_KEY)} != '' || ` +
      'self.?backups.?encryption.?plaintext.orValue(false)',
    message:
      'backups.encryption cannot be removed; to store later backups unencrypted, set backups.encryption.plaintext to true',
    check: ({ backups, storage }, old) =>
      !isEncrypted(old.backups) ||
      isChosen(backups.encryption) ||
      storage.encryption.secretName !== '',
  }),
];
