/**
 * The client of one member's admin API. Mutual TLS: the server must prove by its SAN URI that it is a
 * member of this very cluster, its host name and address prove nothing. Every request has a deadline
 * from before the connection is made to after the last byte of the answer. Never retries: its
 * callers are level-driven and look again.
 */
import { Agent, type RequestOptions, request } from 'node:https';
import type { PeerCertificate } from 'node:tls';
import { NodeClientError } from './errors.ts';
import type {
  BootstrapRecord,
  HandOverRequest,
  HandOverResult,
  KeyspaceDigest,
  MembershipRequest,
  MemberStatus,
  MovesRequest,
  PeerHint,
  RecoverRequest,
  Seed,
  SeedCheck,
  SetAsideRequest,
  Settings,
  SettingsResult,
  SlotSizes,
  SnapshotFile,
} from './wire.ts';

/** More than any answer of a healthy member; of a snapshot or a seed this is what one request carries. */
export const MAX_PIECE_BYTES = 4 << 20;

type Body =
  | { readonly type: 'application/json'; readonly json: unknown }
  | { readonly type: 'application/octet-stream'; readonly bytes: Uint8Array };

interface Exchanged {
  readonly status: number;
  readonly bytes: Uint8Array;
}

export interface NodeClientOptions {
  readonly host: string;
  readonly port: number;
  /**
   * PEM. `cert` carries the SAN URI `holdfast://<clusterId>/operator`, or `…/courier` for what concerns backups;
   * `ca` may be a bundle.
   */
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string };
  readonly clusterId: string;
  /** For requests that the member answers from memory; default 3000. */
  readonly deadlineMs?: number;
  /** For requests that wait for a commit or a hand-over; default 20000. */
  readonly slowDeadlineMs?: number;
}

export class NodeClient {
  readonly host: string;
  readonly port: number;
  readonly #agent: Agent;
  readonly #memberUri: string;
  readonly #deadlineMs: number;
  readonly #slowDeadlineMs: number;

