/**
 * Client for the admin API of one member, over mutual TLS. The server's SAN URI must identify it as a member of this
 * cluster; its host name and address are not checked. Each request has one deadline that covers everything from
 * connecting to the last byte of the response. The client never retries, because its callers are level-triggered and
 * reconcile again.
 */
import { Agent, type RequestOptions, request } from 'node:https';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import { BASELINE_VERSION, compareVersions } from '#protocol/admin/versions.ts';
import { decodePage, type Page } from '#storage/feed/page.ts';
import type {
  DemoteRequest,
  FollowingReport,
  PromoteRequest,
  StopRequest,
} from '#storage/following/state.ts';
import { NodeClientError } from './errors.ts';
import type {
  BootstrapRecord,
  SwitchoverRequest,
  SwitchoverResult,
  KeyspaceDigest,
  MembershipRequest,
  MemberStatus,
  MigrationRequest,
  PeerHint,
  RecoverRequest,
  InitialSnapshot,
  InitialSnapshotCheck,
  ArchiveDataRequest,
  Settings,
  SettingsResult,
  SlotSizes,
  SnapshotFile,
  SnapshotList,
} from '#protocol/admin/wire.ts';

/** The most bytes of a snapshot that one request transfers. Only a page of the log can be larger. */
export const MAX_PIECE_BYTES = 4 << 20;
/** A page of the log has at least one entry, whatever size was requested. No entry is larger than this. */
const MAX_LOG_RESPONSE_BYTES = 256 << 20;
/** The deadline of a page, in ordinary deadlines. It is short, because a reader can turn to another member. */
const LOG_PAGE_DEADLINES = 2;

/** A backup job downloads three chunks at a time, and polls the status meanwhile. */
const MAX_SOCKETS = 4;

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
   * PEM. `cert` has the SAN URI `holdfast://<clusterId>/operator`, `…/courier` for a backup job, or
   * `…/replicator`. `ca` may be a bundle.
   */
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string };
  readonly clusterId: string;
  /** For requests that the member answers from memory; default 3000. */
  readonly deadlineMs?: number;
  /** For requests that wait for a commit or a switchover; default 20000. */
  readonly slowDeadlineMs?: number;
}

/** Clients with the same `tls` object share a context, which holds the parsed certificates in native memory. */
const contexts = new WeakMap<NodeClientOptions['tls'], SecureContext>();

export class NodeClient {
  readonly host: string;
  readonly port: number;
  readonly #tls: NodeClientOptions['tls'];
  readonly #memberUri: string;
  readonly #deadlineMs: number;
  readonly #slowDeadlineMs: number;
  /** Created by the first request, so that an invalid certificate fails the request and not the constructor. */
  #agent: Agent | null = null;

  constructor(options: NodeClientOptions) {
    this.host = options.host;
    this.port = options.port;
    this.#memberUri = `holdfast://${options.clusterId}/member`;
    this.#deadlineMs = options.deadlineMs ?? 3_000;
    this.#slowDeadlineMs = options.slowDeadlineMs ?? 20_000;
    this.#tls = options.tls;
  }

