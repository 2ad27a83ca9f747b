/** Encodes and decodes Raft messages as frames on peer links. */
import { ByteWriter } from '#base/bytes.ts';
import { decodeMessage, encodeMessage, MemberIds } from '#node/raft/codec.ts';
import type { Message } from '#node/raft/message.ts';
import { PEER_FRAME_COMMIT, PEER_FRAME_RAFT, type Peers } from '#node/shard/ports.ts';
import type { FormatNegotiation } from './format-negotiation.ts';

export class RaftFrames {
  readonly #self: string;
  readonly #peers: Peers;
  readonly #formatNegotiation: FormatNegotiation;
  readonly #ids = new MemberIds();
  /** The message that is being sent. */
  readonly #writer = new ByteWriter();

  /** @param self this member's memberId. */
  constructor(self: string, peers: Peers, formatNegotiation: FormatNegotiation) {
    this.#self = self;
    this.#formatNegotiation = formatNegotiation;
    this.#peers = peers;
  }

  /** Sends `message`, unless its receiver would not understand all of it. */
  send(message: Message): void {
    if (!this.#formatNegotiation.readsMessage(message)) return;
    const frameType = message.type === 'commit' ? PEER_FRAME_COMMIT : PEER_FRAME_RAFT;
    this.#writer.clear();
    encodeMessage(message, this.#writer);
    this.#peers.send(message.to, frameType, this.#writer.written);
  }

  /** Decodes a frame. Returns null if it is not a Raft message from `fromMemberId` to this member. */
  read(fromMemberId: string, frameType: number, bytes: Uint8Array): Message | null {
    if (frameType !== PEER_FRAME_RAFT && frameType !== PEER_FRAME_COMMIT) return null;
    const message = decodeMessage(bytes, this.#ids);
    return message.from === fromMemberId && message.to === this.#self ? message : null;
  }
}
