/** Declares `spec.changeCaptures`. */
import {
  choice,
  defaulted,
  integer,
  listByKey,
  object,
  present,
  quantity,
  required,
  set,
  text,
} from '#api/schema/schema.ts';
import {
  CAPTURE_NAME,
  CHANGE_OPS,
  MAX_CAPTURES,
  MAX_GROUPS,
  MAX_PARTITIONS,
  MAX_PREFIXES,
} from '#base/capture/limits.ts';

const capture = object('A feed of changes.', {
  name: required(
    text(
      'The name of the capture. Its streams are __changes__:NAME:0, __changes__:NAME:1 and so on, in database 0.',
      {
        minLength: 1,
        maxLength: 40,
        pattern: CAPTURE_NAME.source,
      },
    ),
  ),
  prefixes: present(
    set(
      'The keys to capture, in all databases. If empty, all keys are captured.',
      text('The literal start of a key, not a pattern.', { minLength: 1, maxLength: 256 }),
      MAX_PREFIXES,
    ),
  ),
  ops: present(
    set(
      'The changes to capture. If empty, all changes are captured.',
      choice('A kind of change.', CHANGE_OPS),
      CHANGE_OPS.length,
    ),
  ),
  values: defaulted(
    choice(
      'The values in events. New: the value after a write. Old: the last value of a deleted, expired or evicted key.',
      ['None', 'New', 'Old', 'Both'],
    ),
    'Both',
  ),
  groups: present(
    set(
      'The consumer groups that exist from the first event on. A stream keeps an event until all of its groups have acknowledged it. Without any group, it keeps all events with whenFull: Refuse, and the newest ones with Gap.',
      text('The name of a group.', { minLength: 1, maxLength: 64, pattern: '^[-._:a-zA-Z0-9]+$' }),
      MAX_GROUPS,
    ),
  ),
  partitions: defaulted(
    integer(
      'The number of streams. The partition of a key is its slot modulo this number. Cannot be changed.',
      {
        minimum: 1,
        maximum: MAX_PARTITIONS,
      },
    ),
    1,
  ),
  // A default of the schema would replace the applied value whenever a manifest without the field is applied.
  maxBytes: quantity(
    'The memory that each shard reserves for the backlog, within maxmemory. At least 1Mi for each partition. All captures together can use half of the memory for keys and values. The default is an eighth of that memory, or 32Mi if that is more, and changes with it. If you remove a value, the capture keeps it.',
  ),
  maxValueBytes: defaulted(
    quantity('The largest value that an event contains. At most 1Mi.'),
    '16Ki',
  ),
  whenFull: choice(
    'The response to a full backlog. Refuse, the default: reject writes to captured keys with OOM. Gap: append a gap event and discard events until half of the space is free. If you remove a value, the capture keeps it.',
    ['Refuse', 'Gap'],
  ),
});

export const changeCaptures = present(
  listByKey(
    'Durable feeds of changes, which clients read as streams. They require durability sync.',
    capture,
    {
      mapKey: 'name',
      maxItems: MAX_CAPTURES,
    },
  ),
);
