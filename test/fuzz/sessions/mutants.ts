/** Bugs that the session fuzzer must find. Each is planted as a change of the source text (test/sim/plant.ts). */
import type { Mutant, Patch } from '../../sim/mutants.ts';

const NO_KEY_GUARD: Patch = {
  file: 'src/storage/keyspace/admitted-keys.ts',
  find: 'if (!this.restricted) return;',
  replace: 'return;',
};

export const FUZZ_MUTANTS: readonly Mutant[] = [
  {
    name: 'destination-not-captured',
    patches: [
      {
        file: 'src/storage/keyspace/capture/captures.ts',
        find: 'visit(bytes, effect.valueStart, effect.valueEnd, op);',
        replace: '',
      },
    ],
  },
  {
    name: 'prefixes-not-checked',
    patches: [
      {
        file: 'src/node/session/admission/captured-keys.ts',
        find: '!client.user.unrestricted &&',
        replace: 'false &&',
      },
    ],
  },
  {
    name: 'unit-slot-trusted',
    patches: [
      {
        file: 'src/storage/keyspace/store.ts',
        find: 'const slot = this.prefetcher.slotOf(bytes, start, end);',
        replace:
          'const slot = this.admitted.restricted && this.admitted.slot >= 0 ? this.admitted.slot : this.prefetcher.slotOf(bytes, start, end);',
      },
      {
        // This affects only EXEC, so that the fuzzer has to find the combination with a script.
        file: 'src/node/session/admission/client.ts',
        find: 'start(session, host, entry, args);',
        replace:
          '{ host.keyspace.admitted.slot = entry.isExec ? slot : -1; start(session, host, entry, args); host.keyspace.admitted.slot = -1; }',
      },
    ],
  },
  {
    name: 'first-store-checked',
    patches: [
      NO_KEY_GUARD,
      {
        file: 'src/engine/commands/geo/search-arguments.ts',
        find: 'startFrom: optionsAt, locate }',
        replace: 'startFrom: optionsAt }',
      },
    ],
  },
  {
    name: 'compile-in-paused-interpreter',
    patches: [
      {
        file: 'src/node/session/scripting/script-cache.ts',
        find: 'if (this.#engine?.paused === true) this.#drop();',
        replace: '',
      },
    ],
  },
];
