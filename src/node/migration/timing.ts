/** Defines the interval at which unanswered slot migration frames are retransmitted. */
export const SAID_AGAIN_MS = 200;
