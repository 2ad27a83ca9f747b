/** Checks the values of a spec that members need at their start: their memory, certificate and encryption key. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { pairProblem } from '#control/pki/inspect.ts';
import { ENCRYPTION_KEY, encryptionKeyProblem } from '#control/resources/encryption-key.ts';
import { dataResources, logResources } from '#control/resources/memory.ts';
import type { GivenCertificate } from '#local/certificates.ts';
import type { Manifests } from './manifest.ts';

export interface MemberInputs {
  /** The certificate of spec.tls.secretName; null to generate one. */
  readonly clientCertificate: GivenCertificate | null;
  /** The key file of spec.storage.encryption; null: disks are not encrypted. */
  readonly encryptionKey: string | null;
}

export function resolveMemberInputs(
  spec: MemoryClusterSpec,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): MemberInputs {
  for (const resources of [dataResources({ ...spec, nodeType: '' }, {}), logResources(spec)]) {
    if ('refused' in resources) problem('spec', `${resources.message} [${resources.refused}]`);
  }
  const isGiven = spec.tlsEnabled && spec.tls.secretName !== '';
  return {
    clientCertificate: isGiven ? givenCertificate(spec.tls.secretName, manifests, problem) : null,
    encryptionKey: encryptionKeyOf(spec.storage.encryption.secretName, manifests, problem),
  };
}

function encryptionKeyOf(
  name: string,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): string | null {
  if (name === '') return null;
  const field = 'spec.storage.encryption.secretName';
  const secret = manifests.secrets.get(name);
  const content = secret?.data.get(ENCRYPTION_KEY);
  if (content === undefined) {
    const what =
      secret === undefined
        ? 'is not in the manifests [SecretNotFound]'
        : `has no ${ENCRYPTION_KEY} [SecretInvalid]`;
    problem(field, `Secret ${name} ${what}`);
    return null;
  }
  const text = new TextDecoder().decode(content);
  const wrong = encryptionKeyProblem(text);
  if (wrong !== null) {
    problem(field, `Secret ${name}, key ${ENCRYPTION_KEY}: ${wrong} [SecretInvalid]`);
  }
  return text;
}

function givenCertificate(
  name: string,
  manifests: Pick<Manifests, 'secrets'>,
  problem: (field: string, text: string) => void,
): GivenCertificate | null {
  const secret = manifests.secrets.get(name);
  const pem = (key: string): string => {
    const content = secret?.data.get(key);
    if (content === undefined) {
      const what = secret === undefined ? 'is not in the manifests' : `has no ${key}`;
      problem('spec.tls.secretName', `Secret ${name} ${what}`);
    }
    return new TextDecoder().decode(content);
  };
  if (secret === undefined) {
    pem('tls.crt');
    return null;
  }
  const given = { certificate: pem('tls.crt'), key: pem('tls.key'), ca: pem('ca.crt') };
  const isWhole = !Object.values(given).includes('');
  const wrong = isWhole ? pairProblem(given, given.ca) : null;
  if (wrong !== null) problem('spec.tls.secretName', `Secret ${name}: ${wrong} [SecretInvalid]`);
  return given;
}
