/**
 * Holds the state of a connection other than its input and output: its user, name, modes and transaction. Commands read
 * and change this state through `SessionPort`.
 */
import { latin1 } from '#base/bytes.ts';
import type { AclDenial, AclLogContext } from '#protocol/acl/log.ts';
import { resemblesToken } from '#protocol/acl/login.ts';
import { sha256 } from '#protocol/acl/sha256.ts';
import type { User } from '#protocol/acl/users.ts';
import type { BlockedCommand } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { TrackingMode } from '#engine/commands/connection/tracking-mode.ts';
import type { CommandLimits } from '#engine/commands/memory-limits.ts';
import type { ReplyMode } from '#engine/commands/session-port.ts';
import { lostChannelOf } from '#engine/pubsub/message.ts';
import { Subscribed, type SubscriptionKind } from '#engine/pubsub/subscriptions.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Tracking } from '#node/session/push/client-tracking.ts';
import { mayKeepListening } from '#node/session/push/listening-permissions.ts';
import type { Publisher } from '#node/session/push/publisher.ts';
import { Push, PushQueue } from '#node/session/push/push-queue.ts';
import { Transaction } from '#node/session/transaction.ts';
import { type ClientConnection, EXTERNAL_LISTENER } from './connection.ts';
import { connectionLifetimeMs, type TokenLogin } from './logins.ts';
import { Output } from './output.ts';
import { LEAVES_AT_ONCE } from './pending-replies.ts';

export interface ClientStateHost
  extends Pick<
    ShardState,
    | 'aclLog'
    | 'clientMemory'
    | 'clock'
    | 'keyspace'
    | 'limits'
    | 'logins'
    | 'node'
    | 'replicaRead'
    | 'replies'
    | 'users'
  > {
  readonly publisher: Publisher;
  readonly runner: {
    /** The arguments of the running command. */
    readonly args: Arguments;
    readonly scripts: { readonly running: boolean };
  };
}

/** The `blockedArgs` of a connection that is not blocked. */
const NO_ARGUMENTS = new Arguments();
/** Larger argument buffers are not kept for reuse. */
const KEPT_ARGUMENT_BYTES = 256;

export abstract class ClientState<Host extends ClientStateHost = ClientStateHost> {
  readonly id: number;
  readonly connection: ClientConnection;
  readonly output: Output;
  readonly transaction = new Transaction();
  /** The queue of pushes; null until the first one. */
  pushes: PushQueue | null = null;
  readonly subscribed = new Subscribed();
  inSubscribedMode = false;
  /** The CLIENT TRACKING state; null if tracking is off. */
  tracking: Tracking | null = null;
  /** The connection is in MONITOR mode. */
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
  /** CLIENT PAUSE holds the connection's next command. */
  held = false;
  /** Set for the host: the unsent output may contain a reply to an uncommitted write. */
  acknowledges = false;
  /** The monotonic time at which the blocked command times out; infinite if it has no timeout. */
  blockedUntilMs = 0;
  /** The command that is blocked. The connection runs nothing else until it replies. */
  blockedCommand: BlockedCommand | null = null;
  /** The table entry of {@link blockedCommand}, and a copy of its arguments. */
  blockedEntry: CommandEntry | null = null;
  blockedArgs = NO_ARGUMENTS;
  /** The argument buffer of the last blocked command, for reuse: a queue worker usually repeats the same command. */
  #spareArgs: Arguments | undefined;
  /** The connection's script is long-running and will reply later. */
  inLongScript = false;
  /** The connection closes after its output has been sent. */
  closing = false;
  /** Null unless the connection's last login used a token. */
  tokenLogin: TokenLogin | null = null;
  /** The SHA-256 digest of the password of the connection's last login; '' if it is not known. */
  passwordDigest = '';
  protected readonly host: Host;
  #user: User;
  #authenticated = false;
  /** Commands need AUTH first. Cached, because every command checks it. */
  authRequired: boolean;

  constructor(connection: ClientConnection, host: Host) {
    this.id = connection.id;
    this.connection = connection;
    this.host = host;
    this.output = new Output(host.replies);
    this.#user = host.users.default;
    this.authRequired = this.#needsAuth();
    this.createdMs = host.clock.monotonicMs();
    this.lastInputMs = this.createdMs;
  }

