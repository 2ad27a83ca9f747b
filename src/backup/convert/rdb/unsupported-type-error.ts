/** The error for a backup that contains a value which the RDB format cannot represent. */
import { latin1 } from '#base/bytes.ts';

const SHOWN_KEY_BYTES = 100;

export class RdbUnsupportedTypeError extends Error {
  readonly code = 'RDB_UNSUPPORTED_TYPE';

  constructor(key: Uint8Array, typeName: string) {
    const shown = JSON.stringify(latin1(key.subarray(0, SHOWN_KEY_BYTES)));
    super(
      `cannot export key ${shown}: the RDB format does not support type ${typeName}; ` +
        'export a backup that has no keys of this type',
    );
    this.name = 'RdbUnsupportedTypeError';
  }
}
