/** A simulated cluster client that follows redirects between shards, as client libraries do. */
import { invariant } from '#base/invariant.ts';
import { type Reply, ReplyError, movedTo, type SimConnection } from '../clients/client.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';

const AGAIN_MS = 20;
const REPLY_TIMEOUT_MS = 3000;

/** Keeps at most one connection, to one member. */
export class ClusterClient {
  readonly #cluster: SimCluster;
  #connection: SimConnection | null = null;
  /** The highest number of consecutive redirects for one command. */
  redirects = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Returns the reply of the shard that owns the key. For tests without faults. */
  ask(...words: string[]): Reply {
    const answers: (Reply | undefined)[] = [];
    this.send(words, (reply) => answers.push(reply));
    const done = this.#cluster.world.runUntilDone(() => answers.length > 0, 10_000);
    const [answer] = answers;
    invariant(done && answer !== undefined, `${words.join(' ')} is answered`);
    return answer;
  }

  /** Sends a command. `done` receives the reply, or undefined if the connection closed and the outcome is unknown. */
  send(words: readonly string[], done: (reply: Reply | undefined) => void): void {
    this.sendAll([words], (replies) => done(replies?.[0]));
  }

  /** Sends several commands in one write, such as a transaction. If one is refused, all are sent again. */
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
      // The commands did not run.
      const elsewhere = errors.map(({ line }) => movedTo(line)).find((id) => id !== '') ?? '';
      if (elsewhere !== '') {
        this.redirects = Math.max(this.redirects, redirects + 1);
        this.#leave();
        this.#connection = this.#connect(elsewhere);
      }
      // The redirect target may be down. Client libraries then back off and try another member.
      const isRedirect = this.#connection !== null && elsewhere !== '';
      const again = (): void => this.sendAll(commands, done, isRedirect ? redirects + 1 : 0);
      world.after(isRedirect ? 0 : AGAIN_MS, again);
    });
  }

  /**
   * Sends commands on the current connection without retrying. `done` receives undefined if there is no connection, or
   * if it closes or times out.
   */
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
      // Defer this until the member has finished sending its replies.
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
    this.#cluster.world.after(REPLY_TIMEOUT_MS, () => {
      if (over) return;
      this.#leave();
      end(undefined);
    });
    connection.commands(commands);
  }

  /** The current connection, so that a caller can detect a reconnect. */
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

  /** @param id the memberId, or '' for any primary. */
  #connect(id: string): SimConnection | null {
    const nodes: { readonly shard: SimShard; readonly node: SimMember }[] = [];
    for (const shard of this.#cluster.shards) {
      for (const node of shard.members) {
        const isMeant = id === '' ? node.member?.state === 'primary' : node.id === id;
        if (isMeant && node.member !== null) nodes.push({ shard, node });
      }
    }
    if (nodes.length === 0) return null;
    const { shard, node } = nodes[this.#cluster.world.random.below(nodes.length)];
    return shard.connect(node);
  }
}
