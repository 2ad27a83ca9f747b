/** Writes the COMMAND DOCS reply for one command (redis.io/commands/command-docs). */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { ArgumentDoc } from '#engine/commands/spec.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { COMMAND_HISTORY } from './command-history.ts';

/** Writes the pairs of a map reply and counts them. Undefined values are omitted. */
class Pairs {
  count = 0;
  readonly reply: ReplyWriter;

  constructor(reply: ReplyWriter) {
    this.reply = reply;
  }

  name(name: string): void {
    this.reply.bulkText(name);
    this.count++;
  }

  text(name: string, value: string | undefined): void {
    if (value === undefined) return;
    this.name(name);
    this.reply.bulkText(value);
  }

  flags(name: string, flags: readonly string[] = []): void {
    if (flags.length === 0) return;
    this.name(name);
    this.reply.set(flags.length);
    for (const flag of flags) this.reply.simple(flag);
  }

  history(changes: (typeof COMMAND_HISTORY)[string] = []): void {
    if (changes.length === 0) return;
    this.name('history');
    this.reply.set(changes.length);
    for (const [since, change] of changes) {
      this.reply.array(2);
      this.reply.bulkText(since);
      this.reply.bulkText(change);
    }
  }

  arguments(docs: readonly ArgumentDoc[] = []): void {
    if (docs.length === 0) return;
    this.name('arguments');
    this.reply.array(docs.length);
    for (const doc of docs) writeArgument(this.reply, doc);
  }
}

function writeArgument(reply: ReplyWriter, doc: ArgumentDoc): void {
  const from = reply.beginArray();
  const pairs = new Pairs(reply);
  pairs.text('name', doc.name);
  pairs.text('type', doc.type);
  if (doc.arguments === undefined) pairs.text('display_text', doc.displayText ?? doc.name);
  if (doc.keySpecIndex !== undefined) {
    pairs.name('key_spec_index');
    reply.integer(doc.keySpecIndex);
  }
  pairs.text('token', doc.token);
  pairs.text('since', doc.since);
  pairs.text('deprecated_since', doc.deprecatedSince);
  pairs.flags('flags', doc.flags);
  pairs.arguments(doc.arguments);
  reply.endMap(from, pairs.count);
}

/** Writes the command's name, followed by the map of its documentation. */
export function writeCommandDocs(reply: ReplyWriter, entry: CommandEntry): void {
  const { spec } = entry;
  const { deprecated } = spec;
  reply.bulkText(entry.fullName);
  const from = reply.beginArray();
  const pairs = new Pairs(reply);
  pairs.text('summary', spec.summary);
  pairs.text('since', spec.since);
  pairs.text('group', spec.group);
  pairs.text('complexity', spec.complexity);
  if (deprecated !== undefined) pairs.flags('doc_flags', ['deprecated']);
  pairs.text('deprecated_since', deprecated?.since);
  pairs.text('replaced_by', deprecated?.replacedBy);
  pairs.history(COMMAND_HISTORY[entry.fullName]);
  pairs.arguments(spec.arguments);
  if (entry.subcommands.length > 0) {
    pairs.name('subcommands');
    reply.map(entry.subcommands.length);
    for (const sub of entry.subcommands) writeCommandDocs(reply, sub);
  }
  reply.endMap(from, pairs.count);
}