  #createAgent(): Agent {
    const { cert, key, ca } = this.#tls;
    const secureContext =
      contexts.get(this.#tls) ?? createSecureContext({ cert, key, ca, minVersion: 'TLSv1.3' });
    contexts.set(this.#tls, secureContext);
    return new Agent({
      keepAlive: true,
      maxSockets: MAX_SOCKETS,
      // Node.js skips the identity check when it resumes a TLS session.
      maxCachedSessions: 0,
      // Without a shared context, every poll of an unreachable member would parse the certificates again.
      secureContext,
      checkServerIdentity: (_host, certificate) => this.#checkIdentity(certificate),
    });
  }

  /** Returns the member's status. A member responds even before its shard is formed. */
  async status(): Promise<MemberStatus> {
    const reply = await this.#call('GET', '/v1/status');
    const hasNames = typeof reply['memberId'] === 'string' && typeof reply['version'] === 'string';
    if (!hasNames || typeof reply['formed'] !== 'boolean') {
      const message = 'the status response lacks memberId, version or formed';
      throw new NodeClientError('MalformedReply', message);
    }
    const status = reply as unknown as MemberStatus;
    const { member, version, formed, damage } = status;
    // A build of the baseline with a suffix, such as 0.3.0-custom, has the same API.
    if (compareVersions(version.replace(/-.*/, ''), BASELINE_VERSION) < 0) {
      const message = `${member} runs version ${version}; upgrade to ${BASELINE_VERSION} first`;
      throw new NodeClientError('MemberTooOld', message, {
        details: { hasData: formed && !damage },
      });
    }
    return status;
  }

  /**
   * Sends the member its shard's bootstrap record. Resending the same record is harmless; a different one is rejected
   * (409).
   */
  async bootstrap(record: BootstrapRecord): Promise<void> {
    await this.#call('POST', '/v1/bootstrap', record, this.#slowDeadlineMs);
  }

  /** Makes a member with an empty disk join the record's shard, which has not added it yet. Safe to repeat. */
  async join(record: BootstrapRecord): Promise<void> {
    await this.#call('POST', '/v1/join', record, this.#slowDeadlineMs);
  }

  /** Resolves with the entry's index when the change is committed. After `OutcomeUnknown`, read the status again. */
  async changeMembership(request: MembershipRequest): Promise<{ readonly index: number }> {
    const reply = await this.#call('POST', '/v1/membership', request, this.#slowDeadlineMs);
    return { index: numberIn(reply, 'index') };
  }

  /** Makes the member archive its data and exit. It restarts with an empty disk and a new memberId. */
  async archiveData(request: ArchiveDataRequest): Promise<void> {
    await this.#call('POST', '/v1/set-aside', request);
  }

  /**
   * Forces a shard that has permanently lost its majority to continue with this member alone. Resolves when the member
   * is the leader. Writes that only the other members stored are lost, and those members are rejected from then on.
   */
  async recover(request: RecoverRequest): Promise<void> {
    await this.#call('POST', '/v1/recover', request, this.#slowDeadlineMs);
  }

  /** Sends the member the addresses of the other members. */
  async putPeers(members: readonly PeerHint[]): Promise<void> {
    await this.#call('PUT', '/v1/peers', { members });
  }

  /** Resolves when the settings are committed. `NotPrimary` names the primary in `details.primary`. */
  async putSettings(settings: Settings): Promise<SettingsResult> {
    const reply = await this.#call('PUT', '/v1/settings', settings, this.#slowDeadlineMs);
    return { revision: numberIn(reply, 'revision'), index: numberIn(reply, 'index') };
  }

  /** Starts a switchover. Resolves when another member is the leader. */
  async switchover(plan: SwitchoverRequest): Promise<SwitchoverResult> {
    const reply = await this.#call('POST', '/v1/hand-over', plan, this.#slowDeadlineMs);
    return { refusedWriteMs: numberIn(reply, 'refusedWriteMs') };
  }

  /**
   * Sets the slots that a shard must migrate to other shards, one slice at a time. Only the primary accepts this, as
   * with {@link putSettings}. The goal is not persisted, so send it in every reconcile.
   */
  async putMigrations(goal: MigrationRequest): Promise<void> {
    await this.#call('PUT', '/v1/moves', goal);
  }

  /** Returns the slot sizes from a primary. Null while it scans its keys, which may take minutes; poll again. */
  async slotSizes(survey: number): Promise<SlotSizes | null> {
    const reply = await this.#call('GET', `/v1/slot-sizes?survey=${survey}`);
    const { bytes, measuredPercentage } = reply;
    if (measuredPercentage !== undefined) return null;
    if (!Array.isArray(bytes) || !bytes.every((size) => typeof size === 'number')) {
      throw new NodeClientError(
        'MalformedReply',
        'the slot sizes response has no valid bytes field',
      );
    }
    return { bytes, memoryBytes: numberIn(reply, 'memoryBytes') };
  }

  /** Makes a shard without slots stop accepting slots. Fails with `HasSlots` if it owns or is importing any. */
  async retire(): Promise<void> {
    await this.#call('POST', '/v1/retire', {}, this.#slowDeadlineMs);
  }

  /** Returns the digest of the member's keyspace. This scans all keys, so use it only in tests and drills. */
  async digest(): Promise<KeyspaceDigest> {
    const reply = await this.#call('GET', '/v1/digest', undefined, this.#slowDeadlineMs);
    const { digest } = reply;
    if (typeof digest !== 'string') {
      throw new NodeClientError('MalformedReply', 'the digest response has no digest field');
    }
    return { index: numberIn(reply, 'index'), digest };
  }

  /**
   * Requests a snapshot from the shard. A snapshot that covers the returned index has every write that was acknowledged
   * before this request. It is ready when {@link snapshots} lists it on any member. Only the primary accepts this, as
   * with {@link putSettings}.
   */
  async checkpoint(): Promise<{ readonly index: number }> {
    const reply = await this.#call('POST', '/v1/checkpoint', {});
    return { index: numberIn(reply, 'index') };
  }

  /**
   * Lists the member's snapshot files.
   * @param awaitedIndex if no file covers this index, the member gives its running snapshot priority for a second.
   */
  async snapshots(awaitedIndex = 0): Promise<SnapshotList> {
    const query = awaitedIndex === 0 ? '' : `?awaited=${awaitedIndex}`;
    const { files, running } = await this.#call('GET', `/v1/snapshots${query}`);
    if (!Array.isArray(files)) {
      throw new NodeClientError('MalformedReply', 'the snapshots response has no files field');
    }
    return {
      files: files.map(snapshotFileOf),
      ...(running !== undefined && { running: snapshotFileOf(running) }),
    };
  }

  /**
   * Reads up to `maxBytes` of a snapshot file from `offset`, at most {@link MAX_PIECE_BYTES}. Returns fewer bytes only
   * at the end of the file. Fails with `SnapshotGone` if the member no longer has the file, and with `SnapshotPending`
   * if the file is still being created and does not have the bytes within a second.
   * @param into receives the bytes, if they fit.
   */
  async snapshotPiece(
    index: number,
    offset: number,
    maxBytes: number,
    into: Uint8Array | null = null,
  ): Promise<Uint8Array> {
    const path = `/v1/snapshots/${index}?offset=${offset}&bytes=${maxBytes}`;
    const answer = await this.#exchange(
      'GET',
      path,
      null,
      this.#slowDeadlineMs,
      MAX_PIECE_BYTES,
      into,
    );
    if (answer.status !== 200) parseAnswer(answer, `GET ${path}`);
    return answer.bytes;
  }

