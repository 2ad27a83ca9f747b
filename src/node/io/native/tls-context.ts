/** Creates the native module's TLS context with the ciphers and the default CAs that Node would use. */
import tls from 'node:tls';
import { utf8 } from '#base/bytes.ts';
import type { TlsSettings } from '#node/io/transport.ts';
import type { Binding, TlsContext } from './binding.ts';

// OpenSSL's constants.
const VERSIONS = { 'TLSv1.2': 0x303, 'TLSv1.3': 0x304 } as const;
const VERIFY_MODES = { none: 0, optional: 1, required: 3 } as const;

/** Throws if OpenSSL rejects the certificates. */
export function newTlsContext(binding: Binding, settings: TlsSettings): TlsContext {
  const { cert, key, ca } = settings.certificates;
  const usesDefaultCas = ca === null && settings.peerCertificate !== 'none';
  const trusted = ca ?? utf8(usesDefaultCas ? tls.getCACertificates('default').join('\n') : '');
  // Node keeps both kinds of names in one list, which the option --tls-cipher-list replaces.
  const names = tls.DEFAULT_CIPHERS.split(':');
  const isSuite = (name: string): boolean => /^!?TLS_/.test(name);
  const ciphers = names.filter((name) => !isSuite(name)).join(':');
  return binding.newContext(
    cert,
    key,
    trusted,
    ca !== null,
    ciphers,
    names.filter(isSuite).join(':'),
    VERSIONS[ciphers === '' ? 'TLSv1.3' : settings.minVersion],
    VERIFY_MODES[settings.peerCertificate],
  );
}
