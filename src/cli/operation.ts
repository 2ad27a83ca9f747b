/**
 * Runs the command-line side of an operation that the operator performs, such as a restart: asks for confirmation,
 * waits, and prints the result.
 */
import { createInterface } from 'node:readline/promises';
import { numberAt, stringAt } from '#kube/object.ts';
import type { Kube } from '#management/kube.ts';
import { type OperationRequest, waitForOperation } from '#management/operations.ts';
import { wantsJson, writeJson } from './kube.ts';
import { CommandError, EXIT, type Flags, type ParsedFlags, UsageError } from './subcommand.ts';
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

/** Returns true if the caller should wait for the result. With `--no-wait`, prints the request and returns false. */
export function waitsFor({ name, token }: OperationRequest, options: ParsedFlags): boolean {
  if (options['no-wait'] !== true) return true;
  if (wantsJson(options)) writeJson({ name, token });
  else process.stdout.write(`${name} requested; the result will appear in status.commands\n`);
  return false;
}

/** Waits for the operation and prints its result. `done` has a message for each result that means success. */
export async function printResult(
  kube: Kube,
  request: OperationRequest,
  asJson: boolean,
  done: Readonly<Record<string, string>>,
): Promise<void> {
  const { name } = request;
  const run = await waitForOperation(kube, request);
  const result = stringAt(run, 'result');
  if (asJson) writeJson(run);
  else {
    const refusedMs = numberAt(run, 'refusedWriteMs');
    const refused = refusedMs === 0 ? '' : `; writes were unavailable for ${seconds(refusedMs)}`;
    process.stdout.write(`${done[result] ?? `${name} failed: ${result}`}${refused}\n`);
  }
  if (done[result] === undefined) process.exitCode = EXIT.failed;
}

/** Asks for confirmation before an operation that affects clients. Without a terminal, `--yes` is required. */
export async function confirm(question: string, options: ParsedFlags): Promise<void> {
  if (options['yes'] === true) return;
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new UsageError(`${question} Pass --yes to confirm without a terminal.`);
  }
  if (!(await ask(`${question} Continue?`)))
    throw new CommandError('canceled; nothing was changed');
}

/** Asks a question whose default answer is no. Returns false without a terminal. */
export async function ask(question: string): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return false;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} [y/N] `);
  terminal.close();
  return /^y(?:es)?$/i.test(answer.trim());
}
