/**
 * Defines a family of related commands for the conformance tests: how to generate their arguments and how to compare
 * their replies.
 */
import type { Draw, Line } from '../draw.ts';
import type { ReplyValue } from '../reply-parser.ts';

/** The deterministic command that the reference server runs instead of a random one, and its expected reply. */
export interface Replay {
  readonly line: Line;
  readonly reply: string;
}

export interface Family {
  /** The argument generator of each command. */
  readonly commands: Readonly<Record<string, (d: Draw) => string[]>>;
  /** Commands that are generated less often, typically because they destroy the state that a sequence has built. */
  readonly rare?: readonly string[];
  /** Commands that reply with a time, and the allowed difference in the reply's own unit. */
  readonly timed?: Readonly<Record<string, number>>;
  /** Commands whose replies are unordered, and the number of consecutive elements that form one item. */
  readonly unordered?: Readonly<Record<string, number>>;
  /** Commands with random replies, of which only the structure is compared. */
  readonly random?: readonly string[];
  /** Commands whose replies contain doubles. They are compared as numbers, because Redis 7.0 prints 17 digits. */
  readonly doubles?: readonly string[];
  /** Commands whose replies depend on the current time, and a function that reduces a reply to its comparable part. */
  readonly reduced?: Readonly<Record<string, (reply: ReplyValue) => ReplyValue>>;
  /** Cursor-based scan commands, and the number of consecutive elements that form one item. */
  readonly scans?: Readonly<Record<string, number>>;
  /**
   * Commands that change keys nondeterministically. Given the command and Holdfast's reply, the function returns the
   * equivalent command for the reference server, or null to send the same one.
   */
  readonly replays?: Readonly<Record<string, (line: Line, ours: ReplyValue) => Replay | null>>;
  /** Returns commands that read the full content of a key of this family's type. */
  readonly dump: (key: string) => readonly Line[];
}
