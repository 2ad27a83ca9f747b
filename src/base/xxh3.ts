/**
 * XXH3, the 64-bit hash with the default secret and seed 0, which Redis uses as the digest of a string. V8 compiles the
 * BigInt arithmetic of the loop for long inputs to machine integers.
 */

/** The default secret of the XXH3 specification. */
const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
  'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
  '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
  'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
  '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e';
const SECRET_BYTES = 192;
const secret = new DataView(
  Uint8Array.from({ length: SECRET_BYTES }, (_, i) =>
    Number.parseInt(SECRET_HEX.slice(i * 2, i * 2 + 2), 16),
  ).buffer,
);

const PRIME32_1 = 0x9e37_79b1n;
const PRIME32_2 = 0x85eb_ca77n;
const PRIME32_3 = 0xc2b2_ae3dn;
const PRIME64_1 = 0x9e37_79b1_85eb_ca87n;
const PRIME64_2 = 0xc2b2_ae3d_27d4_eb4fn;
const PRIME64_3 = 0x1656_67b1_9e37_79f9n;
const PRIME64_4 = 0x85eb_ca77_c2b2_ae63n;
const PRIME64_5 = 0x27d4_eb2f_1656_67c5n;
const MIX_1 = 0x1656_6791_9e37_79f9n;
const MIX_2 = 0x9fb2_1c65_1e98_df25n;

const STRIPE_BYTES = 64;
const STRIPES_PER_BLOCK = 16;
const FIRST_LANES = BigUint64Array.of(
  PRIME32_3,
  PRIME64_1,
  PRIME64_2,
  PRIME64_3,
  PRIME64_4,
  PRIME32_2,
  PRIME64_5,
  PRIME32_1,
);
const lanes = new BigUint64Array(FIRST_LANES.length);

/** Returns the hash of `bytes` from `start` to `end`. */
export function xxh3(bytes: Uint8Array, start: number, end: number): bigint {
  const length = end - start;
  const input = new DataView(bytes.buffer, bytes.byteOffset + start, length);
  if (length <= 3) return hashUpTo3(input, length);
  if (length <= 8) return hashUpTo8(input, length);
  if (length <= 16) return hashUpTo16(input, length);
  if (length <= 128) return hashUpTo128(input, length);
  return length <= 240 ? hashUpTo240(input, length) : hashLong(input, length);
}

function hashUpTo3(input: DataView, length: number): bigint {
  let hash = secretAt(56) ^ secretAt(64);
  if (length > 0) {
    const ends = (input.getUint8(0) << 16) | input.getUint8(length - 1);
    const combined = ends | (input.getUint8(length >> 1) << 24) | (length << 8);
    hash = BigInt((combined ^ secret.getUint32(0, true) ^ secret.getUint32(4, true)) >>> 0);
  }
  hash = wrap((hash ^ (hash >> 33n)) * PRIME64_2);
  hash = wrap((hash ^ (hash >> 29n)) * PRIME64_3);
  return hash ^ (hash >> 32n);
}

function hashUpTo8(input: DataView, length: number): bigint {
  const word =
    (BigInt(input.getUint32(0, true)) << 32n) | BigInt(input.getUint32(length - 4, true));
  let hash = word ^ secretAt(8) ^ secretAt(16);
  hash = wrap((hash ^ rotate(hash, 49n) ^ rotate(hash, 24n)) * MIX_2);
  hash = wrap((hash ^ ((hash >> 35n) + BigInt(length))) * MIX_2);
  return hash ^ (hash >> 28n);
}

function hashUpTo16(input: DataView, length: number): bigint {
  const lowIn = (littleEndian: boolean): bigint =>
    input.getBigUint64(0, littleEndian) ^
    secret.getBigUint64(24, littleEndian) ^
    secret.getBigUint64(32, littleEndian);
  const high = input.getBigUint64(length - 8, true) ^ secretAt(40) ^ secretAt(48);
  return avalanche(BigInt(length) + lowIn(false) + high + fold(lowIn(true), high));
}

function hashUpTo128(input: DataView, length: number): bigint {
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i * 32 < length; i++) {
    sum += mix(input, i * 16, i * 32) + mix(input, length - (i + 1) * 16, i * 32 + 16);
  }
  return avalanche(sum);
}

function hashUpTo240(input: DataView, length: number): bigint {
  let sum = BigInt(length) * PRIME64_1;
  for (let at = 0; at < 128; at += 16) sum += mix(input, at, at);
  sum = avalanche(sum);
  for (let at = 128; at + 16 <= length; at += 16) sum += mix(input, at, at - 125);
  return avalanche(sum + mix(input, length - 16, 119));
}

function hashLong(input: DataView, length: number): bigint {
  lanes.set(FIRST_LANES);
  const stripes = Math.floor((length - 1) / STRIPE_BYTES);
  for (let stripe = 0; stripe < stripes; stripe++) {
    const inBlock = stripe % STRIPES_PER_BLOCK;
    addStripe(input, stripe * STRIPE_BYTES, inBlock * 8);
    if (inBlock === STRIPES_PER_BLOCK - 1) scramble();
  }
  addStripe(input, length - STRIPE_BYTES, SECRET_BYTES - STRIPE_BYTES - 7);
  let sum = BigInt(length) * PRIME64_1;
  for (let i = 0; i < lanes.length; i += 2) {
    sum += fold(lanes[i] ^ secretAt(11 + i * 8), lanes[i + 1] ^ secretAt(19 + i * 8));
  }
  return avalanche(sum);
}

function addStripe(input: DataView, at: number, secretOffset: number): void {
  for (let i = 0; i < 8; i++) {
    const from = at + i * 8;
    const key = secretOffset + i * 8;
    const low = (input.getInt32(from, true) ^ secret.getInt32(key, true)) >>> 0;
    const high = (input.getInt32(from + 4, true) ^ secret.getInt32(key + 4, true)) >>> 0;
    lanes[i ^ 1] = BigInt.asUintN(64, lanes[i ^ 1] + input.getBigUint64(from, true));
    lanes[i] = BigInt.asUintN(64, lanes[i] + BigInt(low) * BigInt(high));
  }
}

function scramble(): void {
  for (let i = 0; i < 8; i++) {
    const key = secretAt(SECRET_BYTES - STRIPE_BYTES + i * 8);
    lanes[i] = BigInt.asUintN(64, (lanes[i] ^ (lanes[i] >> 47n) ^ key) * PRIME32_1);
  }
}

/** Combines 16 bytes of input with 16 bytes of the secret. */
function mix(input: DataView, at: number, secretOffset: number): bigint {
  return fold(
    input.getBigUint64(at, true) ^ secretAt(secretOffset),
    input.getBigUint64(at + 8, true) ^ secretAt(secretOffset + 8),
  );
}

/** Returns the XOR of the two halves of the 128-bit product. */
function fold(one: bigint, other: bigint): bigint {
  const product = one * other;
  return wrap(product) ^ (product >> 64n);
}

function avalanche(sum: bigint): bigint {
  let hash = wrap(sum);
  hash = wrap((hash ^ (hash >> 37n)) * MIX_1);
  return hash ^ (hash >> 32n);
}

function rotate(value: bigint, bits: bigint): bigint {
  return wrap(value << bits) | (value >> (64n - bits));
}

function secretAt(offset: number): bigint {
  return secret.getBigUint64(offset, true);
}

function wrap(value: bigint): bigint {
  return BigInt.asUintN(64, value);
}
