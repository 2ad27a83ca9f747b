/**
 * Redacts secrets from a support report. Known secrets (the values of Secrets) are removed everywhere, in plain text or
 * base64. Likely secrets are removed by position or pattern: values of environment variables, fields named like
 * passwords, credentials in URLs, and private keys.
 */
import { isRecord, type KubeObject } from '#kube/object.ts';

export const REDACTED = '(redacted)';

/** Shorter secrets would match unrelated words and numbers. */
const MIN_SECRET_LENGTH = 6;

const LOGIN = /([a-z][a-z0-9+.-]*:\/\/)[^\s/@"']+@/gi;
const PARAMETER =
  /([?&][^=&\s"']*(?:signature|token|key|secret|password|credential)[^=&\s"']*=)[^&\s"']+/gi;
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g;
const HEADER = /\b((?:bearer|basic)\s+)[\w+/.=~-]{8,}/gi;
const ASSIGNMENT =
  /((?:password|passwd|passphrase|requirepass|secret|token|access[_-]?key)["']?\s*[=:]\s*["']?)[^\s"',}]+/gi;
/** Matches a password or a password hash in an access string. */
const ACCESS_PASSWORD = /(^|\s)([><#!])\S+/g;

export class Redactor {
  readonly #known: readonly string[];

  /** @param secrets the values that must not appear anywhere. */
  constructor(secrets: Iterable<string>) {
    const forms = new Set<string>();
    for (const secret of secrets) {
      const text = secret.trim();
      if (text.length < MIN_SECRET_LENGTH) continue;
      for (const form of [secret, text, escaped(text), encodeURIComponent(text)]) forms.add(form);
      for (const form of [secret, text]) forms.add(base64(form));
    }
    // Longest first, because one secret may be a prefix of another.
    this.#known = [...forms].toSorted((one, other) => other.length - one.length);
  }

  text(text: string): string {
    let clean = text;
    for (const secret of this.#known) clean = clean.replaceAll(secret, REDACTED);
    return clean
      .replace(PRIVATE_KEY, REDACTED)
      .replace(LOGIN, `$1${REDACTED}@`)
      .replace(PARAMETER, `$1${REDACTED}`)
      .replace(HEADER, `$1${REDACTED}`)
      .replace(ASSIGNMENT, `$1${REDACTED}`);
  }

  /** Returns a redacted copy of the object. A Secret keeps only the names of its keys. */
  object(object: KubeObject): unknown {
    const { metadata, ...rest } = object;
    const { annotations = {}, managedFields: _, ...kept } = metadata;
    // `kubectl apply` stores a full copy of the object in this annotation.
    const others = Object.entries(annotations).filter(
      ([name]) => !name.endsWith('last-applied-configuration'),
    );
    const clean = { ...kept, annotations: Object.fromEntries(others) };
    if (object.kind !== 'Secret') return this.#value({ ...rest, metadata: clean }, '');
    const keys = ['data', 'stringData'].flatMap((field) => {
      const data = object[field];
      return isRecord(data) ? Object.keys(data) : [];
    });
    const { apiVersion, kind } = object;
    return this.#value({ apiVersion, kind, metadata: clean, type: object['type'], keys }, '');
  }

  #value(value: unknown, name: string): unknown {
    if (typeof value === 'string') {
      if (SECRET_FIELD.test(name)) return REDACTED;
      const text = this.text(value);
      return name === 'accessString' ? text.replace(ACCESS_PASSWORD, `$1$2${REDACTED}`) : text;
    }
    if (Array.isArray(value)) {
      if (name === 'env') return value.map((one: unknown) => this.#variable(one));
      return value.map((one: unknown) => this.#value(one, name));
    }
    if (!isRecord(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, one]) => [this.text(key), this.#value(one, key)]),
    );
  }

  /** Any environment variable may hold a secret, so all literal values are redacted. */
  #variable(variable: unknown): unknown {
    if (!isRecord(variable) || !('value' in variable)) return this.#value(variable, '');
    return { ...(this.#value({ ...variable, value: '' }, '') as object), value: REDACTED };
  }
}

/** Matches fields whose value is a secret, but not fields that name a Secret, such as `secretName`. */
const SECRET_FIELD =
  /^(?:.*(?:password|passwd|passphrase|privatekey)|token|secret|accessKey(?:Id)?|secretAccessKey|requirepass|masterauth)$/i;

function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

function base64(text: string): string {
  let bytes = '';
  // A Secret can hold a megabyte, which is too much to spread into function arguments.
  for (const byte of new TextEncoder().encode(text)) bytes += String.fromCharCode(byte);
  return btoa(bytes);
}
