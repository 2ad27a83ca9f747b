/** With COUNT, a geospatial search in Redis chooses arbitrarily among members that have the same position. */
import type { Line } from './draw.ts';
import { bulkContent, parseReply } from './reply-parser.ts';

/** The position of each member that shares it with another, by the member's bulk string. */
export type Ties = ReadonlyMap<string, string>;

/** Returns the ties in the key that a search with COUNT reads, and none for other commands. */
export function tiesOf(line: Line, run: (line: Line) => string): Ties {
  if (!/^geo(radius|search).*,count,/is.test(line.join())) return new Map();
  const key = line[/^geosearchstore$/i.test(line[0]) ? 2 : 1];
  const members = parseReply(run(['ZRANGE', key, '0', '-1']));
  if (typeof members === 'string') return new Map();
  const byPosition = Map.groupBy(members.map(String), (member) =>
    run(['GEOPOS', key, bulkContent(member) ?? '']),
  );
  const shared = [...byPosition].filter(([, group]) => group.length > 1);
  return new Map(
    shared.flatMap(([position, group]) => group.map((member) => [member, position] as const)),
  );
}

/** After such a command, the data could not be compared. */
export function mayStoreTie(line: Line, ties: Ties): boolean {
  return ties.size > 0 && line.some((word) => /^(geosearch)?store$/i.test(word));
}

export function differOnlyInTies(ours: string, theirs: string, ties: Ties): boolean {
  return ties.size > 0 && withPositions(ours, ties) === withPositions(theirs, ties);
}

/** Replaces each member only once, so that a repeated member still differs. */
function withPositions(reply: string, ties: Ties): string {
  const unused = new Set(ties.keys());
  return (
    reply[0] +
    JSON.stringify(parseReply(reply), (_, value) =>
      unused.delete(value) ? ties.get(value) : value,
    )
  );
}
