/**
 * Commands to the operator: an annotation on the MemoryCluster, `<argument>@<token>`, carried out once. What came
 * of it stands in status.commands.
 */
import { createInterface } from 'node:readline/promises';
import { PATCH } from '#kube/client.ts';
import { pathOf } from '#kube/kinds.ts';
import { fieldAt, listAt, numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { COMMANDS } from '#api/names.ts';
import { findCluster, type Kube, wantsJson, writeJson } from './kube.ts';
import { seconds } from './terminal.ts';
import { EXIT, type GivenOptions, programName, UsageError, VerbError } from './verb.ts';

export const COMMAND_OPTIONS = {
  yes: { type: 'boolean', short: 'y' },
  'no-wait': { type: 'boolean' },
} as const;

const LOOK_EVERY_MS = 500;
const PATIENCE_MS = 120_000;
/** For each member of a command that the operator has taken up. */
const MEMBER_PATIENCE_MS = 600_000;

type CommandName = (typeof COMMANDS)[number];

/** Gives the command, waits for its end unless told not to, and prints how it went: `done`, in words. */
export async function giveCommand(
  kube: Kube,
  cluster: KubeObject,
  name: CommandName,
  argument: string,
  options: GivenOptions,
  done: Readonly<Record<string, string>>,
): Promise<void> {
  const token = await annotate(kube, cluster, name, argument, options);
  if (token === null) return;
  const run = await outcome(kube, cluster.metadata.name, name, token);
  const result = stringAt(run, 'result');
  if (wantsJson(options)) writeJson(run);
  else {
    const refusedMs = numberAt(run, 'refusedWriteMs');
    const refused = refusedMs === 0 ? '' : `; writes were refused for ${seconds(refusedMs)}`;
    process.stdout.write(`${done[result] ?? `it ended with ${result}`}${refused}\n`);
  }
  if (done[result] === undefined) process.exitCode = EXIT.failed;
}

/**
 * Gives a command that takes members away for a while. True when it is done, false when that is not waited for.
 *
 * @param onProgress told who is not back yet
 */
export async function giveOrder(
  kube: Kube,
  cluster: KubeObject,
  name: 'restart' | 'rebuild',
  argument: string,
  options: GivenOptions,
  onProgress?: (left: readonly string[]) => void,
): Promise<boolean> {
  const token = await annotate(kube, cluster, name, argument, options);
  if (token === null) return false;
  const run = await outcome(kube, cluster.metadata.name, name, token, onProgress);
  const result = stringAt(run, 'result');
  if (result !== 'Done') throw new VerbError(result);
  onProgress?.([]);
  return true;
}

/** The members that are `asked` for, or all. */
export function chooseMembers(cluster: KubeObject, asked: readonly string[]): readonly string[] {
  const known = listAt(cluster, 'status', 'shards').flatMap(memberNames);
  const unknown = asked.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(
      `${cluster.metadata.name} has no member ${unknown}, but ${known.join(', ')}`,
    );
  }
  return known.filter((name) => asked.length === 0 || asked.includes(name));
}

function memberNames(holder: unknown): readonly string[] {
  return listAt(holder, 'members').map((member) => stringAt(member, 'name'));
}

/** Resolves to the token to wait for; to null with `--no-wait`. */
async function annotate(
  kube: Kube,
  cluster: KubeObject,
  name: CommandName,
  argument: string,
  options: GivenOptions,
): Promise<string | null> {
  const { name: clusterName, namespace = kube.namespace } = cluster.metadata;
  if (fieldAt(cluster, 'spec', 'paused') === true) {
    throw new VerbError(`${clusterName} is paused: the operator takes no commands for it`);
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
  else process.stdout.write(`the operator was told; status.commands will say how it went\n`);
  return null;
}

async function outcome(
  kube: Kube,
  cluster: string,
  name: string,
  token: string,
  onProgress?: (left: readonly string[]) => void,
): Promise<unknown> {
  const isMeant = (one: unknown): boolean =>
    stringAt(one, 'name') === name && stringAt(one, 'token') === token;
  let untilMs = performance.now() + PATIENCE_MS;
  let leftCount = 0;
  while (performance.now() < untilMs) {
    const object = await findCluster(kube, cluster);
    const run = listAt(object, 'status', 'commands').find(isMeant);
    if (run !== undefined) return run;
    const left = memberNames(listAt(object, 'status', 'runningCommands').find(isMeant));
    if (left.length > 0 && left.length !== leftCount) {
      leftCount = left.length;
      untilMs = performance.now() + MEMBER_PATIENCE_MS;
      onProgress?.(left);
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
  throw new VerbError(
    leftCount > 0
      ? `no member has come back in ${seconds(MEMBER_PATIENCE_MS)}, and the operator goes on: see ${programName()} status ${cluster}`
      : `nothing has come of it in ${seconds(PATIENCE_MS)}: see ${programName()} status ${cluster}, and that the operator runs`,
  );
}

/** Asks before something that clients notice; without a terminal `--yes` has to say it. */
export async function confirm(question: string, options: GivenOptions): Promise<void> {
  if (options['yes'] === true) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new UsageError(`${question} Without a terminal say so with --yes`);
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} Go on? [y/N] `);
  terminal.close();
  if (!/^y(?:es)?$/i.test(answer.trim())) throw new VerbError('nothing was done');
}
