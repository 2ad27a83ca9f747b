/**
 * MONITOR: connections that are sent each command that runs here, as Redis words it, after it has run. What was
 * refused, what administrates, and secrets are not shown. Who takes too little is cut off, as with any push.
 */
import { ByteWriter, fromLatin1, utf8 } from '#base/bytes.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Push } from './push-queue.ts';
import type { Pushes } from './pushes.ts';

interface MonitorsHost extends Pick<ShardState, 'clock' | 'limits'> {
  readonly pushes: Pushes;
}

/** A connection that monitors commands, or whose command is shown. */
interface MonitorClient {
  readonly database: number;
  readonly remoteAddress: string;
  push(push: Push): void;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;
const LAST_PRINTABLE = 0x7e;
const REDACTED = utf8('"(redacted)"');
const LINE_END = utf8('\r\n');
/** How each byte stands within quotes. */
const ESCAPED = Array.from({ length: 256 }, (_, byte) => fromLatin1(escaped(byte)));

export class Monitors {
  /** Somebody monitors. */
  any = false;
  readonly #host: MonitorsHost;
  readonly #sessions = new Set<MonitorClient>();

  constructor(host: MonitorsHost) {
    this.#host = host;
  }

  add(session: MonitorClient): void {
    this.#sessions.add(session);
    this.any = true;
  }

  delete(session: MonitorClient): void {
    this.#sessions.delete(session);
    this.any = this.#sessions.size > 0;
  }

  has(session: MonitorClient): boolean {
    return this.#sessions.has(session);
  }

  /** The command that runs, of this connection or of its script, is over; or a script begins. */
  show(
    { database, remoteAddress }: MonitorClient,
    { isMonitored, spec }: CommandEntry,
    args: Arguments,
    ofScript: boolean,
  ): void {
    if (!isMonitored) return;
    const { clock, limits, pushes } = this.#host;
    const line = new ByteWriter(256);
    const sender = ofScript ? 'lua' : remoteAddress;
    line.raw(utf8(`+${(clock.wallMs() / 1000).toFixed(6)} [${database} ${sender}]`));
    // a longer line is too much for everybody: it need not be whole
    for (let i = 0; i < args.count && line.length <= limits.pushes.hardBytes; i++) {
      line.uint8(SPACE);
      if (spec.hides?.(args, i) === true) line.raw(REDACTED);
      else quote(line, args.bytes, args.start(i), args.end(i), limits.pushes.hardBytes);
    }
    line.raw(LINE_END);
    const push = pushes.ofUnit(line.copy());
    line.clear();
    for (const session of this.#sessions) session.push(push);
  }
}

function quote(
  line: ByteWriter,
  bytes: Uint8Array,
  start: number,
  end: number,
  mostBytes: number,
): void {
  line.uint8(QUOTE);
  for (let at = start; at < end && line.length <= mostBytes; at++) {
    const byte = bytes[at];
    if (byte >= SPACE && byte <= LAST_PRINTABLE && byte !== QUOTE && byte !== BACKSLASH) {
      line.uint8(byte);
    } else {
      line.raw(ESCAPED[byte]);
    }
  }
  line.uint8(QUOTE);
}

function escaped(byte: number): string {
  const at = '\n\r\t\x07\b"\\'.indexOf(String.fromCharCode(byte));
  return at < 0 ? `\\x${byte.toString(16).padStart(2, '0')}` : `\\${'nrtab"\\'[at]}`;
}