  /** Called when the connection's authentication state has changed. */
  protected abstract authChanged(): void;
  /** Closes the connection immediately and discards its output. */
  abstract abort(): void;
  /** Closes the connection immediately, or after the reply if its own command is running. */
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
    this.#updateSubscribedMode();
  }

  subscribe(kind: SubscriptionKind, name: string): void {
    this.host.publisher.subscriptions.subscribe(this, kind, name);
    this.#updateSubscribedMode();
  }

  unsubscribe(kind: SubscriptionKind, name: string): void {
    this.host.publisher.subscriptions.unsubscribe(this, kind, name);
    this.#updateSubscribedMode();
  }

  /** Unsubscribes from a shard channel whose slot has migrated to another shard, and notifies the client. */
  dropShardChannel(name: Uint8Array): void {
    this.unsubscribe('shard-channel', latin1(name));
    const left = this.subscribed.countFor('shard-channel');
    this.push(new Push(lostChannelOf(this.protocol, name, left), LEAVES_AT_ONCE));
  }

  #updateSubscribedMode(): void {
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

  /** Queues a push, which is sent independently of replies when its batch is committed. */
  abstract push(push: Push): void;
  /** See `Pushes.accepts`. */
  abstract acceptsPush(): boolean;

  answerAlways(): void {
    // Inside EXEC, this reply is only a part of the transaction's reply.
    if (!this.transaction.open) this.output.answerAlways();
  }

  orderPushes(): void {
    const { output, transaction } = this;
    const pushes = (this.pushes ??= new PushQueue());
    // Pushes must not appear in the middle of the reply to EXEC.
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
    const { users, logins, runner } = this.host;
    const user = users.find(userName);
    const digest = user === undefined || user.loginMethod === 'token' ? '' : sha256(password);
    const { reason, subject } = logins.check(this, user, { password, digest });
    if (user === undefined || reason !== undefined) {
      const isSecret = user === undefined && resemblesToken(userName);
      this.#addToAclLog(
        'auth',
        runner.args.text(0),
        runner.args,
        isSecret ? '(redacted)' : userName,
      );
      return false;
    }
    this.tokenLogin =
      subject === undefined ? null : logins.startTokenLogin(subject, connectionLifetimeMs(this.id));
    this.passwordDigest = digest;
    this.#setUser(user);
    return true;
  }

  /**
   * Adopts a user that the client has already authenticated as. Returns false if the user is missing or disabled, or no
   * longer accepts the connection's password or the subject of its token.
   */
  continueAs(userName: string): boolean {
    const user = this.host.users.find(userName);
    if (user === undefined || !this.mayUse(user)) return false;
    if (this.tokenLogin !== null && !user.acceptsSubject(this.tokenLogin.subject)) return false;
    if (this.passwordDigest !== '' && !user.accepts(this.passwordDigest)) return false;
    this.#setUser(user);
    return true;
  }

  /** Adopts a token login that another member has verified. Call it before {@link continueAs}. */
  continueTokenLogin(subject: string, remainingMs: number): void {
    this.tokenLogin = this.host.logins.startTokenLogin(subject, remainingMs);
  }

  get authenticated(): boolean {
    return this.#authenticated;
  }

  /** True if the user is enabled and, for a client outside Kubernetes, has a password. */
  mayUse(user: User): boolean {
    return user.on && !(user.noPassword && this.connection.listener === EXTERNAL_LISTENER);
  }

  /** True if a connection that has not authenticated may run no commands. */
  #needsAuth(): boolean {
    const { users } = this.host;
    return !users.isOpen || !this.mayUse(users.default);
  }

  #setUser(user: User): void {
    this.#user = user;
    this.#authenticated = true;
    this.authRequired = false;
    this.authChanged();
  }

  reset(): void {
    this.discardTransaction();
    if (this.pushes !== null) this.orderPushes();
    if (this.tracking !== null) this.track(null);
    this.#user = this.host.users.default;
    this.#authenticated = false;
    this.tokenLogin = null;
    this.passwordDigest = '';
    this.authRequired = this.#needsAuth();
    this.authChanged();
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
   * Applies a new user table. The connection is closed if {@link continueAs} refuses its user, and otherwise continues
   * with the new permissions. A connection that never authenticated gets the permissions of the current default user.
   */
  usersChanged(): void {
    const { users } = this.host;
    const before = this.#user;
    if (this.#authenticated) {
      const isReplaced = users.find(before.name)?.replaces(before) ?? false;
      if (isReplaced || !this.continueAs(before.name)) this.kill();
    } else {
      this.#user = users.default;
      this.authRequired = this.#needsAuth();
      this.authChanged();
    }
    if (!mayKeepListening(this, before, this.host.node.commands)) this.kill();
  }

  block(command: BlockedCommand, timeoutMs: number): void {
    this.blockedCommand = command;
    const nowMs = this.host.clock.monotonicMs();
    this.blockedUntilMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : nowMs + timeoutMs;
  }

  /** Clears the blocked command after it has replied or been abandoned. */
  unblocked(): void {
    this.blockedCommand = null;
    this.blockedEntry = null;
    const { blockedArgs } = this;
    const isSmall = blockedArgs !== NO_ARGUMENTS && blockedArgs.bytes.length <= KEPT_ARGUMENT_BYTES;
    if (isSmall) this.#spareArgs = blockedArgs;
    this.blockedArgs = NO_ARGUMENTS;
  }

  /** Copies `args` to {@link blockedArgs}. */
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

  get mayWatchMany(): boolean {
    return !this.host.clientMemory.isFullOfWatches;
  }

  abortWatch(): void {
    this.transaction.abortWatch(this.host.keyspace);
  }

  unwatch(): void {
    this.transaction.unwatch(this.host.keyspace);
  }

  /** @param args the arguments of the command that is being checked or run. */
  abstract describe(args?: Arguments): string;

  /** Records a denied command in ACL LOG and the audit trail. `argument` is the position of a denied key or channel. */
  logDenied(
    reason: AclDenial,
    { fullName }: Pick<CommandEntry, 'fullName'>,
    args: Arguments,
    argument: number,
  ): void {
    const user = this.#user.name;
    this.#addToAclLog(reason, reason === 'command' ? fullName : args.text(argument), args, user);
    this.host.logins.audit({
      audit: 'denied',
      user,
      subject: this.tokenLogin?.subject,
      reason,
      command: fullName,
      context: this.#context,
      address: this.remoteAddress,
      clientId: this.id,
    });
  }

  get #context(): AclLogContext {
    if (this.host.runner.scripts.running) return 'lua';
    return this.transaction.open ? 'multi' : 'toplevel';
  }

  #addToAclLog(reason: AclDenial, object: string, args: Arguments, userName: string): void {
    const context = this.#context;
    const refusal = { reason, context, object, userName, client: this.describe(args) } as const;
    this.host.aclLog.add(refusal, this.host.clock.wallMs());
  }
}
