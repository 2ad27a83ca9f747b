/** Clients of several simulated shards: they follow redirects as client libraries do. */
import { invariant } from '#base/invariant.ts';
import { type Reply, ReplyError, movedTo, type SimConnection } from '../clients/client.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';

const AGAIN_MS = 20;
const PATIENCE_MS = 3000;

/** One connection at a time to one member at a time. */
export class ClusterClient {
  readonly #cluster: SimCluster;
  #connection: SimConnection | null = null;
  /** The most redirects that a command was sent on by, one after the other. */
  redirects = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** What the owner of the key answers; for tests in which nothing fails. */
  ask(...words: string[]): Reply {
    const answers: (Reply | undefined)[] = [];
    this.send(words, (reply) => answers.push(reply));
    const done = this.#cluster.world.runWhile(() => answers.length > 0, 10_000);
    const [answer] = answers;
    invariant(done && answer !== undefined, `${words.join(' ')} is answered`);
    return answer;
  }

  /** `done` is given the reply, or undefined when the connection ended and nobody knows what became of the command. */
  send(words: readonly string[], done: (reply: Reply | undefined) => void): void {
    this.sendAll([words], (replies) => done(replies?.[0]));
  }

  /** The same with several in one write, such as a transaction: all are sent again when one was refused. */
  sendAll(
    commands: readonly (readonly string[])[],
    done: (replies: readonly Reply[] | undefined) => void,
    redirects = 0,
  ): void {
    const { world } = this.#cluster;
    this.#connection ??= this.#connect('');
    if (this.#connection === null) {
      world.after(AGAIN_MS, () => this.sendAll(commands, done));
      return;
    }
    this.sendHere(commands, (replies) => {
      const errors = replies?.filter((reply) => reply instanceof ReplyError) ?? [];
      if (errors.length === 0) {
        done(replies);
        return;
      }
      // it was not run
      const elsewhere = errors.map(({ line }) => movedTo(line)).find((id) => id !== '') ?? '';
      if (elsewhere !== '') {
        this.redirects = Math.max(this.redirects, redirects + 1);
        this.#leave();
        this.#connection = this.#connect(elsewhere);
      }
      // whom it leads to may be down: client libraries rest, and ask another
      const isRedirect = this.#connection !== null && elsewhere !== '';
      const again = (): void => this.sendAll(commands, done, isRedirect ? redirects + 1 : 0);
      world.after(isRedirect ? 0 : AGAIN_MS, again);
    });
  }

  /** On the connection that there is, whatever comes back; undefined when there is none, or not for long enough. */
  sendHere(
    commands: readonly (readonly string[])[],
    done: (replies: readonly Reply[] | undefined) => void,
  ): void {
    const connection = this.#connection;
    if (connection === null) {
      done(undefined);
      return;
    }
    const replies: Reply[] = [];
    let over = false;
    const end = (all: readonly Reply[] | undefined): void => {
      if (over) return;
      over = true;
      // not while the member is in the middle of its replies
      this.#cluster.world.after(0, () => done(all));
    };
    connection.onClosed = () => {
      this.#connection = null;
      end(undefined);
    };
    connection.onReply = (reply) => {
      if (over) return;
      replies.push(reply);
      if (replies.length === commands.length) end(replies);
    };
    this.#cluster.world.after(PATIENCE_MS, () => {
      if (over) return;
      this.#leave();
      end(undefined);
    });
    connection.commands(commands);
  }

  /** To tell whether it is still the same. */
  get connection(): SimConnection | null {
    return this.#connection;
  }

  #leave(): void {
    const connection = this.#connection;
    this.#connection = null;
    if (connection === null) return;
    connection.onClosed = () => {};
    connection.leave();
  }

  /** @param id of the member, or '' for any primary. */
  #connect(id: string): SimConnection | null {
    const places: { readonly shard: SimShard; readonly place: SimMember }[] = [];
    for (const shard of this.#cluster.shards) {
      for (const place of shard.members) {
        const isMeant = id === '' ? place.member?.state === 'primary' : place.id === id;
        if (isMeant && place.member !== null) places.push({ shard, place });
      }
    }
    if (places.length === 0) return null;
    const { shard, place } = places[this.#cluster.world.random.below(places.length)];
    return shard.connect(place);
  }
}
