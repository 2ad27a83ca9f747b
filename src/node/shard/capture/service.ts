/**
 * Connects change capture (`#storage/keyspace/capture`) to this member's settings, role, slots and peers. It creates no
 * events itself, but decides when the keyspace does, and drives the relay between units.
 */
import type { Clock } from '#base/clock.ts';
import { generationOf } from '#base/generation.ts';
import type { SlotMap } from '#node/cluster/slot-map.ts';
import type { ServingView } from '#node/shard/clients/serving-view.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import type { MemberOptions, MemberPorts } from '#node/shard/options.ts';
import { PEER_FRAME_CAPTURE } from '#node/shard/ports.ts';
import { type CaptureDefinition, filterOf } from '#protocol/capture/definition.ts';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import type { Settings } from '#storage/feed/payload.ts';
import { stateOf } from '#storage/following/records.ts';
import type { Capture } from '#storage/keyspace/capture/capture.ts';
import type { Captures } from '#storage/keyspace/capture/captures.ts';
import type { CaptureShard } from '#storage/keyspace/capture/parts.ts';
import { type Cluster, HELLO_EVERY_MS, historyOf } from './epochs.ts';
import {
  type CaptureFrame,
  decodeFrame,
  encodeFrame,
  type Hello,
  NO_ELEMENTS,
  type Reply,
  type Source,
} from './frames.ts';
import { Receiver, type ReceiverHost } from './receiver.ts';
import { Sender, type SenderHost } from './sender.ts';
import { statusOf } from './status.ts';

interface CapturingMember
  extends Pick<
    MemberState,
    | 'applier'
    | 'batches'
    | 'gate'
    | 'keyspace'
    | 'leaseHolds'
    | 'ownership'
    | 'raft'
    | 'settings'
    | 'shardTimeMs'
  > {
  readonly host: Pick<
    ServingView,
    'beginUnit' | 'endUnit' | 'following' | 'limits' | 'newestBatch' | 'pushes' | 'refreshTime'
  >;
}

const NO_DEFINITIONS: readonly CaptureDefinition[] = [];

export class CaptureService implements CaptureShard, SenderHost, ReceiverHost {
  readonly #member: CapturingMember;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #clock: Clock;
  readonly #map: SlotMap;
  readonly #captures: Captures;
  readonly #receiver = new Receiver(this);
  /** For each active capture, by partition. */
  #senders: readonly (readonly Sender[])[] = [];
  /** The state for which the captures are configured. The term is 0 unless this member accepts writes. */
  #settings: Settings | null = null;
  #settingsText = '';
  #term = 0;
  #ranges: unknown = null;
  #helloAtMs = Infinity;
  #frameCount = 0;

  constructor(member: CapturingMember, options: MemberOptions, ports: MemberPorts) {
    this.#member = member;
    this.#options = options;
    this.#ports = ports;
    this.#clock = ports.clock;
    this.#map = options.map;
    this.#captures = member.keyspace.captures;
  }

  /** Call it before and after each unit, if the keyspace's captures are in use. */
  betweenUnits(): void {
    this.#captures.flush(false);
    this.refresh();
  }

