/** Defines the number types of vector elements. An index converts all of them to FLOAT32. */

export interface ElementType {
  readonly name: string;
  readonly bytes: number;
  /** Reads a little-endian element. */
  read(view: DataView, at: number): number;
  /** Rounds a JSON number as a client's conversion to this type would. Returns NaN if the type cannot hold it. */
  round(value: number): number;
}

const scratch = new DataView(new ArrayBuffer(4));

/** BFLOAT16 is the upper half of a FLOAT32. */
function fromBfloat16(bits: number): number {
  scratch.setUint32(0, bits << 16);
  return scratch.getFloat32(0);
}

/** Rounds to the nearest value, and a tie to the even one. */
function roundToBfloat16(value: number): number {
  scratch.setFloat32(0, value);
  const bits = scratch.getUint32(0);
  return fromBfloat16((bits + 0x7fff + ((bits >>> 16) & 1)) >>> 16);
}

function integerIn(min: number, max: number): ElementType['round'] {
  return (value) => (Number.isInteger(value) && value >= min && value <= max ? value : Number.NaN);
}

export const FLOAT32: ElementType = {
  name: 'FLOAT32',
  bytes: 4,
  read: (view, at) => view.getFloat32(at, true),
  round: Math.fround,
};

export const ELEMENT_TYPES: readonly ElementType[] = [
  FLOAT32,
  { name: 'FLOAT64', bytes: 8, read: (view, at) => view.getFloat64(at, true), round: Math.fround },
  {
    name: 'FLOAT16',
    bytes: 2,
    read: (view, at) => view.getFloat16(at, true),
    round: Math.f16round,
  },
  {
    name: 'BFLOAT16',
    bytes: 2,
    read: (view, at) => fromBfloat16(view.getUint16(at, true)),
    round: roundToBfloat16,
  },
  { name: 'INT8', bytes: 1, read: (view, at) => view.getInt8(at), round: integerIn(-128, 127) },
  { name: 'UINT8', bytes: 1, read: (view, at) => view.getUint8(at), round: integerIn(0, 255) },
];

/** Converts a whole number of elements. */
export function toFloat32(type: ElementType, bytes: Uint8Array): Float32Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const vector = new Float32Array(bytes.length / type.bytes);
  for (let i = 0; i < vector.length; i++) vector[i] = type.read(view, i * type.bytes);
  return vector;
}
