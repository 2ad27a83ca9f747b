/** Parses the field lists of RETURN and LOAD. */
import { ArgumentReader } from '#engine/search/argument-reader.ts';

const MAX_ARGUMENTS = 1024;

export function withoutAtSign(name: string): string {
  return name.startsWith('@') ? name.slice(1) : name;
}

/** Reads `count identifier [AS name] …` and returns the identifiers by name. */
export function readProjections(reader: ArgumentReader, option: string): Map<string, string> {
  const list = new ArgumentReader(reader.list(option, MAX_ARGUMENTS));
  const projections = new Map<string, string>();
  while (!list.isAtEnd) {
    const identifier = withoutAtSign(list.string(option));
    projections.set(list.accept('AS') ? list.string('AS') : identifier, identifier);
  }
  return projections;
}
