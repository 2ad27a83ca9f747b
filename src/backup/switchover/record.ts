/**
 * Decides a switchover with one create-only object in the store that both clusters share. The first cluster to create
 * the record may become writable. The objects contain no data and are never encrypted, because the clusters may have
 * different keys.
 */
import { Readable } from 'node:stream';
import type { Access } from '#backup/catalog/task.ts';
import { openStore } from '#backup/store/open.ts';
import { ifMissing, type Store, StoreError } from '#backup/store/store.ts';

/** `promoted`: the standby takes over. `canceled`: the demoted source becomes writable again. */
export type Outcome = 'promoted' | 'canceled';

export function openRecordStore(access: Access): Promise<Store> {
  return openStore({ store: access.store, encryptionKeyFile: '' });
}

/** Returns the token of the switchover that began with this epoch of the demoted cluster. */
export function tokenOf(clusterId: string, epoch: number): string {
  return `${clusterId}/${epoch}`;
}

export class SwitchoverRecord {
  readonly #store: Store;
  /** No cluster name starts with an underscore. */
  readonly #prefix: string;

  constructor(store: Store, token: string) {
    this.#store = store;
    this.#prefix = `_switchovers/${token}.`;
  }

  /** The location of the record, for messages. */
  get path(): string {
    return `${this.#store.location}/${this.#prefix}decision`;
  }

  /** Returns null while the switchover is undecided. */
  async read(): Promise<Outcome | null> {
    const text = await this.#read('decision');
    if (text === null || text === 'promoted' || text === 'canceled') return text;
    throw new StoreError('Damaged', `${this.path} is not a switchover record`);
  }

  /** Returns the decision, which is `wanted` unless the other cluster has decided first. */
  async decide(wanted: Outcome): Promise<Outcome> {
    for (;;) {
      const outcome = await this.read();
      if (outcome !== null) return outcome;
      if (await this.#create('decision', wanted)) return wanted;
    }
  }

  /**
   * A writable cluster calls this repeatedly with the outcome that made it writable. It returns a message if both
   * clusters are writable, and '' otherwise. The loser creates `overridden`, and the winner answers with `split`, so a
   * winner that no longer exists causes no report.
   */
  async findSplit(own: Outcome): Promise<string> {
    const hasWon = (await this.decide(own)) === own;
    if (hasWon && (await this.#read('overridden')) === null) return '';
    const marker = hasWon ? 'split' : 'overridden';
    if ((await this.#read(marker)) === null) await this.#create(marker, own);
    if ((await this.#read('split')) === null) return '';
    const cause = `${hasWon ? 'the other' : 'this'} cluster was promoted against the decision`;
    return `both clusters of a switchover accept writes, because ${cause}: keep one, delete the other, and then delete ${this.#store.location}/${this.#prefix}*`;
  }

  #read(suffix: string): Promise<string | null> {
    const read = async (): Promise<string> => {
      let text = '';
      for await (const chunk of this.#store.read(this.#prefix + suffix))
        text += Buffer.from(chunk).toString();
      return text;
    };
    return read().catch(ifMissing(null));
  }

  /** Returns false if the object exists. */
  async #create(suffix: string, text: string): Promise<boolean> {
    const content = Buffer.from(text);
    try {
      await this.#store.create(this.#prefix + suffix, content.length, Readable.from([content]));
      return true;
    } catch (error) {
      if (error instanceof StoreError && error.code === 'Exists') return false;
      throw error;
    }
  }
}
