/** Runs one command line, with the quoting rules and the reply format of redis-cli. */
import { latin1, utf8 } from '#base/bytes.ts';
import { ManagementError } from '#management/errors.ts';
import {
  consequenceOf,
  formatCommand,
  refusalOf,
  returnsReport,
} from '#management/model/data/command-rules.ts';
import { formatReply, formatReport } from '#management/model/data/reply-format.ts';
import type { ReplyLimits } from '#management/model/data/reply-reader.ts';
import type { PromptRequest, PromptResult } from '#management/model/data/views.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { splitInline } from '#protocol/resp/inline.ts';
import type { DataClient, Response } from './client.ts';

const LIMITS: Partial<ReplyLimits> = { stringBytes: 64 * 1024, keptBytes: 64 * 1024, values: 2000 };
const WRITING_SCRIPT = /^(?:eval|evalsha|fcall)$/i;

/** Rejects without sending anything if the line cannot be parsed. */
export async function runCommand(
  client: DataClient,
  { line, shard, confirmation }: PromptRequest,
): Promise<PromptResult> {
  const words = splitLine(line);
  const unanswered = { echo: formatCommand(words), source: null };
  const refusal = refusalOf(words);
  if (refusal !== null) return { ...unanswered, outcome: 'error', output: refusal };
  const consequence = consequenceOf(words);
  if (consequence !== null && confirmation !== client.cluster.metadata.name) {
    return { ...unanswered, outcome: 'needs-confirmation', output: consequence };
  }
  try {
    const { reply, ...source } = await send(client, shard, words);
    return {
      outcome: reply.kind === 'error' ? 'error' : 'reply',
      echo: unanswered.echo,
      output: returnsReport(words) ? formatReport(reply) : formatReply(reply),
      source,
    };
  } catch (error) {
    if (!(error instanceof ManagementError)) throw error;
    return { ...unanswered, outcome: 'error', output: error.message };
  }
}

/** The chosen shard redirects a command whose keys are elsewhere. A script goes directly to the shard of its keys. */
function send(client: DataClient, shard: string, words: readonly Uint8Array[]): Promise<Response> {
  if (!WRITING_SCRIPT.test(latin1(words[0]))) {
    return client.send({ shard }, words, { limits: LIMITS, resend: 'unless-run' });
  }
  const [, , keyCount, key] = words;
  const route = words.length > 3 && latin1(keyCount) !== '0' ? { key } : { shard };
  return client.send(route, words, { limits: LIMITS, resend: 'never' });
}

function splitLine(line: string): Uint8Array[] {
  const bytes = utf8(line);
  const args = new Arguments();
  if (!splitInline(bytes, 0, bytes.length, args)) {
    throw new ManagementError(
      'invalid-argument',
      'The command has unbalanced quotes: close each quote, and put a space after it',
    );
  }
  if (args.count === 0) throw new ManagementError('invalid-argument', 'The command is empty');
  return Array.from({ length: args.count }, (_, at) => args.view(at));
}
