/** Parses the reply to INFO. */

export function infoField(info: string, name: string): string | undefined {
  return new RegExp(`^${name}:(.*)`, 'm').exec(info)?.[1];
}

export class Info {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns '' if the field is missing. */
  text(name: string): string {
    return infoField(this.#text, name) ?? '';
  }

  number(name: string): number {
    return Number(this.text(name));
  }

  /** Parses lines such as `db3:keys=1,expires=0`. The `suffix` of a row is the part of its name after `prefix`. */
  rows(prefix: string): Record<string, string>[] {
    const lines = this.#text.matchAll(new RegExp(`^${prefix}([^:\\s]*):(.*=.*)`, 'gm'));
    return Array.from(lines, ([, suffix, fields]) => ({
      ...Object.fromEntries(fields.split(',').map((field) => field.split('=') as [string, string])),
      suffix,
    }));
  }
}