  /**
   * Reads the committed entries that follow index `after`: at least one if there is one, then as many as fit
   * `maxBytes`. With 0 bytes, the page has only its head.
   */
  async readLog(after: number | 'last', maxBytes: number): Promise<Page> {
    const path = `/v1/log?after=${after}&bytes=${maxBytes}`;
    const deadlineMs = this.#deadlineMs * (maxBytes === 0 ? 1 : LOG_PAGE_DEADLINES);
    const answer = await this.#exchange('GET', path, null, deadlineMs, MAX_LOG_RESPONSE_BYTES);
    const { status } = answer;
    if (status !== 200) parseAnswer(answer, `GET ${path}`);
    try {
      return decodePage(answer.bytes);
    } catch (cause) {
      throw new NodeClientError('MalformedReply', `GET ${path}: not a page`, { status, cause });
    }
  }

  /**
   * Uploads a chunk of the initial snapshot, at most {@link MAX_PIECE_BYTES}, to an unformed member. Offset 0 restarts
   * the upload. A `WrongOffset` error has the number of bytes received in `details.offset`.
   */
  async putInitialSnapshot(offset: number, bytes: Uint8Array): Promise<void> {
    const body: Body = { type: 'application/octet-stream', bytes };
    const path = `/v1/seed?offset=${offset}`;
    parseAnswer(await this.#exchange('PUT', path, body, this.#slowDeadlineMs), `PUT ${path}`);
  }

  /**
   * Asks the member to verify and store the uploaded initial snapshot. This is slow: repeat the call until the response
   * has a digest.
   */
  async finishInitialSnapshot(sizeBytes: number): Promise<InitialSnapshot | InitialSnapshotCheck> {
    const reply = await this.#call('POST', '/v1/seed', { sizeBytes }, this.#slowDeadlineMs);
    const { digest } = reply;
    if (digest === undefined) return { checkedBytes: numberIn(reply, 'checkedBytes') };
    if (typeof digest !== 'string') {
      throw new NodeClientError('MalformedReply', 'digest is not a string');
    }
    return { digest, records: numberIn(reply, 'records') };
  }

  /** Returns the primary's committed following state. `#storage/following/refusals.ts` lists the error codes. */
  async following(): Promise<FollowingReport> {
    return followingReportOf(await this.#call('GET', '/v1/following'));
  }

  /** Sends the result of `UnitWriter.finish`. Resolves when the unit is committed. */
  async applyUnit(bytes: Uint8Array): Promise<void> {
    const body: Body = { type: 'application/octet-stream', bytes };
    const path = '/v1/following/units';
    parseAnswer(await this.#exchange('POST', path, body, this.#slowDeadlineMs), `POST ${path}`);
  }

  /** Makes the shard refuse all further units. The first reason is kept, unless only a later one is inconsistent. */
  stopFollowing(stop: StopRequest): Promise<FollowingReport> {
    return this.#changeFollowing('stop', stop);
  }

  /** Makes the shard read-only and begins an epoch. A repeated request changes nothing. */
  demote(demotion: DemoteRequest): Promise<FollowingReport> {
    return this.#changeFollowing('demote', demotion);
  }

  /** Makes the shard writable and ends the epoch, even if it has not begun. A repeated request changes nothing. */
  promote(promotion: PromoteRequest): Promise<FollowingReport> {
    return this.#changeFollowing('promote', promotion);
  }

  /** Returns the digest of a following shard's keys, for `combineKeyDigests`. Null while it is computed; poll again. */
  async keyDigest(): Promise<string | null> {
    const { digest } = await this.#call('GET', '/v1/following/digest');
    if (digest === null || typeof digest === 'string') return digest;
    throw new NodeClientError('MalformedReply', 'the digest response has no digest field');
  }

  async #changeFollowing(action: string, json: object): Promise<FollowingReport> {
    const path = `/v1/following/${action}`;
    return followingReportOf(await this.#call('POST', path, json, this.#slowDeadlineMs));
  }

  /** Closes the keep-alive connections. */
  close(): void {
    this.#agent?.destroy();
  }

  #checkIdentity(certificate: PeerCertificate): Error | undefined {
    const names = certificate.subjectaltname ?? '';
    // Node.js quotes values that contain a separator. A member's certificate never has such a value.
    const uris = names.includes('"') ? [] : names.split(', ');
    if (uris.includes(`URI:${this.#memberUri}`)) return undefined;
    return new NodeClientError(
      'NotTheMember',
      `${this.host}:${this.port} presented a certificate for ${names || 'nothing'}, not ${this.#memberUri}`,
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
    maxBytes = MAX_PIECE_BYTES,
    into: Uint8Array | null = null,
  ): Promise<Exchanged> {
    const deadline = AbortSignal.timeout(deadlineMs);
    const payload = body === null ? null : payloadOf(body);
    const options: RequestOptions = {
      host: this.host,
      port: this.port,
      path,
      method,
      signal: deadline,
      headers:
        body === null || payload === null
          ? {}
          : {
              'content-type': body.type,
              'content-length': payload.length,
              ...closing(body, payload),
            },
    };
    try {
      options.agent = this.#agent ??= this.#createAgent();
      return await exchange(options, payload, maxBytes, into);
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

function followingReportOf(reply: Record<string, unknown>): FollowingReport {
  if (typeof reply['epoch'] !== 'number' || typeof reply['positions'] !== 'object') {
    throw new NodeClientError('MalformedReply', 'the following state lacks epoch or positions');
  }
  return reply as unknown as FollowingReport;
}

function snapshotFileOf(json: unknown): SnapshotFile {
  const file = json as Record<string, unknown>;
  return {
    index: numberIn(file, 'index'),
    term: numberIn(file, 'term'),
    sizeBytes: numberIn(file, 'sizeBytes'),
  };
}

/**
 * A TLS socket keeps a buffer as large as its largest write. The operator sends each member a list of all members, so
 * its idle connections would hold memory that is quadratic in the size of the cluster.
 */
function closing({ type }: Body, payload: Uint8Array): { connection?: 'close' } {
  return type === 'application/json' && payload.length > 16_384 ? { connection: 'close' } : {};
}

function payloadOf(body: Body): Uint8Array {
  if (body.type === 'application/octet-stream') return body.bytes;
  return new TextEncoder().encode(JSON.stringify(body.json));
}

/** Sends one request and reads the whole response, into `into` if its declared length fits. */
function exchange(
  options: RequestOptions,
  payload: Uint8Array | null,
  maxBytes: number,
  into: Uint8Array | null,
): Promise<Exchanged> {
  return new Promise((resolve, reject) => {
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      let length = 0;
      const declared = Number(response.headers['content-length']);
      const target = into !== null && declared <= into.length ? into : null;
      response.on('data', (chunk: Buffer) => {
        if (target === null) chunks.push(chunk);
        else target.set(chunk, length);
        length += chunk.length;
        if (length > maxBytes) {
          sent.destroy(new NodeClientError('MalformedReply', 'the response is too long'));
        }
      });
      // The list is emptied, because the request outlives the minor collections that could free the chunks.
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          bytes: target?.subarray(0, length) ?? Buffer.concat(chunks.splice(0), length),
        }),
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

/** True for OpenSSL's certificate chain errors, as Node.js names them (doc/api/tls, "X509 certificate error codes"). */
function isUntrusted(error: unknown): boolean {
  if (!(error instanceof Error) || !('code' in error)) return false;
  const code = String(error.code);
  return code.startsWith('CERT_') || /SELF_SIGNED|UNABLE_TO_|_IN_CHAIN|PATH_LENGTH/.test(code);
}
