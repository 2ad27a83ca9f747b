/** Passes the frames from other members that are not Raft messages to the parts that handle them. */
import type { ClientSide } from './clients/client-side.ts';
import type { MemberState } from './member-state.ts';
import type { MemberPorts } from './options.ts';
import {
  PEER_FRAME_CAPTURE,
  PEER_FRAME_CLOCK,
  PEER_FRAME_COMPARE,
  PEER_FRAME_FRESHNESS,
  PEER_FRAME_LAGGING,
  PEER_FRAME_MESSAGE,
  PEER_FRAME_MESSAGE_LOST,
  PEER_FRAME_MIGRATION,
  PEER_FRAME_PERMIT,
  PEER_FRAME_READERS,
  PEER_FRAME_SEARCH,
  PEER_FRAME_SNAPSHOT,
} from './ports.ts';
import { READERS_MS } from './replication/readers.ts';

interface FrameHandler {
  receive(fromMemberId: string, bytes: Uint8Array, nowMs: number): void;
}

interface ReceivingMember extends Pick<MemberState, 'checkpoint' | 'raft' | 'snapshots'> {
  readonly captures: FrameHandler;
  readonly permits: FrameHandler;
  readonly slotMigration: FrameHandler;
  readonly host: Pick<ClientSide, 'receiveMessage' | 'receiveSearch'>;
  readonly tiering: { replicaLags(memberId: string, nowMs: number): void } | null;
  readonly time: { receive(fromMemberId: string, frameType: number, bytes: Uint8Array): void };
}

/** Returns false for any other type of frame. */
export function routeFrame(
  member: ReceivingMember,
  ports: MemberPorts,
  from: string,
  frameType: number,
  bytes: Uint8Array,
  nowMs: number,
): boolean {
  switch (frameType) {
    case PEER_FRAME_SNAPSHOT:
      member.snapshots.receive(from, bytes, nowMs);
      return true;
    case PEER_FRAME_PERMIT:
      member.permits.receive(from, bytes, nowMs);
      return true;
    case PEER_FRAME_COMPARE:
      // The follower repeats its request if the running snapshot does not serve it.
      if (!member.snapshots.making) member.checkpoint();
      return true;
    case PEER_FRAME_SEARCH:
      member.host.receiveSearch(from, bytes);
      return true;
    case PEER_FRAME_CAPTURE:
      member.captures.receive(from, bytes, nowMs);
      return true;
    case PEER_FRAME_CLOCK:
    case PEER_FRAME_FRESHNESS:
      member.time.receive(from, frameType, bytes);
      return true;
    case PEER_FRAME_LAGGING:
      member.tiering?.replicaLags(from, nowMs);
      return true;
    case PEER_FRAME_READERS:
      member.raft.readersAt(from, nowMs + READERS_MS);
      ports.wakeAtOnce();
      return true;
    case PEER_FRAME_MESSAGE:
    case PEER_FRAME_MESSAGE_LOST:
      member.host.receiveMessage(bytes);
      ports.wake();
      return true;
    case PEER_FRAME_MIGRATION:
      member.slotMigration.receive(from, bytes, nowMs);
      ports.wakeAtOnce();
      return true;
    default:
      return false;
  }
}
