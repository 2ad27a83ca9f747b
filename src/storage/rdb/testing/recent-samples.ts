/**
 * DUMP payloads in the encodings of Redis 7.4 to 8.10 and Valkey 9, for tests that run without those servers. In each
 * hash, the field `a` has the value 1 and the field `b` the value 2. If the encoding has times, `a` expires at 4e12 ms.
 */
import { type Sample, sealed } from './forms.ts';

/** @param hex the type and the value. */
function sample(version: number, hex: string): Sample {
  const bytes = (hex.match(/\w\w/g) ?? []).map((digits) => Number.parseInt(digits, 16));
  return { type: bytes[0], version, payload: sealed(Uint8Array.from([...bytes, version, 0])) };
}

const TIME = '00409452a3030000';
const LISTPACK = `1d 1d000000 0600 816102 0101 f4${TIME}09 816202 0201 0001 ff`;
/** One entry that the producer `p1` added with the ID `i1`. */
const IDEMPOTENT = `01 10 00000000000000010000000000000000 1d 1d0000000a00010100010101816b0200010201000100018176020401ff
  01 0100 0100 0000 01 00 4064 4064 01 027031 01 026931 0100 01 00`;

export const RECENT_SAMPLES = {
  listpackHash: sample(12, `19 ${TIME} ${LISTPACK}`),
  tableHash: sample(12, `18 ${TIME} 02 01 0161 0131 00 0162 0132`),
  candidateListpackHash: sample(12, `17 ${LISTPACK}`),
  candidateTableHash: sample(12, '16 02 81000003a352944000 0161 0131 00 0162 0132'),
  valkeyHash: sample(80, `16 02 0161 c001 ${TIME} 0162 c002 ffffffffffffffff`),
  listpackTemplate: sample(15, '1d 01 02 0161 0162 0d 0d000000 0300 0001 0101 0201 ff'),
  arrayTemplate: sample(15, '1f 00 0d 0d000000 0200 816102 816202 ff c001 c002'),
  idempotentStream4: sample(13, `1a ${IDEMPOTENT}`),
  idempotentStream5: sample(14, `1b ${IDEMPOTENT}`),
  /** The group `g` has two pending entries. The consumer `c` owns 2-1, and XNACK released 1-1. */
  releasedStream: sample(
    14,
    `1b 01 10 00000000000000010000000000000001
    26 260000000f0002010001010181610200010201000100010101040102010101000102010401ff
    02 0201 0101 0000 02 01 0167 0201 02
    02 00000000000000010000000000000001 0000000000000000 01 00000000000000020000000000000001 ${TIME} 01
    01 0163 ${TIME} ${TIME} 01 00000000000000020000000000000001
    01 00000000000000010000000000000001 4064 4064 00 00 00`,
  ),
} as const;
