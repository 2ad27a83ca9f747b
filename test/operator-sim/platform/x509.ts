/**
 * Replaces `@peculiar/x509` and Node's certificate parser. A certificate is JSON in PEM armor, and its signature is the
 * name of the signer's key. Real signatures would be random, and would take most of the time of a run.
 */
type Name = readonly { readonly CN: readonly string[] }[];

interface Content {
  readonly subject: Name;
  readonly issuer: Name;
  readonly publicKey: string;
  readonly signingKey: string;
  readonly notBefore: Date | string;
  readonly notAfter: Date | string;
  readonly extensions: readonly { isCa?: boolean; pathLength?: number; names?: string }[];
}

export const PemConverter = {
  PrivateKeyTag: 'PRIVATE KEY',
  encode: (text: string, tag: string) =>
    `-----BEGIN ${tag}-----\n${Buffer.from(text).toString('base64')}\n-----END ${tag}-----`,
  decodeFirst: (pem: string) => Buffer.from(pem.split('\n')[1] ?? '', 'base64').toString(),
};

/** Has the members of both libraries' classes that the operator uses. */
export class X509Certificate {
  readonly #content: Content;
  readonly publicKey: string;
  readonly subjectAltName: string;

  constructor(pem: string) {
    const content = JSON.parse(PemConverter.decodeFirst(pem)) as Content;
    const [notBefore, notAfter] = [content.notBefore, content.notAfter].map(
      (time) => new Date(new Date(time).setMilliseconds(0)),
    );
    this.#content = content;
    this.publicKey = content.publicKey;
    this.subjectAltName = content.extensions.find(({ names }) => names)?.names ?? '';
    Object.assign(this, {
      notBefore,
      notAfter,
      validFromDate: notBefore,
      validToDate: notAfter,
      subjectName: content.subject,
      subject: content.subject[0].CN[0],
      issuer: content.issuer[0].CN[0],
      ca: this.getExtension().isCa,
      fingerprint256: `${content.publicKey} ${content.signingKey}`,
    });
  }

  getExtension() {
    return this.#content.extensions[0];
  }

  verify(key: string): boolean {
    return this.#content.signingKey === key;
  }
}

function sign(content: Content) {
  return { toString: () => PemConverter.encode(JSON.stringify(content), 'CERTIFICATE') };
}

export const X509CertificateGenerator = {
  create: sign,
  createSelfSigned: ({
    name,
    keys: { publicKey },
    ...rest
  }: Content & { name: Name; keys: Content }) =>
    sign({ ...rest, subject: name, issuer: name, publicKey, signingKey: publicKey }),
};

export function BasicConstraintsExtension(isCa: boolean, pathLength?: number) {
  return { isCa, pathLength };
}

export function SubjectAlternativeNameExtension(
  names: { type: 'dns' | 'ip' | 'url'; value: string }[],
) {
  const prefixes = { dns: 'DNS', ip: 'IP Address', url: 'URI' };
  return { names: names.map(({ type, value }) => `${prefixes[type]}:${value}`).join(', ') };
}

const IGNORED = Object.assign(function () {}, { create: () => ({}) });
export {
  IGNORED as AuthorityKeyIdentifierExtension,
  IGNORED as ExtendedKeyUsage,
  IGNORED as ExtendedKeyUsageExtension,
  IGNORED as KeyUsageFlags,
  IGNORED as KeyUsagesExtension,
  IGNORED as SubjectKeyIdentifierExtension,
};
