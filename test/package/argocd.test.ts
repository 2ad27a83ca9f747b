/** Runs the Argo CD health checks in Holdfast's interpreter. Like that of Argo CD, it implements Lua 5.1. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { GROUP, KINDS } from '#api/kinds.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { ROOT } from '../../tools/release/run.ts';

const { data } = parse(readFileSync(join(ROOT, 'examples/gitops/argocd-health.yaml'), 'utf8')) as {
  data: Record<string, string>;
};
const client = new TestHost().connect();

/** Returns the health and the message. Each condition has the form `TYPE=STATUS/REASON`. */
function healthOf(kind: string, conditions: string, observedGeneration = 2): string {
  const status = {
    observedGeneration,
    conditions: conditions.split(' ').map((text) => {
      const [type, status, reason] = text.split(/[=/]/);
      return { type, status, reason, message: reason };
    }),
  };
  const object = { metadata: { generation: 2 }, ...(conditions === '' ? {} : { status }) };
  const check = data[`resource.customizations.health.${GROUP}_${kind}`];
  const script = `local obj = cjson.decode(ARGV[1])
    local health = (function() ${check} end)()
    return health.status .. ' ' .. health.message`;
  return client.send('EVAL', script, 0, JSON.stringify(object)).split('\r\n')[1];
}

test.each(Object.keys(KINDS))(
  'a %s is progressing until the operator has observed its spec',
  (kind) => {
    expect(healthOf(kind, '')).toMatch(/^Progressing /);
    expect(healthOf(kind, 'Ready=True/Active', 1)).toMatch(/^Progressing /);
    expect(healthOf(kind, 'Ready=True/Active')).toBe('Healthy Active');
  },
);

test.each([
  ['MemoryCluster', 'Ready=False/Creating Reconciling=True/Creating', 'Progressing Creating'],
  [
    'MemoryCluster',
    'Ready=True/AllSlotsServed Reconciling=True/Resharding',
    'Progressing Resharding',
  ],
  [
    'MemoryCluster',
    'Reconciling=True/Creating Stalled=True/Unschedulable',
    'Degraded Unschedulable',
  ],
  [
    'MemoryCluster',
    'Ready=True/AllSlotsServed Accepted=False/ParameterInvalid',
    'Degraded ParameterInvalid',
  ],
  [
    'MemoryCluster',
    'Accepted=False/SnapshotNotReady Stalled=True/NotAccepted',
    'Progressing SnapshotNotReady',
  ],
  ['MemoryCluster', 'Ready=False/ShardUnavailable', 'Degraded ShardUnavailable'],
  ['MemoryCluster', 'Ready=Unknown/MembersUnknown', 'Degraded MembersUnknown'],
  ['MemoryCluster', 'Ready=False/Resuming', 'Progressing Resuming'],
  ['MemoryCluster', 'Ready=False/Suspended', 'Suspended Suspended'],
  ['MemoryCluster', 'Ready=True/AllSlotsServed Paused=True/PausedBySpec', 'Suspended PausedBySpec'],
  ['User', 'Ready=False/SecretNotFound', 'Progressing SecretNotFound'],
  ['User', 'Ready=False/PasswordLength', 'Degraded PasswordLength'],
  ['Snapshot', 'Ready=False/Creating', 'Progressing Creating'],
  ['Snapshot', 'Ready=False/Failed', 'Degraded Failed'],
])('a %s with %s is %s', (kind, conditions, expected) => {
  expect(healthOf(kind, conditions)).toBe(expected);
});
