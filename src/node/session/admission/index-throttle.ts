/** Decides whether a write must wait until search indexes have caught up with earlier writes. */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { extractKeys, KeyPositions } from '#engine/commands/keys.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { SearchService } from '#engine/search/distributed/service.ts';

const keys = new KeyPositions();

export function isThrottled(search: SearchService, entry: CommandEntry, args: Arguments): boolean {
  if (!(entry.denyOom || entry.callsOthers) || !extractKeys(entry.spec, args, keys)) return false;
  for (let k = 0; k < keys.count; k++) {
    const at = keys.positions[k];
    if (search.throttles(args.bytes, args.start(at), args.end(at))) return true;
  }
  return false;
}
