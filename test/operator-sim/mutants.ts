/** Lists a planted bug for each of the operator's rules. The simulator must report a violation of that rule. */
import type { Mutant } from '../sim/mutants.ts';

const CLUSTER = 'src/operator/controllers/memorycluster';
const GATE = 'src/control/safety/gate.ts';

function mutant(
  rule: string,
  name: string,
  file: string,
  find: string,
  replace: string,
): Mutant & { rule: string } {
  return { rule, name, patches: [{ file, find, replace }] };
}

export const MUTANTS = [
  mutant(
    'O1',
    'an unwanted member is removed without proof',
    GATE,
    'memberTransitions(record, seats).departed.includes(name)',
    'true',
  ),
  mutant(
    'O2',
    'a restart bypasses the check of the majority',
    GATE,
    'mayVote(member, members) ?',
    'false ?',
  ),
  mutant(
    'O3',
    'a lost record is not rebuilt',
    'src/control/topology/formation.ts',
    "return { step: 'record', record };",
    "return { step: 'wait', why: '' };",
  ),
  mutant(
    'O4',
    'a member stops without its key',
    GATE,
    "process === 'stopped' || missingKeys.length === 0",
    'true',
  ),
  mutant(
    'O5',
    'a deleted claim or a lost key raises no alert',
    `${CLUSTER}/status/gauges.ts`,
    "conditionOf(status, 'Restartable')",
    'undefined',
  ),
  mutant(
    'O6',
    'a mistyped image stays pinned',
    `${CLUSTER}/rollout/image.ts`,
    "isUntried ? kept : ''",
    "''",
  ),
  mutant(
    'O7',
    'an unchanged object is applied again',
    'src/kube/apply.ts',
    'if (reason === null) {',
    'if (false) {',
  ),
  mutant(
    'O8',
    'the NetworkPolicy follows the spec instead of the applied users',
    `${CLUSTER}/security/access.ts`,
    ' || hasOpenUser(settings.users)) return false;',
    ') return false;\n  return true;',
  ),
];
