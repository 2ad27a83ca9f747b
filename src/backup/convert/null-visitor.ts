/** Takes records and does nothing with them. */
import type { RecordTaker } from '#node/keyspace/transfer/record-visitor.ts';

const SOME = 1;

export const NO_TAKER: RecordTaker = {
  addString: () => true,
  begin: () => SOME,
  end() {},
  addField: () => true,
  addMember: () => true,
  addScored: () => true,
  addPart: () => true,
  addElement() {},
};
