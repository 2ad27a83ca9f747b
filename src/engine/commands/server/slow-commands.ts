/**
 * Records slow commands for SLOWLOG and LATENCY. Reading the clock costs about as much as a small command, so only a
 * sample of the commands that always do little work is timed. If the threshold of SLOWLOG or LATENCY is below 10 ms,
 * every command is timed.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { LatencyEvents } from './latency-events.ts';
import type { ServerSettings } from './settings.ts';
import { SlowLog, loggedArguments } from './slow-log.ts';

/** If a threshold is below this, every command is timed. */
const LONG_MS = 10;

/** The client that sent the command. */
interface Sender {
  readonly remoteAddress: string;
  readonly clientName: string;
}

export class SlowCommands {
  readonly log = new SlowLog();
  readonly events = new LatencyEvents();
  /** True if every command must be timed, not only those that may be slow. */
  timesAll = false;
  /** Commands that take at least this long must be passed to {@link note}. */
  thresholdMs = LONG_MS;
  /** The slow log threshold. Infinity disables the slow log. */
  #loggedFromMs = LONG_MS;

  settingsChanged(settings: ServerSettings): void {
    this.log.maxEntries = settings.number('slowlog-max-len');
    this.events.thresholdMs = settings.number('latency-monitor-threshold');
    const slowerThan = settings.number('slowlog-log-slower-than');
    this.#loggedFromMs = slowerThan < 0 ? Infinity : slowerThan / 1000;
    const eventMs = this.events.thresholdMs === 0 ? Infinity : this.events.thresholdMs;
    this.thresholdMs = Math.min(this.#loggedFromMs, eventMs);
    this.timesAll = this.thresholdMs < LONG_MS;
  }

  /** Records a command that took `durationMs` and ended at wall-clock time `nowMs`. */
  note(
    entry: CommandEntry,
    args: Arguments,
    sender: Sender,
    durationMs: number,
    nowMs: number,
  ): void {
    const { spec } = entry;
    this.events.add(spec.flags.includes('fast') ? 'fast-command' : 'command', durationMs, nowMs);
    if (durationMs < this.#loggedFromMs || spec.flags.includes('skip_slowlog')) return;
    this.log.add({
      atSeconds: Math.floor(nowMs / 1000),
      microseconds: Math.floor(durationMs * 1000),
      argv: loggedArguments(spec, args),
      address: sender.remoteAddress,
      clientName: sender.clientName,
    });
  }
}
