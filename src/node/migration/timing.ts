/** Defines the interval at which unanswered slot migration frames are retransmitted. */
export const RETRANSMIT_MS = 200;
