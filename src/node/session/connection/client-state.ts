/**
 * What a connection is, apart from its input and output: who it is authenticated as, its name and modes, its
 * transaction. This is what commands may read and change (`SessionPort`).
 */
import { latin1 } from '#base/bytes.ts';
import type { AclDenial } from '#node/acl/log.ts';
import type { User } from '#node/acl/users.ts';
import type { BlockedCommand } from '#node/commands/blocked-command.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { TrackingMode } from '#node/commands/connection/tracking-mode.ts';
import type { CommandLimits } from '#node/commands/memory-limits.ts';
import type { ReplyMode } from '#node/commands/session-port.ts';
import { Arguments } from '#node/resp/arguments.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import type { ClientConnection } from './connection.ts';
import { mayKeepListening } from '#node/session/push/listening-permissions.ts';
import { Output } from './output.ts';
import type { Tracking } from '#node/session/push/client-tracking.ts';
import { lostChannelOf } from '#node/pubsub/message.ts';
import { Subscribed, type SubscriptionKind } from '#node/pubsub/subscriptions.ts';
import { Push, PushQueue } from '#node/session/push/push-queue.ts';
import { Transaction } from '#node/session/transaction.ts';
import { LEAVES_AT_ONCE } from './pending-replies.ts';

export interface ClientStateHost
  extends Pick<
    ShardState,
    'aclLog' | 'clock' | 'keyspace' | 'limits' | 'node' | 'replicaRead' | 'replies' | 'users'
  > {
  readonly publisher: Publisher;
  readonly runner: {
    /** The arguments of the running command. */
    readonly args: Arguments;
    readonly scripts: { readonly running: boolean };
  };
}

/** Of a connection that is not blocked. */
const NO_ARGUMENTS = new Arguments();
/** Larger arguments are not kept beyond their command. */
const KEPT_ARGUMENT_BYTES = 256;

export abstract class ClientState<Host extends ClientStateHost = ClientStateHost> {
  readonly id: number;
  readonly connection: ClientConnection;
  readonly output: Output;
  readonly transaction = new Transaction();
  /** What is sent unasked; null before the first. */
  pushes: PushQueue | null = null;
  readonly subscribed = new Subscribed();
  inSubscribedMode = false;
  /** It is told when what it has read changes. */
  tracking: Tracking | null = null;
  /** It is shown what runs here. */
  monitoring = false;
  /** Monotonic time, milliseconds. */
  createdMs: number;
  /** Monotonic time of the last input. */
  lastInputMs: number;
  clientName = '';
  libraryName = '';
  libraryVersion = '';
  database = 0;
  readOnly = false;
  noEvict = false;
  noTouch = false;
  /** Full name of the last command that was looked up. */
  lastCommand = 'NULL';
  lastWrite = 0;
  /** A reply to a write that is not committed may be among what has not left; the host's note. */
  acknowledges = false;
  /** Monotonic time at which the blocked command answers whatever it has waited for; infinite for never. */
  blockedUntilMs = 0;
  /** It has not answered yet, and nothing else runs. */
  blockedCommand: BlockedCommand | null = null;
  /** What {@link blockedCommand} is, and a copy of its arguments. */
  blockedEntry: CommandEntry | null = null;
  blockedArgs = NO_ARGUMENTS;
  /** Those of the command that blocked last: a worker's next is mostly like it. */
  #spareArgs: Arguments | undefined;
  /** The script that it called takes long, and will answer later. */
  inLongScript = false;
  /** The connection ends when what is written has left. */
  closing = false;
  protected readonly host: Host;
  #user: User;
  #authenticated = false;
  /** Commands need AUTH first; kept, since every command asks. */
  authRequired: boolean;

  constructor(connection: ClientConnection, host: Host) {
    this.id = connection.id;
    this.connection = connection;
    this.host = host;
    this.output = new Output(host.replies);
    this.#user = host.users.default;
    this.authRequired = !host.users.isOpen;
    this.createdMs = host.clock.monotonicMs();
    this.lastInputMs = this.createdMs;
  }

  /** The connection's standing with regard to authentication has changed. */
  protected abstract standingChanged(): void;
  /** Closes at once: nothing more leaves. */
  abstract abort(): void;
  /** Closes at once, or after the reply to its own command. */
  abstract kill(): void;

  get protocol(): 2 | 3 {
    return this.output.protocol;
  }

  get limits(): CommandLimits {
    return this.host.limits;
  }

  get userName(): string {
    return this.authRequired ? '' : this.#user.name;
  }

  get user(): User {
    return this.#user;
  }

  get listener(): string {
    return this.connection.listener;
  }

  get remoteAddress(): string {
    return this.connection.remoteAddress;
  }

  get localAddress(): string {
    return this.connection.localAddress;
  }

  get inTransaction(): boolean {
    return this.transaction.open;
  }

  get mayBlock(): boolean {
    return !this.transaction.open && !this.host.runner.scripts.running;
  }

  setProtocol(protocol: 2 | 3): void {
    if (protocol !== this.protocol && this.pushes !== null) this.orderPushes();
    this.output.protocol = protocol;
    this.#judgeMode();
  }

  subscribe(kind: SubscriptionKind, name: string): void {
    this.host.publisher.subscriptions.subscribe(this, kind, name);
    this.#judgeMode();
  }

  unsubscribe(kind: SubscriptionKind, name: string): void {
    this.host.publisher.subscriptions.unsubscribe(this, kind, name);
    this.#judgeMode();
  }

  /** Its slot is another shard's now. */
  dropShardChannel(name: Uint8Array): void {
    this.unsubscribe('shard-channel', latin1(name));
    const left = this.subscribed.countFor('shard-channel');
    this.push(new Push(lostChannelOf(this.protocol, name, left), LEAVES_AT_ONCE));
  }

