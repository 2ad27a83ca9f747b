/** The opcodes of an RDB file. A record starts with a value type or an opcode. */

/** Servers assign type numbers upward from 0 and opcodes downward from 255. */
export const LOWEST_OPCODE = 224;

export const OPCODE = {
  /** In Redis: the field names that several hashes share. */
  hashTemplate: 242,
  /** In Redis: the metadata that modules have attached to the next key. */
  keyMetadata: 243,
  /** In Valkey: a slot migration into the server that has not finished. */
  slotImport: 243,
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