  constructor(options: NodeClientOptions) {
    this.host = options.host;
    this.port = options.port;
    this.#memberUri = `holdfast://${options.clusterId}/member`;
    this.#deadlineMs = options.deadlineMs ?? 3_000;
    this.#slowDeadlineMs = options.slowDeadlineMs ?? 20_000;
    this.#agent = new Agent({
      keepAlive: true,
      maxSockets: 2,
      // Node does not check the identity again when it resumes a session
      maxCachedSessions: 0,
      cert: options.tls.cert,
      key: options.tls.key,
      ca: options.tls.ca,
      minVersion: 'TLSv1.3',
      checkServerIdentity: (_host, certificate) => this.#checkIdentity(certificate),
    });
  }

  /** Everything the member says about itself. Answered also before the member is formed. */
  async status(): Promise<MemberStatus> {
    const reply = await this.#call('GET', '/v1/status');
    if (typeof reply['memberId'] !== 'string' || typeof reply['formed'] !== 'boolean') {
      throw new NodeClientError('MalformedReply', 'a status without memberId or formed');
    }
    return reply as unknown as MemberStatus;
  }

  /** Gives the member its shard; repeating the same record is harmless, another one is refused (409). */
  async bootstrap(record: BootstrapRecord): Promise<void> {
    await this.#call('POST', '/v1/bootstrap', record, this.#slowDeadlineMs);
  }

  /** Lets an empty disk join the record's shard, which does not know it yet; may be repeated. */
  async join(record: BootstrapRecord): Promise<void> {
    await this.#call('POST', '/v1/join', record, this.#slowDeadlineMs);
  }

  /** Resolves with the entry's index when the change is committed; `OutcomeUnknown`: look again. */
  async changeMembership(request: MembershipRequest): Promise<{ readonly index: number }> {
    const reply = await this.#call('POST', '/v1/membership', request, this.#slowDeadlineMs);
    return { index: numberIn(reply, 'index') };
  }

  /** The member ends itself; its next start finds an empty disk with another memberId. */
  async setAside(request: SetAsideRequest): Promise<void> {
    await this.#call('POST', '/v1/set-aside', request);
  }

  /**
   * Has a shard that lost its majority for good go on with this member alone; resolves when it leads. What only the
   * others had is gone, and they are refused from then on.
   */
  async recover(request: RecoverRequest): Promise<void> {
    await this.#call('POST', '/v1/recover', request, this.#slowDeadlineMs);
  }

  /** Tells the member where the others are. */
  async putPeers(members: readonly PeerHint[]): Promise<void> {
    await this.#call('PUT', '/v1/peers', { members });
  }

  /** Resolves when the settings are committed. `NotPrimary` names the primary in `details.primary`. */
  async putSettings(settings: Settings): Promise<SettingsResult> {
    const reply = await this.#call('PUT', '/v1/settings', settings, this.#slowDeadlineMs);
    return { revision: numberIn(reply, 'revision'), index: numberIn(reply, 'index') };
  }

  /** Resolves when another member leads. */
  async handOver(plan: HandOverRequest): Promise<HandOverResult> {
    const reply = await this.#call('POST', '/v1/hand-over', plan, this.#slowDeadlineMs);
    return { refusedWriteMs: numberIn(reply, 'refusedWriteMs') };
  }

  /**
   * Has a shard give slots to others, one slice after the other. Only the primary does it, as with {@link putSettings},
   * and it forgets it when it ends: to be told at every look. `OlderMembers`: not all members of the shard know how.
   */
  async putMoves(goal: MovesRequest): Promise<void> {
    await this.#call('PUT', '/v1/moves', goal);
  }

  /** Of a primary; null while it looks at its keys, which may take minutes: to be asked again. */
  async slotSizes(): Promise<SlotSizes | null> {
    const reply = await this.#call('GET', '/v1/slot-sizes');
    const { bytes, measuredPercentage } = reply;
    if (measuredPercentage !== undefined) return null;
    if (!Array.isArray(bytes) || !bytes.every((size) => typeof size === 'number')) {
      throw new NodeClientError('MalformedReply', 'slot sizes without bytes');
    }
    return { bytes, memoryBytes: numberIn(reply, 'memoryBytes') };
  }

  /** The shard, which owns nothing, takes no slots any more. `HasSlots`: it owns some, or is about to. */
  async retire(): Promise<void> {
    await this.#call('POST', '/v1/retire', {}, this.#slowDeadlineMs);
  }

  /** The digest of the member's keyspace; walks all keys, so for tests and drills only. */
  async digest(): Promise<KeyspaceDigest> {
    const reply = await this.#call('GET', '/v1/digest', undefined, this.#slowDeadlineMs);
    const { digest } = reply;
    if (typeof digest !== 'string') {
      throw new NodeClientError('MalformedReply', 'a digest without digest');
    }
    return { index: numberIn(reply, 'index'), digest };
  }

  /**
   * Has the shard make a snapshot file. One that covers the index has all that was acknowledged before this was asked;
   * it is there when {@link snapshots} of a member lists it. Only the primary does it, as with {@link putSettings}.
   */
  async checkpoint(): Promise<{ readonly index: number }> {
    const reply = await this.#call('POST', '/v1/checkpoint', {});
    return { index: numberIn(reply, 'index') };
  }

  /** The member's snapshot files, ascending by index. */
  async snapshots(): Promise<readonly SnapshotFile[]> {
    const { files } = await this.#call('GET', '/v1/snapshots');
    if (!Array.isArray(files)) {
      throw new NodeClientError('MalformedReply', 'snapshots without files');
    }
    return (files as Record<string, unknown>[]).map((file) => ({
      index: numberIn(file, 'index'),
      term: numberIn(file, 'term'),
      sizeBytes: numberIn(file, 'sizeBytes'),
    }));
  }

  /**
   * Bytes of a snapshot file from `offset` on: as many as are asked for, at most {@link MAX_PIECE_BYTES}, fewer only at
   * its end. `SnapshotGone`: the member has it no more.
   */
  async snapshotPiece(index: number, offset: number, maxBytes: number): Promise<Uint8Array> {
    const path = `/v1/snapshots/${index}?offset=${offset}&bytes=${maxBytes}`;
    const answer = await this.#exchange('GET', path, null, this.#slowDeadlineMs);
    if (answer.status !== 200) parseAnswer(answer, `GET ${path}`);
    return answer.bytes;
  }

  /**
   * Gives an unformed member what its shard is to begin with, piece by piece, each of at most {@link MAX_PIECE_BYTES}.
   * Offset 0 begins anew; `WrongOffset` says in `details.offset` how much it has.
   */
  async putSeed(offset: number, bytes: Uint8Array): Promise<void> {
    const body: Body = { type: 'application/octet-stream', bytes };
    const path = `/v1/seed?offset=${offset}`;
    parseAnswer(await this.#exchange('PUT', path, body, this.#slowDeadlineMs), `PUT ${path}`);
  }

  /**
   * Has the member check and keep the seed that it was given, which takes long: to be asked again until the answer
   * says what is in it.
   */
  async finishSeed(sizeBytes: number): Promise<Seed | SeedCheck> {
    const reply = await this.#call('POST', '/v1/seed', { sizeBytes }, this.#slowDeadlineMs);
    const { digest } = reply;
    if (digest === undefined) return { checkedBytes: numberIn(reply, 'checkedBytes') };
    if (typeof digest !== 'string') {
      throw new NodeClientError('MalformedReply', 'digest is not a text');
    }
    return { digest, records: numberIn(reply, 'records') };
  }

  /** Closes kept connections. */
  close(): void {
    this.#agent.destroy();
  }

  #checkIdentity(certificate: PeerCertificate): Error | undefined {
    const names = certificate.subjectaltname ?? '';
    // Node quotes values that hold a separator; the member's certificate never does
    const uris = names.includes('"') ? [] : names.split(', ');
    if (uris.includes(`URI:${this.#memberUri}`)) return undefined;
    return new NodeClientError(
      'NotTheMember',
      `${this.host}:${this.port} shows a certificate for ${names || 'nothing'}, not ${this.#memberUri}`,
    );
  }

  async #call(
    method: string,
    path: string,
    json?: unknown,
    deadlineMs = this.#deadlineMs,
  ): Promise<Record<string, unknown>> {
    const body: Body | null = json === undefined ? null : { type: 'application/json', json };
    return parseAnswer(await this.#exchange(method, path, body, deadlineMs), `${method} ${path}`);
  }

  async #exchange(
    method: string,
    path: string,
    body: Body | null,
    deadlineMs: number,
  ): Promise<Exchanged> {
    const deadline = AbortSignal.timeout(deadlineMs);
    const payload = body === null ? null : payloadOf(body);
    const options: RequestOptions = {
      host: this.host,
      port: this.port,
      path,
      method,
      agent: this.#agent,
      signal: deadline,
      headers:
        body === null || payload === null
          ? {}
          : { 'content-type': body.type, 'content-length': payload.length },
    };
    try {
      return await exchange(options, payload);
    } catch (error) {
      throw this.#linkError(error, `${method} ${path}`, deadline.aborted ? deadlineMs : null);
    }
  }

  #linkError(error: unknown, what: string, missedDeadlineMs: number | null): NodeClientError {
    if (error instanceof NodeClientError) return error;
    const where = `${what} at ${this.host}:${this.port}`;
    if (missedDeadlineMs !== null) {
      const text = `${where}: no answer within ${missedDeadlineMs} ms`;
      return new NodeClientError('DeadlineExceeded', text, { cause: error });
    }
    const why = error instanceof Error ? error.message || error.name : String(error);
    const untrusted = isUntrusted(error);
    return new NodeClientError(untrusted ? 'NotTheMember' : 'Unreachable', `${where}: ${why}`, {
      cause: error,
    });
  }
}

