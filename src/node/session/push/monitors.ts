/**
 * Implements MONITOR: sends each command to the monitoring connections in Redis' format. A command is shown after it
 * has run, except that a script is shown before the commands that it calls. Refused commands, admin commands and
 * secrets are not shown. A monitor that reads too slowly is disconnected, like a slow subscriber.
 */
import { ByteWriter, fromLatin1, utf8 } from '#base/bytes.ts';
import { MicrosecondClock } from '#base/microsecond-clock.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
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
/** The escape sequence of each byte inside quotes. */
const ESCAPED = Array.from({ length: 256 }, (_, byte) => fromLatin1(escaped(byte)));

export class Monitors {
  /** At least one connection is in MONITOR mode. */
  any = false;
  readonly #host: MonitorsHost;
  #clock: MicrosecondClock | null = null;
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

  /**
   * Reports a command of a connection or of its script after it has run. A script itself is reported before it starts.
   */
  show(
    { database, remoteAddress }: MonitorClient,
    { isMonitored, spec }: CommandEntry,
    args: Arguments,
    ofScript: boolean,
  ): void {
    if (!isMonitored) return;
    const { clock, limits, pushes } = this.#host;
    this.#clock ??= new MicrosecondClock(clock);
    const line = new ByteWriter(256);
    const sender = ofScript ? 'lua' : remoteAddress;
    line.raw(utf8(`+${(this.#clock.wallMicros() / 1e6).toFixed(6)} [${database} ${sender}]`));
    // A longer line exceeds the hard limit of every monitor, so it need not be complete.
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
  maxBytes: number,
): void {
  line.uint8(QUOTE);
  for (let at = start; at < end && line.length <= maxBytes; at++) {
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
