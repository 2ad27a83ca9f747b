/**
 * Takes secrets out of what is given away. What is known to be one (the values of Secrets) is removed wherever it
 * stands, in clear or in base64; besides, whatever by its place or form may be one: values of environments, fields that
 * are named after passwords, logins in URLs, private keys.
 */
import { isRecord } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';

export const LEFT_OUT = '(left out)';

/** Shorter ones would be found in words and figures that are none. */
const SHORTEST = 6;

const LOGIN = /([a-z][a-z0-9+.-]*:\/\/)[^\s/@"']+@/gi;
const PARAMETER =
  /([?&][^=&\s"']*(?:signature|token|key|secret|password|credential)[^=&\s"']*=)[^&\s"']+/gi;
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g;
const HEADER = /\b((?:bearer|basic)\s+)[\w+/.=~-]{8,}/gi;
const ASSIGNMENT =
  /((?:password|passwd|passphrase|requirepass|secret|token|access[_-]?key)["']?\s*[=:]\s*["']?)[^\s"',}]+/gi;
/** A word of an access string that is a password or its digest. */
const ACCESS_PASSWORD = /(^|\s)([><#!])\S+/g;

export class Redactor {
  readonly #known: readonly string[];

  /** @param secrets values that must not stand anywhere */
  constructor(secrets: Iterable<string>) {
    const forms = new Set<string>();
    for (const secret of secrets) {
      const text = secret.trim();
      if (text.length < SHORTEST) continue;
      for (const form of [secret, text, escaped(text), encodeURIComponent(text)]) forms.add(form);
      for (const form of [secret, text]) forms.add(base64(form));
    }
    // the longest first: one may be the beginning of another
    this.#known = [...forms].toSorted((one, other) => other.length - one.length);
  }

  text(text: string): string {
    let clean = text;
    for (const secret of this.#known) clean = clean.replaceAll(secret, LEFT_OUT);
    return clean
      .replace(PRIVATE_KEY, LEFT_OUT)
      .replace(LOGIN, `$1${LEFT_OUT}@`)
      .replace(PARAMETER, `$1${LEFT_OUT}`)
      .replace(HEADER, `$1${LEFT_OUT}`)
      .replace(ASSIGNMENT, `$1${LEFT_OUT}`);
  }

  /** Of a Secret only what its keys are called. */
  object(object: KubeObject): unknown {
    const { metadata, ...rest } = object;
    const { annotations = {}, managedFields: _, ...kept } = metadata;
    // what `kubectl apply` keeps there is the whole object once more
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
      if (SECRET_FIELD.test(name)) return LEFT_OUT;
      const text = this.text(value);
      return name === 'accessString' ? text.replace(ACCESS_PASSWORD, `$1$2${LEFT_OUT}`) : text;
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

  /** Nobody can tell which variables hold a secret. */
  #variable(variable: unknown): unknown {
    if (!isRecord(variable) || !('value' in variable)) return this.#value(variable, '');
    return { ...(this.#value({ ...variable, value: '' }, '') as object), value: LEFT_OUT };
  }
}

/** Fields whose text is one; those that name a Secret (`secretName`) are not. */
const SECRET_FIELD =
  /^(?:.*(?:password|passwd|passphrase|privatekey)|token|secret|accessKey(?:Id)?|secretAccessKey|requirepass|masterauth)$/i;

function escaped(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

function base64(text: string): string {
  let bytes = '';
  // a Secret may have a megabyte: more than a function takes as arguments
  for (const byte of new TextEncoder().encode(text)) bytes += String.fromCharCode(byte);
  return btoa(bytes);
}
