/**
 * Imitates the admin API of one member, with mutual TLS on a loopback address. A stand-in has no data and no Raft:
 * the members of a shard share one object that names their primary.
 */
import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import { text } from 'node:stream/consumers';
import { ADMIN_PORT } from '#api/names.ts';
import type { PemIdentity } from '#control/resources/secrets.ts';
import type { Member } from '#control/topology/members.ts';
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import type { BootstrapRecord, MemberStatus, PeerHint, Settings } from '#protocol/admin/wire.ts';

/** The same as in a real member. */
const KEEP_ALIVE_MS = 60_000;

export interface StandInShard {
  readonly members: StandIn[];
  record: BootstrapRecord | null;
  primary: string;
  term: number;
  settingsRevision: number;
}

/** The totals of all stand-ins. */
export class Traffic {
  requests = 0;
  handshakes = 0;
  peerLists = 0;
  peerListBytes = 0;
}

export class StandIn {
  readonly member: Member;
  readonly shard: StandInShard;
  memberId: string;
  /** `crashed` resets connections, and `hung` never responds. */
  state: 'running' | 'crashed' | 'hung' = 'running';
  readonly #traffic: Traffic;
  readonly #server: Server;
  #clientHost = '';
  #certificates = { clientNotAfter: '', peerNotAfter: '' };

  constructor(member: Member, shard: StandInShard, traffic: Traffic) {
    this.member = member;
    this.shard = shard;
    this.memberId = createHash('md5').update(member.name).digest('hex');
    this.#traffic = traffic;
    this.#server = createServer(
      { requestCert: true, keepAliveTimeout: KEEP_ALIVE_MS },
      (request, response) => void this.#respond(request, response).catch(() => response.destroy()),
    );
    this.#server.on('secureConnection', () => traffic.handshakes++);
    shard.members.push(this);
  }

  /** @param serving the certificate for clients, or '' */
  load({ certificate: cert, key, ca }: PemIdentity, serving: string): void {
    this.#server.setSecureContext({ cert, key, ca });
    const [peerNotAfter, clientNotAfter] = [cert, serving].map((pem) =>
      pem === '' ? '' : new X509Certificate(pem).validToDate.toISOString(),
    );
    this.#certificates = { clientNotAfter, peerNotAfter };
  }

  async listen(address: string): Promise<void> {
    await once(this.#server.listen(ADMIN_PORT, address), 'listening');
  }

  /** Stops responding. If this member was the primary, a replica takes over at once and is returned. */
  fail(state: 'crashed' | 'hung'): StandIn | undefined {
    this.state = state;
    if (this.shard.primary !== this.member.name) return undefined;
    const next = this.shard.members.find((one) => one !== this && one.member.kind === 'data');
    this.shard.primary = next?.member.name ?? '';
    this.shard.term++;
    return next;
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#traffic.requests++;
    const body = await text(request);
    if (this.state === 'crashed') response.destroy();
    if (this.state === 'running') response.end(JSON.stringify(this.#reply(request.url, body)));
  }

  #reply(path: string | undefined, body: string): object {
    switch (path) {
      case '/v1/status':
        return this.#status();
      case '/v1/bootstrap':
        this.shard.record = JSON.parse(body) as BootstrapRecord;
        return {};
      case '/v1/settings':
        this.shard.settingsRevision = (JSON.parse(body) as Settings).revision;
        return { revision: this.shard.settingsRevision, index: 1 };
      case '/v1/peers': {
        this.#traffic.peerLists++;
        this.#traffic.peerListBytes += body.length;
        const { members } = JSON.parse(body) as { members: PeerHint[] };
        const own = members.find(({ name }) => name === this.member.name);
        this.#clientHost = own?.clientHost ?? own?.host ?? '';
        return {};
      }
      default:
        throw new Error(`a stand-in does not serve ${path}`);
    }
  }

  #status(): MemberStatus {
    const { name, kind, shard } = this.member;
    const { record, primary, term, settingsRevision } = this.shard;
    const formed = record !== null;
    const voters = formed ? this.shard.members : [];
    const isPrimary = formed && primary === name;
    const followers = (isPrimary ? voters : []).filter((one) => one !== this);
    return {
      ...UNFORMED,
      member: name,
      memberId: this.memberId,
      clusterId: record?.clusterId ?? '',
      shard,
      kind,
      formed,
      record,
      disk: { everFormed: formed, healthy: true, freeBytes: 1e9, totalBytes: 2e9 },
      role: !formed ? 'unformed' : isPrimary ? 'primary' : kind === 'log' ? 'log' : 'replica',
      ready: formed,
      term,
      leader: voters.find((one) => one.member.name === primary)?.memberId ?? '',
      lease: isPrimary,
      commitIndex: 1,
      appliedIndex: 1,
      lastIndex: 1,
      configIndex: 0,
      voters: voters.map(({ memberId }) => memberId),
      learners: [],
      followers: followers.map(({ memberId, member, state }) => {
        return { memberId, name: member.name, caughtUp: state === 'running', lostLog: false };
      }),
      slots: record?.slots.map((range) => range.join('-')) ?? [],
      moves: isPrimary ? { slotsToGo: 0, moving: null, importing: 0, lastFailure: null } : null,
      settingsRevision,
      quorum: formed,
      keys: 0,
      memoryBytes: 0,
      maxmemoryBytes: 2 ** 27,
      clientHost: kind === 'data' ? this.#clientHost : '',
      certificates: this.#certificates,
    };
  }
}
