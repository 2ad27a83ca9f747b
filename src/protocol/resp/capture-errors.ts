/** Lists the errors of change capture, without the leading `-` and the line ending. */
import { withCause } from './memory-causes.ts';

export const CAPTURE_ERRORS = {
  full: (name: string): string =>
    withCause(
      'capture_full',
      `OOM change capture '${name}' is full; acknowledge its events or raise its maxBytes`,
    ),
  tooManyKeys:
    'ERR the command, transaction or script changes too many keys for a change capture; split it',
  reservedKey: (name: string): string =>
    `ERR the key belongs to change capture '${name}'; clients can only read its streams and use consumer groups`,
  declaredGroup: (name: string): string =>
    `ERR change capture '${name}' declares this group; remove it from spec.changeCaptures first`,
  flush:
    'ERR FLUSHALL, FLUSHDB and SWAPDB are refused while a change capture exists, except FLUSHDB of databases 1 to 15 without captured keys; delete the keys with DEL',
  pendingEvents:
    'ERR the consumer has pending events of a change capture; claim them with XAUTOCLAIM or acknowledge them first',
  skippedEvents:
    'ERR the group would skip events of a change capture; to discard them, read them with XREADGROUP NOACK',
  swap: 'ERR SWAPDB is refused while the stream of a removed change capture exists; delete the stream first',
  noPermission: (name: string): string =>
    `NOPERM No permissions to read all keys of change capture '${name}'`,
  trimmed:
    'TRIMMED The events after this ID are no longer stored; resynchronize, and read from the ID 0',
  unknown: 'ERR no such change capture on this primary; see CAPTURE STATUS',
  notAStream: 'ERR the key is not the stream of a running change capture',
  backlog: 'TRYAGAIN The change capture has not started, or its backlog is large; retry later',
  otherEpoch: 'EPOCH The stream is not in this epoch, or has a gap; repeat the backfill',
} as const;