  #judgeMode(): void {
    this.inSubscribedMode = this.protocol === 2 && !this.subscribed.empty;
  }

  setClientName(name: string): void {
    this.clientName = name;
  }

  setLibrary(attribute: 'lib-name' | 'lib-ver', value: string): void {
    if (attribute === 'lib-name') this.libraryName = value;
    else this.libraryVersion = value;
  }

  select(database: number): void {
    this.database = database;
  }

  setReadOnly(on: boolean): void {
    this.readOnly = on;
    if (on) this.host.replicaRead();
  }

  setReplyMode(mode: ReplyMode): void {
    this.output.setMode(mode);
  }

  setNoEvict(on: boolean): void {
    this.noEvict = on;
  }

  setNoTouch(on: boolean): void {
    this.noTouch = on;
  }

  /** Sends this when what it waits for is committed, beside the replies. */
  abstract push(push: Push): void;
  /** See `Pushes.accepts`. */
  abstract acceptsPush(): boolean;

  answerAlways(): void {
    // of EXEC's answer this is only a part
    if (!this.transaction.open) this.output.answerAlways();
  }

  orderPushes(): void {
    const { output, transaction } = this;
    const pushes = (this.pushes ??= new PushQueue());
    // not into the middle of what EXEC answers
    if (!transaction.open) output.bringForward(pushes);
    output.beforePushes(pushes);
  }

  abstract monitor(): void;
  abstract track(mode: TrackingMode | null): void;

  setCaching(): void {
    if (this.tracking !== null) this.tracking.caching = true;
  }

  closeAfterReply(): void {
    this.closing = true;
  }

  authenticate(userName: string, password: Uint8Array): boolean {
    const user = this.host.users.find(userName);
    if (user === undefined || !user.accepts(password)) {
      const { args } = this.host.runner;
      this.logDenied('auth', args.text(0), args, userName);
      return false;
    }
    this.#become(user);
    return true;
  }

  /** He is authenticated as this user already; false when there is none such now. */
  continueAs(userName: string): boolean {
    const user = this.host.users.find(userName);
    if (user === undefined || !user.on) return false;
    this.#become(user);
    return true;
  }

  get authenticated(): boolean {
    return this.#authenticated;
  }

  #become(user: User): void {
    this.#user = user;
    this.#authenticated = true;
    this.authRequired = false;
    this.standingChanged();
  }

  reset(): void {
    this.discardTransaction();
    if (this.pushes !== null) this.orderPushes();
    if (this.tracking !== null) this.track(null);
    this.#user = this.host.users.default;
    this.#authenticated = false;
    this.authRequired = !this.host.users.isOpen;
    this.standingChanged();
    this.clientName = '';
    this.database = 0;
    this.readOnly = false;
    this.noEvict = false;
    this.noTouch = false;
    this.output.setMode('on');
    this.setProtocol(2);
    this.host.publisher.subscriptions.forget(this);
    this.inSubscribedMode = false;
  }

  /**
   * Users were replaced. The connection of a removed or disabled user is closed; others go on with the new
   * rights. A connection that never authenticated has the rights of the default user, whatever it is now.
   */
  usersChanged(): void {
    const { users } = this.host;
    const before = this.#user;
    if (this.#authenticated) {
      const user = users.find(before.name);
      if (user === undefined || !user.on) this.kill();
      else this.#become(user);
    } else {
      this.#user = users.default;
      this.authRequired = !users.isOpen;
      this.standingChanged();
    }
    if (!mayKeepListening(this, before, this.host.node.commands)) this.kill();
  }

  block(command: BlockedCommand, timeoutMs: number): void {
    this.blockedCommand = command;
    const nowMs = this.host.clock.monotonicMs();
    this.blockedUntilMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : nowMs + timeoutMs;
  }

  /** The blocked command has answered, or never will. */
  unblocked(): void {
    this.blockedCommand = null;
    this.blockedEntry = null;
    const { blockedArgs } = this;
    const isSmall = blockedArgs !== NO_ARGUMENTS && blockedArgs.bytes.length <= KEPT_ARGUMENT_BYTES;
    if (isSmall) this.#spareArgs = blockedArgs;
    this.blockedArgs = NO_ARGUMENTS;
  }

  /** Makes {@link blockedArgs} a copy of these. */
  keepBlockedArgs(args: Arguments): void {
    this.blockedArgs = args.copy(this.#spareArgs);
    this.#spareArgs = undefined;
  }

  get blocked(): boolean {
    return this.blockedCommand !== null || this.inLongScript;
  }

  beginTransaction(): void {
    this.transaction.open = true;
  }

  discardTransaction(): void {
    this.transaction.close();
    this.unwatch();
  }

  get watchBytes(): number {
    return this.transaction.watchBytes;
  }

  watch(bytes: Uint8Array, start: number, end: number): void {
    this.transaction.watch(this.host.keyspace, bytes, start, end);
  }

  unwatch(): void {
    this.transaction.unwatch(this.host.keyspace);
  }

  /** @param args of the command that is checked or runs */
  abstract describe(args?: Arguments): string;

  /** Notes for ACL LOG that the command with these arguments was refused. */
  logDenied(reason: AclDenial, object: string, args: Arguments, userName = this.#user.name): void {
    const { scripts } = this.host.runner;
    const context = scripts.running ? 'lua' : this.transaction.open ? 'multi' : 'toplevel';
    const refusal = { reason, context, object, userName, client: this.describe(args) } as const;
    this.host.aclLog.add(refusal, this.host.clock.wallMs());
  }
}
