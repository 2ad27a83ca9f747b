/** Reads the flags that select a listening port. */
import { HIGHEST_PORT } from '#local/ports.ts';
import { type ParsedFlags, UsageError } from './subcommand.ts';

export function readPort(options: ParsedFlags, flag: string, fallback: number): number {
  const given = String(options[flag] ?? fallback);
  if (/^\d+$/.test(given) && Number(given) <= HIGHEST_PORT) return Number(given);
  throw new UsageError(`invalid --${flag} ${given}: expected 0 to ${HIGHEST_PORT}`);
}
