/**
 * Checks a script before it starts, and then each command that it calls, in the order of Redis' scriptPrepareForRun and
 * scriptCall. A script cannot wait, so it gets an error for a command that a client's session would park.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { EngineIdentity } from '#engine/commands/server/version.ts';
import { SCRIPT_FLAGS } from '#engine/lua/engine.ts';
import { CROSS_SLOT, NO_SLOT, slotOf } from '#node/session/checks.ts';
import type { ClientState } from '#node/session/connection/client-state.ts';
import type { Router, ShardState } from '#node/session/host.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { whyDenied } from './rejections.ts';
import { checkCommand, checkForm, errorOfFault, findCommand, type RulesHost } from './rules.ts';

export type ScriptAdmissionHost = RulesHost &
  Pick<ShardState, 'gate' | 'keyspace' | 'node'> &
  Pick<Router<ClientState>, 'owns'>;

const NO_WRITES = 1 << SCRIPT_FLAGS.indexOf('no-writes');
const ALLOW_OOM = 1 << SCRIPT_FLAGS.indexOf('allow-oom');
const NO_CLUSTER = 1 << SCRIPT_FLAGS.indexOf('no-cluster');
const ALLOW_CROSS_SLOT = 1 << SCRIPT_FLAGS.indexOf('allow-cross-slot-keys');

export class ScriptAdmission {
  /** The last command was refused for its size. */
  isTooLarge = false;
  readonly #host: ScriptAdmissionHost;
  /** Bits of {@link SCRIPT_FLAGS}. A read-only command such as EVAL_RO adds `no-writes`. */
  #flags = 0;
  #slot = NO_SLOT;
  /** The shortage when the script started. */
  #shortage: string | null = null;
  /** The script has called a write command. As in Redis, `maxmemory` then no longer stops it halfway. */
  #calledWrite = false;

  constructor(host: ScriptAdmissionHost) {
    this.#host = host;
  }

  /** The shard has given up the slot that the script uses. */
  get hasLostSlot(): boolean {
    return this.#slot !== NO_SLOT && !this.#host.owns(this.#slot);
  }

  /**
   * Returns the error if the script may not start; otherwise null.
   * @param flags null for a script without a shebang line.
   * @param slot the slot of the keys that the script declares.
   */
  admitScript(flags: number | null, readOnly: boolean, slot: number): string | null {
    const { clusterMode, gate, node } = this.#host;
    this.#flags = (flags ?? 0) | (readOnly ? NO_WRITES : 0);
    this.#slot = slot;
    this.#calledWrite = false;
    if ((this.#flags & NO_CLUSTER) !== 0 && clusterMode) return ERRORS.scriptNotInCluster;
    const declaresWrites = flags !== null && (flags & NO_WRITES) === 0;
    if (declaresWrites && node.role !== 'master') return ERRORS.writingScriptAtReplica;
    this.#shortage = gate.findShortage();
    if (!declaresWrites) return null;
    if (this.#shortage !== null && (flags & ALLOW_OOM) === 0) {
      return this.#shortage;
    }
    return readOnly ? ERRORS.writingScriptReadOnly : null;
  }

  /** Looks up the command that the arguments name. Returns an error line on failure. */
  find(args: Arguments): CommandEntry | string {
    const entry = findCommand(this.#host.node.commands, args);
    if (entry === undefined) return ERRORS.unknownToScript;
    const fault = checkForm(entry, args);
    if (fault === null) return entry;
    return fault === 'arity' ? ERRORS.scriptArity : ERRORS.unknownToScript;
  }

  /** Returns the error if the script may not run this command; otherwise null. */
  admitCommand(session: ClientState, entry: CommandEntry, args: Arguments): string | null {
    const host = this.#host;
    this.isTooLarge = false;
    if (entry.notInScripts && !this.#isDebug(entry)) return ERRORS.notFromScript;
    const why = session.user.unrestricted ? null : whyDenied(session, entry, args);
    if (why !== null) return ERRORS.deniedToScript(why);
    const fault = checkCommand('script', host, entry, args);
    if (fault !== null) {
      this.isTooLarge = fault !== 'reservedKey' && fault !== 'olderMembers';
      return errorOfFault(fault, host.limits);
    }
    if ((entry.isWrite || entry.mayReplicate) && (this.#flags & NO_WRITES) !== 0) {
      return ERRORS.readOnlyScript;
    }
    if (hasBlockOption(entry, args) && !isAfter72(host.node.engine)) {
      return ERRORS.blockFromScript(args.text(0));
    }
    let refusal = entry.isWrite ? this.#admitWrite(session, entry) : null;
    if (host.clusterMode) refusal ??= this.#admitSlot(session, slotOf(entry, args, host.keyspace));
    if (refusal === null) this.#calledWrite ||= entry.isWrite;
    return refusal;
  }

  /** Redis' test suites call DEBUG PROTOCOL from scripts. */
  #isDebug(entry: CommandEntry): boolean {
    return entry.name === 'debug' && this.#host.node.tests?.scriptsMayDebug === true;
  }

  #admitWrite(session: ClientState, entry: CommandEntry): string | null {
    const { gate } = this.#host;
    const denial = gate.admitWrite(session);
    if (denial !== null) return denial.line;
    if (!entry.hasKeys && gate.holdsWrites(NO_SLOT)) return ERRORS.scriptMovingSlot;
    const shortage = entry.denyOom ? this.#shortage : null;
    if (shortage === null) return null;
    // No script may use the disks' reserve, which deletes need.
    const mayExceed =
      shortage !== ERRORS.diskFull && (this.#calledWrite || (this.#flags & ALLOW_OOM) !== 0);
    return mayExceed ? null : shortage;
  }

  #admitSlot(session: ClientState, slot: number): string | null {
    if (slot === NO_SLOT || slot === this.#slot) return null;
    const mayChangeSlot = this.#slot === NO_SLOT || (this.#flags & ALLOW_CROSS_SLOT) !== 0;
    if (slot === CROSS_SLOT || !mayChangeSlot) return ERRORS.scriptCrossSlot;
    // A script without declared keys also starts on a replica, whose keys only a client that sent READONLY may read.
    const isServed = this.#host.node.role === 'master' || session.readOnly;
    if (!isServed || !this.#host.owns(slot)) return ERRORS.scriptForeignSlot;
    if (this.#host.gate.holdsWrites(slot)) return ERRORS.scriptMovingSlot;
    this.#slot = slot;
    return null;
  }
}

/** Whether the cluster has engine version 7.3 or later, in which scripts have the features of later releases. */
export function isAfter72({ version }: EngineIdentity): boolean {
  return isAtLeast(version, '7.3');
}

/** Whether the command is XREAD or XREADGROUP with the option BLOCK, which Redis 7.2 refuses in scripts. */
function hasBlockOption({ fullName }: CommandEntry, args: Arguments): boolean {
  if (fullName !== 'xread' && fullName !== 'xreadgroup') return false;
  for (let at = 1; at < args.count - 1 && !args.equalsIgnoreCase(at, 'STREAMS'); at++) {
    if (args.equalsIgnoreCase(at, 'BLOCK')) return true;
    // Skip the names of the group and the consumer.
    if (args.equalsIgnoreCase(at, 'GROUP')) at += 2;
  }
  return false;
}