function payloadOf(body: Body): Uint8Array {
  if (body.type === 'application/octet-stream') return body.bytes;
  return new TextEncoder().encode(JSON.stringify(body.json));
}

/** One request and its whole answer. */
function exchange(options: RequestOptions, payload: Uint8Array | null): Promise<Exchanged> {
  return new Promise((resolve, reject) => {
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        length += chunk.length;
        if (length > MAX_PIECE_BYTES) {
          sent.destroy(new NodeClientError('MalformedReply', 'the answer is too long'));
        }
      });
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, bytes: Buffer.concat(chunks, length) }),
      );
      response.on('error', reject);
    });
    sent.on('error', reject);
    sent.end(payload ?? undefined);
  });
}

function parseAnswer({ status, bytes }: Exchanged, what: string): Record<string, unknown> {
  const text = new TextDecoder().decode(bytes);
  let reply: unknown;
  try {
    reply = text === '' ? {} : JSON.parse(text);
  } catch (cause) {
    throw new NodeClientError('MalformedReply', `${what}: not JSON`, { status, cause });
  }
  if (typeof reply !== 'object' || reply === null || Array.isArray(reply)) {
    throw new NodeClientError('MalformedReply', `${what}: not an object`, { status });
  }
  const object = reply as Record<string, unknown>;
  if (status >= 200 && status < 300) return object;
  const code = typeof object['error'] === 'string' ? object['error'] : `Http${status}`;
  const message = typeof object['message'] === 'string' ? object['message'] : '';
  throw new NodeClientError(code, `${what}: ${code} ${message}`.trimEnd(), {
    status,
    details: object,
  });
}

function numberIn(reply: Record<string, unknown>, field: string): number {
  const value = reply[field];
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  throw new NodeClientError('MalformedReply', `${field} is not a number`);
}

/** OpenSSL's verdicts on a certificate chain, as Node names them (doc/api/tls, "X509 certificate error codes"). */
function isUntrusted(error: unknown): boolean {
  if (!(error instanceof Error) || !('code' in error)) return false;
  const code = String(error.code);
  return code.startsWith('CERT_') || /SELF_SIGNED|UNABLE_TO_|_IN_CHAIN|PATH_LENGTH/.test(code);
}
