/**
 * The opcodes of an RDB file. A record starts with a value type or an opcode; bytes from {@link OPCODE.slotInfo} up are
 * opcodes.
 */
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
