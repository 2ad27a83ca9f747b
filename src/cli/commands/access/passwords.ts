/** `holdfast rotate-password` and `holdfast revoke-password`: the two steps that replace a generated password. */
import { connectionSecretName } from '#api/names.ts';
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { confirm, CONFIRM_OPTIONS, waitsFor } from '#cli/operation.ts';
import {
  CommandError,
  type ParsedFlags,
  programName,
  type Subcommand,
  UsageError,
} from '#cli/subcommand.ts';
import { stringAt } from '#kube/object.ts';
import { findCluster } from '#management/kube.ts';
import { annotate, waitForOperation } from '#management/operations.ts';

interface Step {
  readonly name: 'rotate-password' | 'revoke-password';
  readonly question: (user: string) => string;
  readonly success: (cluster: string, user: string) => string;
}

async function runStep(
  step: Step,
  options: ParsedFlags,
  operands: readonly string[],
): Promise<void> {
  const [name, user = 'default', ...rest] = operands;
  if (name === undefined || rest.length > 0)
    throw new UsageError(`${step.name} requires a cluster name and at most one user`);
  const asJson = wantsJson(options);
  await withKube(options, async (kube) => {
    const cluster = await findCluster(kube, name);
    await confirm(step.question(`${user} of ${name}`), options);
    const request = await annotate(kube, cluster, step.name, user);
    if (!waitsFor(request, options)) return;
    const run = await waitForOperation(kube, request);
    const result = stringAt(run, 'result');
    if (result !== 'Done') throw new CommandError(`${step.name} failed: ${result}`);
    if (asJson) writeJson(run);
    else process.stdout.write(`${step.success(name, user)}\n`);
  });
}

const ROTATION: Step = {
  name: 'rotate-password',
  question: (user) => `The user ${user} will get a new password. The old one stays valid.`,
  success: (cluster, user) =>
    `the Secret ${connectionSecretName(cluster, user)} has the new password\n` +
    `restart the applications, and then run ${programName()} revoke-password ${cluster} ${user}`,
};

const REVOCATION: Step = {
  name: 'revoke-password',
  question: (user) => `The previous password of the user ${user} will stop working.`,
  success: (cluster, user) =>
    `only the password in the Secret ${connectionSecretName(cluster, user)} is valid`,
};

export const rotatePassword: Subcommand = {
  group: 'operate',
  summary: 'Generate a new password, and keep the old one valid',
  synopsis: 'rotate-password CLUSTER [USER] [--yes] [--no-wait]',
  description: [
    'Generate a new password for a user of a cluster on Kubernetes. USER is `default` if omitted. The connection Secret gets the password once the members accept it. The old password stays valid until you run `revoke-password`.',
  ],
  examples: ['rotate-password shop', 'rotate-password shop app-user --yes'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  run: (options, operands) => runStep(ROTATION, options, operands),
};

export const revokePassword: Subcommand = {
  group: 'operate',
  summary: 'Revoke the password that rotate-password has replaced',
  synopsis: 'revoke-password CLUSTER [USER] [--yes] [--no-wait]',
  description: [
    'Revoke the previous generated password of a user of a cluster on Kubernetes. USER is `default` if omitted. Applications that still have that password can no longer log in.',
  ],
  examples: ['revoke-password shop'],
  options: { ...KUBE_OPTIONS, ...CONFIRM_OPTIONS },
  run: (options, operands) => runStep(REVOCATION, options, operands),
};
