/** Runs seeds of the operator's simulator, and exits with 1 if one violates a rule. README.md lists the options. */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { KubeConfig } from '@kubernetes/client-node';
import { plantPatches } from '../sim/plant.ts';
import { MUTANTS } from './mutants.ts';
import { install } from './platform/platform.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(randomInt(2 ** 30)) },
    seeds: { type: 'string', default: '100' },
    seconds: { type: 'string', default: 'Infinity' },
    mutant: { type: 'string', default: '' },
    without: { type: 'string', default: '' },
    autoscaling: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
  },
});

if (values.mutant !== '') {
  const mutant = MUTANTS.find(({ rule }) => rule === values.mutant);
  if (mutant === undefined) throw new Error(`there is no mutant for the rule ${values.mutant}`);
  plantPatches(mutant);
}
install();
// Expected errors, such as NotFound, would spend much of the time on their stacks.
if (!values.trace) Error.stackTraceLimit = 0;
KubeConfig.prototype.loadFromDefault = function (this: KubeConfig) {
  this.loadFromClusterAndUser(
    { name: 'model', server: 'https://model.invalid', skipTLSVerify: false },
    { name: 'model' },
  );
};
const { runSeed } = await import('./run.ts');
const { features, fieldNames } = await import('./spec-changes.ts');
for (const name of values.without.split(',')) {
  fieldNames.delete(name);
  features.delete(name);
}

const range = Array.from({ length: Number(values.seeds) }, (_, at) => Number(values.seed) + at);
const seeds = positionals.length > 0 ? positionals.map(Number) : range;
const startedAt = process.uptime();
const totals = { seeds: 0, failed: 0, ticks: 0 };
console.log(`first seed: ${seeds[0]}`);
// An interrupted run still prints its totals.
process.once('SIGINT', () => seeds.splice(0));
for (const seed of seeds) {
  const { violations, trace, ticks } = await runSeed(seed, values.autoscaling);
  if (values.trace) console.log(trace.join('\n'));
  for (const [rule, message] of violations)
    console.log(`seed ${seed} violates ${rule}: ${message}`);
  totals.seeds++;
  totals.ticks += ticks;
  if (violations.size > 0) totals.failed++;
  if (violations.has(values.mutant) || process.uptime() - startedAt > Number(values.seconds)) break;
}
const seconds = Math.round(process.uptime() - startedAt);
console.log(
  `${totals.seeds} seeds, ${totals.failed} with violations, ${totals.ticks} ticks, ${seconds} s`,
);
process.exitCode = totals.failed > 0 ? 1 : 0;
