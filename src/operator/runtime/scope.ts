/**
 * Groups the reflectors of one watched namespace, or of all namespaces. Objects in a scope may be reconciled only while
 * its required caches are current, because a controller would take an object that is missing from a cache as deleted.
 * Scopes are independent: one that the operator may not read delays no other.
 */
import { Reflector } from '#kube/reflector.ts';
import type { ReflectorOptions } from '#kube/reflector.ts';

export type ScopeState = 'loading' | 'served' | 'forbidden';

export class Scope {
  /** '' for all namespaces. */
  readonly namespace: string;
  readonly reflectors: Reflector[] = [];
  /** The reflectors that determine the state. */
  readonly #required: Reflector[] = [];
  readonly #onChange: (scope: Scope) => void;
  readonly #loaded = Promise.withResolvers<void>();
  #state: ScopeState = 'loading';

  /** @param onChange is called after each change of `state` */
  constructor(namespace: string, onChange: (scope: Scope) => void) {
    this.namespace = namespace;
    this.#onChange = onChange;
  }

  get state(): ScopeState {
    return this.#state;
  }

  /** The API server's message while the scope is forbidden; otherwise ''. */
  get denial(): string {
    return this.#required.find(({ denial }) => denial !== '')?.denial ?? '';
  }

  /**
   * Resolves when the operator need not wait for this scope any longer: its caches are filled, or it is a single
   * namespace and forbidden. Kubernetes also forbids a namespace that does not exist, because it has no RoleBinding.
   */
  whenLoaded(): Promise<void> {
    return this.#loaded.promise;
  }

  /** Adds a reflector for this scope's namespace. Add all of them before any is started. */
  add(options: Omit<ReflectorOptions, 'namespace' | 'onState'>): Reflector {
    const reflector = this.addOptional(options);
    this.#required.push(reflector);
    return reflector;
  }

  /** Like `add`, for a kind whose CRD or permissions may be absent. The scope is served without its cache. */
  addOptional(options: Omit<ReflectorOptions, 'namespace' | 'onState'>): Reflector {
    const { namespace } = this;
    const reflector = new Reflector({ ...options, namespace, onState: () => this.#update() });
    this.reflectors.push(reflector);
    return reflector;
  }

  #update(): void {
    const isSynced = this.#required.every(({ synced }) => synced);
    const state = this.denial !== '' ? 'forbidden' : isSynced ? 'served' : 'loading';
    if (state === this.#state) return;
    this.#state = state;
    if (state === 'served' || this.namespace !== '') this.#loaded.resolve();
    this.#onChange(this);
  }
}