  /** Follows changes of the settings, the role and the slots. Call it before any write that follows such a change. */
  refresh(): void {
    const { settings, ownership, gate, keyspace, raft } = this.#member;
    const captures = this.#captures;
    if (settings === this.#settings && !captures.isInUse) return;
    if (ownership.ranges !== this.#ranges) {
      captures.slotsChanged();
      this.#loaded();
    }
    const term = keyspace.recording && !this.#isFollowing ? raft.term : 0;
    const hasChanged = settings !== this.#settings || term !== this.#term || captures.needsReload;
    // A paused script keeps the definitions with which it started.
    if (hasChanged && !gate.isLocked) this.#configure(term);
  }

  /** Advances the relay. Call it between units, after committed entries are applied. */
  run(): void {
    const captures = this.#captures;
    if (this.#term === 0 || !captures.isInUse || this.#member.gate.isLocked) return;
    const nowMs = this.#clock.monotonicMs();
    if (this.#needsCleanUp && !this.holdsWrites(-1)) this.#cleanUp();
    if (nowMs >= this.#helloAtMs) this.#sendHellos(nowMs);
    this.#receiver.run(nowMs);
    for (let at = 0; at < this.#senders.length; at++) {
      const senders = this.#senders[at];
      for (let partition = 0; partition < senders.length; partition++)
        if (senders[partition].hasWork) senders[partition].run(nowMs);
    }
  }

  /** Returns the time until {@link run} has work; 0 if ticks must continue. */
  dueInMs(nowMs: number): number {
    if (this.#term === 0 || !this.#captures.isInUse) return Infinity;
    const isBusy =
      this.#needsCleanUp ||
      this.#receiver.hasWork ||
      this.#senders.some((senders) => senders.some(({ hasWork }) => hasWork));
    return isBusy ? 0 : Math.max(1, this.#helloAtMs - nowMs);
  }

  receive(fromMemberId: string, bytes: Uint8Array): void {
    this.#handle(fromMemberId, ...decodeFrame(bytes));
  }

  /** Identifies the captures that run on this shard, for a slot migration. */
  get signature(): string {
    const definitions = this.#definitionsIn(this.#member.settings);
    return definitions
      .map((definition) => `${definition.name}=${filterOf(definition)}`)
      .sort()
      .join();
  }

  /** The unused reservations. A following primary returns those that its promotion will make. */
  get reservedBytes(): number {
    const isPending = this.#member.keyspace.recording && this.#isFollowing;
    return isPending ? this.#captures.predictUnusedBytes() : this.#captures.unusedBytes;
  }

  status(): readonly CaptureStatus[] {
    const { keyspace, ownership } = this.#member;
    const idle = keyspace.recording && this.#isFollowing ? 'following' : 'replica';
    return this.#captures.definitions.map((definition, at) =>
      statusOf(definition, this.#captures.all.at(at) ?? idle, ownership.spans),
    );
  }

  // For the keyspace, the senders and the receiver

  /** A standby's clock may be behind that of the cluster whose outboxes it has taken over. */
  get outboxFloorMs(): number {
    const positions = Object.values(stateOf(this.#member.keyspace.following.all).positions);
    return Math.max(this.#member.shardTimeMs(), ...positions.map(({ timeMs }) => timeMs + 1));
  }

  get writeBytes(): number {
    return this.#member.host.limits.writeBytes;
  }

  get newestBatch(): number {
    return this.#member.host.newestBatch;
  }

  get committedBatch(): number {
    return this.#member.batches.committedNumber;
  }

  get cluster(): Cluster {
    const { clusterId, shard } = this.#options.identity;
    const { epoch, token } = this.#member.host.following.mode;
    return {
      clusterId,
      shard,
      promotion: epoch === 0 ? 'none' : token === '' ? 'other' : 'planned',
    };
  }

  owns(slot: number): boolean {
    return this.#member.ownership.owns(slot);
  }

  holdsWrites(slot: number): boolean {
    return this.#member.gate.holdsWrites(slot);
  }

  mayRelease(batch: number): boolean {
    return batch <= this.committedBatch && this.#member.leaseHolds();
  }

  wake(): void {
    this.#ports.wake();
  }

  tryWrite(change: () => void): boolean {
    const { gate, host, applier, keyspace } = this.#member;
    if (!gate.allows('capture')) return false;
    host.refreshTime();
    // An outbox is deleted because this time has come, so the shard time must never fall below it.
    applier.shardTimeMs = keyspace.nowMs;
    host.beginUnit();
    this.#captures.write(change);
    host.pushes.decide(keyspace.awaitedBatch);
    host.endUnit(0);
    return true;
  }

  sendBatch(capture: Capture, partition: number, relayEpoch: number, elements: Uint8Array): number {
    const number = ++this.#frameCount;
    const { shard } = this.#options.identity;
    const exchange = {
      capture: capture.name.text,
      partition,
      term: this.#term,
      number,
      relayEpoch,
    };
    const frame = { type: 'batch', ...exchange, shard, source: this.#sourceOf(capture) } as const;
    this.#send(this.#ownerOf(capture.streams[partition].keys.slot), frame, elements);
    return number;
  }

  sendReply(memberId: string, reply: Reply): void {
    this.#send(memberId, reply);
  }

  /** A restored shard has its streams before its first settings, which may define them. */
  get #needsCleanUp(): boolean {
    return this.#captures.needsCleanUp && this.#settings !== null;
  }

  get #isFollowing(): boolean {
    return this.#member.host.following.mode.isFollowing;
  }

  /** With async durability, a consumer could read an event whose write is then lost. */
  #definitionsIn(settings: Settings | null): readonly CaptureDefinition[] {
    return (this.#options.durability === 'sync' ? settings?.captures : undefined) ?? NO_DEFINITIONS;
  }

  #configure(term: number): void {
    const { settings } = this.#member;
    const captures = this.#captures;
    const definitions = this.#definitionsIn(settings);
    const text = JSON.stringify([
      definitions,
      settings?.captureOrigins,
      settings?.rewindIndex,
      this.writeBytes,
    ]);
    this.#settings = settings;
    if (text === this.#settingsText && term === this.#term && !captures.needsReload) return;
    this.#settingsText = text;
    this.#term = term;
    if (captures.isInUse) captures.flush(false);
    captures.configure(definitions, term === 0 ? null : this);
    this.#receiver.epochs.forget();
    this.#senders = captures.active.map((capture) =>
      capture.streams.map(({ partition }) => new Sender(this, capture, partition)),
    );
    this.#loaded();
  }

  #loaded(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#ranges = this.#member.ownership.ranges;
    this.#receiver.load(this.#captures.active);
    this.#receiver.epochs.greet(this.#hello, nowMs);
    this.#receiver.updateEpochs(nowMs, false);
    this.#helloAtMs = nowMs;
    if (this.#captures.isInUse) this.wake();
  }

  #cleanUp(): void {
    this.tryWrite(() => this.#captures.cleanUp());
  }

  get #hello(): Hello {
    const sources = this.#captures.active.map(
      (capture) => [capture.name.text, this.#sourceOf(capture)] as const,
    );
    const { shard } = this.#options.identity;
    return { type: 'hello', shard, slots: this.#member.ownership.spans, sources };
  }

  #sourceOf({ name, filter }: Capture): Source {
    const origin = this.#settings?.captureOrigins?.[name.text];
    const { epoch } = this.#member.host.following.mode;
    return {
      filter,
      history: historyOf(
        generationOf(this.#term),
        origin?.revision ?? 0,
        epoch,
        this.#settings?.rewindIndex,
      ),
      coversPromotion: origin !== undefined && epoch > origin.promotedEpoch,
    };
  }

  #sendHellos(nowMs: number): void {
    const slots = this.#captures.active.flatMap(({ streams }) =>
      streams.flatMap(({ keys, isOwned }) => (isOwned ? [] : [keys.slot])),
    );
    const hello = this.#hello;
    for (const owner of new Set(slots.map((slot) => this.#ownerOf(slot)))) this.#send(owner, hello);
    this.#helloAtMs = slots.length === 0 ? Infinity : nowMs + HELLO_EVERY_MS;
  }

  /** Returns the memberId of the slot's primary; '' if it is unknown. */
  #ownerOf(slot: number): string {
    if (this.owns(slot)) return this.#options.identity.memberId;
    return this.#map.ownerOf(slot)?.primary ?? '';
  }

  #send(memberId: string, frame: CaptureFrame, elements = NO_ELEMENTS): void {
    if (memberId === this.#options.identity.memberId) this.#handle(memberId, frame, elements);
    else if (memberId !== '')
      this.#ports.peers.send(memberId, PEER_FRAME_CAPTURE, encodeFrame(frame, elements));
  }

  #handle(fromMemberId: string, frame: CaptureFrame, elements: Uint8Array): void {
    if (this.#term === 0) return;
    const nowMs = this.#clock.monotonicMs();
    if (frame.type === 'hello') {
      if (frame.shard !== this.#options.identity.shard) this.#receiver.epochs.greet(frame, nowMs);
    } else if (frame.type === 'batch') {
      this.#receiver.receive(fromMemberId, frame, elements, nowMs);
    } else if (frame.term === this.#term) {
      const at = this.#captures.active.findIndex(({ name }) => name.text === frame.capture);
      if (at >= 0) this.#senders[at].at(frame.partition)?.receive(frame, nowMs);
    }
    this.wake();
  }
}
