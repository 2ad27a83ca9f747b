/**
 * `npm run fuzz -- [--commands N] [--seed FIRST] [--trace] [--keep-going] [--mutant NAME]`: fuzzes sessions with
 * consecutive seeds until N commands have been sent. Exits with status 1 if a seed breaks a rule.
 */
import { parseArgs } from 'node:util';
import { mutantCalled, plantPatches } from '../../sim/plant.ts';
import { FUZZ_MUTANTS } from './mutants.ts';

const COMMANDS_PER_SEED = 20_000;

const { values } = parseArgs({
  options: {
    commands: { type: 'string', default: '1000000' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000_000) },
    trace: { type: 'boolean', default: false },
    'keep-going': { type: 'boolean', default: false },
    mutant: { type: 'string' },
  },
});

if (values.mutant !== undefined) plantPatches(mutantCalled(values.mutant, FUZZ_MUTANTS));
// These modules must load after the mutant is planted.
const { fuzzSessions, STATES } = await import('./run.ts');
const { WATCHED_COMMANDS } = await import('./oracle.ts');

const first = Number(values.seed);
const total = { seeds: 0, sent: 0, ran: 0 };
/** Commands that have succeeded, and states that were reached. */
const seen = new Set<string>();
console.log(`first seed: ${first}`);
while (total.sent < Number(values.commands)) {
  const seed = first + total.seeds++;
  const outcome = fuzzSessions(seed, COMMANDS_PER_SEED, values.trace);
  total.sent += outcome.sent;
  total.ran += outcome.ran;
  for (const name of [...outcome.succeeded, ...outcome.reached]) seen.add(name);
  if (outcome.failure === null) continue;
  console.log(`seed ${seed} failed: ${outcome.failure}`);
  process.exitCode = 1;
  if (!values['keep-going']) break;
}
const never = WATCHED_COMMANDS.commands
  .flatMap((entry) => [entry, ...entry.subcommands])
  .filter(({ run, fullName }) => run !== undefined && !seen.has(fullName));
const seconds = Math.round(performance.now() / 1000);
console.log(`${total.seeds} seeds, ${total.sent} commands sent, ${total.ran} run, ${seconds} s`);
if (process.exitCode === undefined) {
  const missed = Object.keys(STATES).filter((name) => !seen.has(name));
  console.log(`never reached: ${missed.join(', ') || 'none'}`);
  console.log(`never succeeded: ${never.map(({ fullName }) => fullName).join(' ') || 'none'}`);
}
