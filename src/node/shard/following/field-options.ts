/** Normalizes hash field commands. Redis 8 accepts and propagates options after the list of fields. */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { Arguments } from '#protocol/resp/arguments.ts';

/** Returns the arguments with all options before `FIELDS`, as the command table expects them. */
export function withOptionsFirst({ name }: CommandEntry, args: Arguments): Arguments {
  if (name !== 'hsetex' && name !== 'hpexpireat') return args;
  let start = 2;
  while (start + 1 < args.count && !args.equalsIgnoreCase(start, 'FIELDS')) start++;
  const count = start + 1 < args.count ? (args.clampedInteger(start + 1) ?? 0) : 0;
  const end = start + 2 + count * (name === 'hsetex' ? 2 : 1);
  if (count < 1 || end >= args.count) return args;
  const ordered = new Arguments();
  ordered.reset(args.bytes);
  const append = (from: number, to: number): void => {
    for (let i = from; i < to; i++) ordered.push(args.start(i), args.end(i));
  };
  append(0, start);
  append(end, args.count);
  append(start, end);
  return ordered;
}
