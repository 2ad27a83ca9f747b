/**
 * Decides a switchover with create-only objects. Each cluster creates them only in its own backup location, and then
 * reads the other's. At most one cluster can therefore miss the other's record. If the clusters share a location, both
 * records are one object. The objects contain no data and are never encrypted, because the clusters may have
 * different keys.
 */
import { Readable } from 'node:stream';
import type { StoreLocation } from '#protocol/backup/task.ts';
import { openStore } from '#backup/store/open.ts';
import { ifMissing, type Store, StoreError } from '#backup/store/store.ts';

/** `promoted`: the standby takes over. `canceled`: the demoted source becomes writable again. */
export type Outcome = 'promoted' | 'canceled';

/** The backup locations of this cluster and of the other one. They may be the same. */
export interface RecordStores {
  readonly own: Store;
  /** Read access is enough. */
  readonly peer: Store;
}

/** Opens both locations for the duration of `use`. */
export async function withRecordStores<T>(
  own: StoreLocation,
  peer: StoreLocation,
  use: (stores: RecordStores) => Promise<T>,
): Promise<T> {
  const opened: Store[] = [];
  try {
    for (const store of [own, peer]) opened.push(await openStore({ store, encryptionKeyFile: '' }));
    return await use({ own: opened[0], peer: opened[1] });
  } finally {
    for (const store of opened) store.close();
  }
}

export class SwitchoverRecord {
  readonly #own: Store;
  readonly #peer: Store;
  /** No cluster name starts with an underscore. */
  readonly #prefix: string;

  constructor({ own, peer }: RecordStores, token: string) {
    this.#own = own;
    this.#peer = peer;
    this.#prefix = `_switchovers/${token}.`;
  }

  /** The location of the other cluster's record, for messages. */
  get peerPath(): string {
    return `${this.#peer.location}/${this.#prefix}decision`;
  }

  /** Returns the record in the other cluster's location; null if there is none. */
  readPeer(): Promise<Outcome | null> {
    return this.#readDecision(this.#peer);
  }

  /**
   * Returns true if this cluster may become writable. Two clusters with separate locations that claim at the same time
   * can both get false.
   */
  async claim(wanted: Outcome): Promise<boolean> {
    // A claim that is already lost leaves no record. If this read fails, the record must still block the other cluster.
    const known = await this.readPeer().catch(() => null);
    return (known ?? wanted) === wanted && (await this.#record(wanted));
  }

  /**
   * A writable cluster calls this repeatedly with the outcome that made it writable. It returns a message if both
   * clusters are writable, and '' otherwise. Each cluster that sees the opposite record creates a marker, and a split
   * needs both markers. A cluster that no longer exists therefore causes no report.
   */
  async findSplit(own: Outcome): Promise<string> {
    const other = own === 'promoted' ? 'canceled' : 'promoted';
    const isUncontested = await this.#record(own);
    const isOtherWritable = (await this.#read(this.#peer, `${other}.writable`)) !== null;
    if (isUncontested && !isOtherWritable) return '';
    const marker = `${own}.writable`;
    if ((await this.#read(this.#own, marker)) === null) await this.#create(marker, own);
    if (!isOtherWritable) return '';
    const locations = new Set([this.#peer.location, this.#own.location]);
    const objects = [...locations].map((location) => `${location}/${this.#prefix}*`).join(' and ');
    return `both clusters of a switchover accept writes: keep one, delete the other, and then delete ${objects}`;
  }

  /** Creates this cluster's record unless one exists. Returns true if neither location has the opposite outcome. */
  async #record(wanted: Outcome): Promise<boolean> {
    let recorded = await this.#readDecision(this.#own);
    while (recorded === null)
      recorded = (await this.#create('decision', wanted))
        ? wanted
        : await this.#readDecision(this.#own);
    return recorded === wanted && ((await this.readPeer()) ?? wanted) === wanted;
  }

  async #readDecision(store: Store): Promise<Outcome | null> {
    const text = await this.#read(store, 'decision');
    if (text === null || text === 'promoted' || text === 'canceled') return text;
    const path = `${store.location}/${this.#prefix}decision`;
    throw new StoreError('Damaged', `${path} is not a switchover record`);
  }

  #read(store: Store, suffix: string): Promise<string | null> {
    const read = async (): Promise<string> => {
      let text = '';
      for await (const chunk of store.read(this.#prefix + suffix))
        text += Buffer.from(chunk).toString();
      return text;
    };
    return read().catch(ifMissing(null));
  }

  /** Returns false if the object exists. */
  async #create(suffix: string, text: string): Promise<boolean> {
    const content = Buffer.from(text);
    try {
      await this.#own.create(this.#prefix + suffix, content.length, Readable.from([content]));
      return true;
    } catch (error) {
      if (error instanceof StoreError && error.code === 'Exists') return false;
      throw error;
    }
  }
}
