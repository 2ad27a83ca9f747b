/** Takes a request through routing, authentication, limits, the schema check, its handler and the audit log. */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import { ApiError, errorCode } from '#kube/errors.ts';
import { stringAt } from '#kube/object.ts';
import { ManagementError } from '#management/errors.ts';
import { AuditLog, type CallRecord, resourceOf } from './audit.ts';
import { type AccessKey, callerOf, GATEWAY_AUDIENCE, subjectOf } from './auth/identity.ts';
import { sessionKey } from './auth/session.ts';
import { type Signer, verifySignature } from './auth/signature.ts';
import type { Backend } from './backend.ts';
import { CLOUDWATCH } from './cloudwatch/service.ts';
import { CallQueue, RateLimit } from './limits.ts';
import { MEMORYDB } from './memorydb/service.ts';
import { accessDenied, Fault, invalidValue, throttled, unavailable } from './protocol/fault.ts';
import { readInput } from './protocol/input.ts';
import { shapesOf } from './protocol/model.ts';
import { faultReply, type HttpReply, resultReply } from './protocol/reply.ts';
import { type HttpRequest, type Route, routeOf } from './protocol/route.ts';
import type { Call, Service } from './service.ts';
import { STS } from './sts.ts';

export interface DispatcherOptions {
  readonly backend: Backend;
  readonly log: Logger;
  /** The sustained rate for each caller. */
  readonly requestsPerSecond: number;
  readonly nowMs?: () => number;
}

const SERVICES = [MEMORYDB, CLOUDWATCH, STS];

export class Dispatcher {
  readonly #backend: Backend;
  readonly #log: Logger;
  readonly #audit: AuditLog;
  readonly #rate: RateLimit;
  readonly #queue = new CallQueue();
  readonly #nowMs: () => number;

  constructor({ backend, log, requestsPerSecond, nowMs = Date.now }: DispatcherOptions) {
    this.#backend = backend;
    this.#log = log;
    this.#audit = new AuditLog(log);
    this.#rate = new RateLimit(requestsPerSecond);
    this.#nowMs = nowMs;
  }

  /** @param refusal the reason to reject the request, if the HTTP server has found one. */
  async handle(request: HttpRequest, refusal: Fault | null): Promise<HttpReply> {
    const route = routeOf(request);
    const service = SERVICES.find(({ selectors }) => selectors.includes(route.service));
    const record: CallRecord = { requestId: randomUUID(), address: request.address };
    let reply: HttpReply;
    try {
      if (refusal !== null) throw refusal;
      if (service === undefined || !Object.hasOwn(service.handlers, route.operation)) {
        throw unknownOperation(route);
      }
      record.operation = `${service.signingName}:${route.operation}`;
      reply = await this.#run(request, route, service, record);
    } catch (error) {
      const fault = faultOf(error) ?? this.#internalFault(error, record);
      record.error = fault.code;
      reply = faultReply(route.protocol, service ?? MEMORYDB, fault, record.requestId);
    }
    this.#audit.write(record, reply.status, this.#nowMs());
    return reply;
  }

  async #run(
    request: HttpRequest,
    route: Route,
    service: Service,
    record: CallRecord,
  ): Promise<HttpReply> {
    const shapes = shapesOf(service.model, route.operation);
    const read = (): object => readInput(route.protocol, request.body, shapes.input);
    const nowMs = this.#nowMs();
    const signer =
      route.operation === 'AssumeRoleWithWebIdentity'
        ? await this.#verifyToken(request.address, read)
        : await verifySignature(request, service.signingName, this.#findKey, nowMs);
    record.caller = subjectOf(signer.caller);
    this.#limitRate(record.caller);
    const call: Call = {
      ...signer,
      backend: this.#backend,
      client: this.#backend.storeFor(signer.caller),
      namespace: signer.caller.namespace,
      fieldManager: 'holdfast-gateway',
      nowMs,
      invocationId: /^[-\w]{1,64}$/.exec(request.headers['amz-sdk-invocation-id'] ?? '')?.[0] ?? '',
    };
    return this.#queue.run(record.caller, async () => {
      const input = read();
      record.resource = resourceOf(route.operation, input);
      // The cast is safe: the handler's type and the schema come from the same SDK model.
      const result = await service.handlers[route.operation](input as never, call);
      return resultReply(route, shapes.output, result, record.requestId);
    });
  }

  readonly #findKey = (id: string, sessionToken: string): AccessKey | null =>
    sessionToken === ''
      ? this.#backend.accessKey(id)
      : sessionKey(this.#backend.sessionSecret(), id, sessionToken, this.#nowMs());

  /** Authenticates the only unsigned operation. Each attempt costs a TokenReview, so the address has a rate limit. */
  async #verifyToken(address: string, read: () => object): Promise<Signer> {
    this.#limitRate(address);
    const token = stringAt(read(), 'WebIdentityToken').trim();
    const caller = token === '' ? null : callerOf((await this.#backend.reviewToken(token)) ?? '');
    if (caller !== null) return { caller, region: '' };
    throw new Fault(
      'InvalidIdentityTokenException',
      `the token is not a valid ServiceAccount token for the audience ${GATEWAY_AUDIENCE}`,
    );
  }

  #limitRate(key: string): void {
    if (this.#rate.take(key, this.#nowMs())) return;
    throw throttled(`Rate exceeded: the limit is ${this.#rate.perSecond} requests per second`);
  }

  /** Logs the stack without the message, which could quote the request. */
  #internalFault(error: unknown, { requestId }: CallRecord): Fault {
    const stack = error instanceof Error ? error.stack?.replace(error.message, '') : undefined;
    this.#log.error({ requestId, code: errorCode(error), stack }, 'call failed');
    const message = `the gateway failed with ${errorCode(error)}; its log has the request ID ${requestId}`;
    return new Fault('InternalFailure', message, 500);
  }
}

function unknownOperation({ protocol, operation }: Route): Fault {
  const others = [STS, CLOUDWATCH].flatMap(({ handlers }) => Object.keys(handlers)).join(', ');
  return new Fault(
    protocol === 'query' ? 'InvalidAction' : 'UnknownOperationException',
    `Holdfast does not serve ${operation.slice(0, 100) || 'this request'}. It serves the MemoryDB API and ${others}`,
  );
}

/** Converts an expected error. Only a handler may report NotFound, because Terraform then forgets the resource. */
function faultOf(error: unknown): Fault | null {
  if (error instanceof Fault) return error;
  if (error instanceof ManagementError) return new Fault('InvalidClusterStateFault', error.message);
  if (!(error instanceof ApiError)) return null;
  if (error.status === 403) return accessDenied(error.message);
  if (error.status === 429) return throttled(error.message);
  if ([400, 413, 422].includes(error.status)) return invalidValue(error.message);
  return unavailable(error.message);
}
