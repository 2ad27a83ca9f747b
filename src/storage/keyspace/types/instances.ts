/** Creates and holds, for one keyspace, each value type's command API and its handler for applying effects. */
import { invariant } from '#base/invariant.ts';
import type { ValueType } from '#storage/keyspace/record.ts';
import type { ValueDeclaration } from './declaration.ts';
import { DECLARATIONS } from './declarations.ts';
import type { EffectHandler, EffectKind } from './effect-handler.ts';
import type { TypeStore } from './type-store.ts';

/** The type that an operation belongs to. */
export interface EffectOwner {
  readonly type: ValueType;
  readonly kind: EffectKind;
  readonly handler: EffectHandler;
}

const OP_COUNT = 256;

export class TypeInstances {
  /** Indexed by operation number. Null for operations that belong to no type, such as `delete`. */
  readonly owners = Array.from({ length: OP_COUNT }, (): EffectOwner | null => null);
  readonly #apis = new Map<ValueDeclaration, unknown>();

  constructor(store: TypeStore) {
    for (const [number, declaration] of Object.entries<ValueDeclaration>(DECLARATIONS)) {
      const type = Number(number) as ValueType;
      const api = declaration.createApi(store);
      const handler = declaration.createEffectHandler(store, api);
      this.#apis.set(declaration, api);
      for (const [op, kind] of Object.entries(declaration.effects)) {
        invariant(
          this.owners[Number(op)] === null,
          'an operation is one byte and belongs to one type',
        );
        if (kind !== undefined) this.owners[Number(op)] = { type, kind, handler };
      }
    }
  }

  apiOf<Api>(declaration: ValueDeclaration<Api>): Api {
    const api = this.#apis.get(declaration);
    invariant(api !== undefined, 'a type is registered in declarations.ts');
    return api as Api;
  }
}
