/** What stands in an RDB file where the type of a value could: from {@link OPCODE.slotInfo} on it is none. */
export const OPCODE = {
  slotInfo: 244,
  function: 245,
  functionBefore7: 246,
  moduleAux: 247,
  idle: 248,
  frequency: 249,
  aux: 250,
  resizeDatabase: 251,
  expiryMs: 252,
  expirySeconds: 253,
  selectDatabase: 254,
  end: 255,
} as const;
