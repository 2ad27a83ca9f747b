/** A record visitor that accepts every record and discards it. */
import type { RecordVisitor } from '#storage/keyspace/transfer/record-visitor.ts';

const DUMMY_RECORD = 1;

export const NULL_VISITOR: RecordVisitor = {
  addString: () => true,
  begin: () => DUMMY_RECORD,
  end() {},
  addField: () => true,
  addMember: () => true,
  addScored: () => true,
  addPart: () => true,
  addElement() {},
};
