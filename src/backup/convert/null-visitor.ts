/** A record visitor that accepts every record and discards it. */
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
