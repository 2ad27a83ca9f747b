/**
 * Requests an operation from the operator by annotating the MemoryCluster with `<argument>@<token>`. The operator runs
 * it once and reports the result in `status.commands`.
 */
import { createInterface } from 'node:readline/promises';
import type { COMMANDS } from '#api/names.ts';
import { PATCH } from '#kube/client.ts';
import { pathOf } from '#kube/kinds.ts';
import { fieldAt, type KubeObject, listAt, numberAt, stringAt } from '#kube/object.ts';
import { findCluster, type Kube, wantsJson, writeJson } from './kube.ts';
import {
  CommandError,
  EXIT,
  type Flags,
  type ParsedFlags,
  programName,
  UsageError,
} from './subcommand.ts';
import { seconds } from './terminal.ts';

export const CONFIRM_OPTIONS = {
  yes: {
    type: 'boolean',
    short: 'y',
    help: 'Do not ask for confirmation. Required without a terminal.',
  },
  'no-wait': {
    type: 'boolean',
    help: 'Return as soon as the request is stored, without waiting for the result.',
  },
} as const satisfies Flags;

const POLL_INTERVAL_MS = 500;
const RESULT_TIMEOUT_MS = 120_000;
/** The time allowed for each member after the operator has started the operation. */
const MEMBER_TIMEOUT_MS = 600_000;

type CommandName = (typeof COMMANDS)[number];

/** Requests the operation and, without `--no-wait`, prints the result. `done` has a message for each success result. */
export async function runOperation(
  kube: Kube,
  cluster: KubeObject,
  name: CommandName,
  argument: string,
  options: ParsedFlags,
  done: Readonly<Record<string, string>>,
): Promise<void> {
  const token = await annotate(kube, cluster, name, argument, options);
  if (token === null) return;
  const run = await outcome(kube, cluster.metadata.name, name, token);
  const result = stringAt(run, 'result');
  if (wantsJson(options)) writeJson(run);
  else {
    const refusedMs = numberAt(run, 'refusedWriteMs');
    const refused = refusedMs === 0 ? '' : `; writes were unavailable for ${seconds(refusedMs)}`;
    process.stdout.write(`${done[result] ?? `${name} failed: ${result}`}${refused}\n`);
  }
  if (done[result] === undefined) process.exitCode = EXIT.failed;
}

/**
 * Requests a restart or a rebuild. Returns true when it is complete, or false at once with `--no-wait`.
 *
 * @param onProgress receives the members that are not back yet.
 */
export async function runMemberOperation(
  kube: Kube,
  cluster: KubeObject,
  name: 'restart' | 'rebuild',
  argument: string,
  options: ParsedFlags,
  onProgress?: (left: readonly string[]) => void,
): Promise<boolean> {
  const token = await annotate(kube, cluster, name, argument, options);
  if (token === null) return false;
  const run = await outcome(kube, cluster.metadata.name, name, token, onProgress);
  const result = stringAt(run, 'result');
  if (result !== 'Done') throw new CommandError(result);
  onProgress?.([]);
  return true;
}

/** Validates the member names in `asked`. Returns all members if `asked` is empty. */
export function chooseMembers(cluster: KubeObject, asked: readonly string[]): readonly string[] {
  const known = listAt(cluster, 'status', 'shards').flatMap(memberNames);
  const unknown = asked.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(
      `${cluster.metadata.name} has no member ${unknown}; its members are ${known.join(', ')}`,
    );
  }
  return known.filter((name) => asked.length === 0 || asked.includes(name));
}

function memberNames(holder: unknown): readonly string[] {
  return listAt(holder, 'members').map((member) => stringAt(member, 'name'));
}

/** Returns the token that identifies the request, or null with `--no-wait`. */
async function annotate(
  kube: Kube,
  cluster: KubeObject,
  name: CommandName,
  argument: string,
  options: ParsedFlags,
): Promise<string | null> {
  const { name: clusterName, namespace = kube.namespace } = cluster.metadata;
  if (fieldAt(cluster, 'spec', 'paused') === true) {
    throw new CommandError(
      `${clusterName} is paused, so the operator ignores requests: set spec.paused to false`,
    );
  }
  const asJson = wantsJson(options);
  const token = Date.now().toString(36);
  await kube.client.request({
    method: 'PATCH',
    path: pathOf('MemoryCluster', namespace, clusterName),
    contentType: PATCH.merge,
    body: { metadata: { annotations: { [`holdfast.dev/${name}`]: `${argument}@${token}` } } },
  });
  if (options['no-wait'] !== true) return token;
  if (asJson) writeJson({ name, token });
  else process.stdout.write(`${name} requested; the result will appear in status.commands\n`);
  return null;
}

async function outcome(
  kube: Kube,
  cluster: string,
  name: string,
  token: string,
  onProgress?: (left: readonly string[]) => void,
): Promise<unknown> {
  const isRequested = (one: unknown): boolean =>
    stringAt(one, 'name') === name && stringAt(one, 'token') === token;
  let untilMs = performance.now() + RESULT_TIMEOUT_MS;
  let leftCount = 0;
  while (performance.now() < untilMs) {
    const object = await findCluster(kube, cluster);
    const run = listAt(object, 'status', 'commands').find(isRequested);
    if (run !== undefined) return run;
    const left = memberNames(listAt(object, 'status', 'runningCommands').find(isRequested));
    if (left.length > 0 && left.length !== leftCount) {
      leftCount = left.length;
      untilMs = performance.now() + MEMBER_TIMEOUT_MS;
      onProgress?.(left);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
  throw new CommandError(
    leftCount > 0
      ? `no member of ${cluster} came back within ${seconds(MEMBER_TIMEOUT_MS)}, but the ${name} continues; for details, run ${programName()} status ${cluster}`
      : `the operator reported no result within ${seconds(RESULT_TIMEOUT_MS)}: check that it is running; for details, run ${programName()} status ${cluster}`,
  );
}

/** Asks for confirmation before an operation that affects clients. Without a terminal, `--yes` is required. */
export async function confirm(question: string, options: ParsedFlags): Promise<void> {
  if (options['yes'] === true) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new UsageError(`${question} Pass --yes to confirm without a terminal.`);
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} Continue? [y/N] `);
  terminal.close();
  if (!/^y(?:es)?$/i.test(answer.trim())) throw new CommandError('canceled; nothing was changed');
}
