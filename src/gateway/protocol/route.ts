/** Determines the protocol, the service and the operation of an HTTP request. */

export type Protocol = 'json' | 'cbor' | 'query';

export interface HttpRequest {
  readonly method: string;
  /** The path, with the query string if there is one. */
  readonly path: string;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
  /** The client's IP address. */
  readonly address: string;
}

export interface Route {
  readonly protocol: Protocol;
  /** The service's target prefix, or its API version in the query protocol. */
  readonly service: string;
  readonly operation: string;
}

/** A request that matches no protocol gets an empty service and operation. */
export function routeOf({ path, headers, body }: HttpRequest): Route {
  if (headers['smithy-protocol'] === 'rpc-v2-cbor') {
    const [, service = '', operation = ''] = /\/service\/(\w+)\/operation\/(\w+)$/.exec(path) ?? [];
    return { protocol: 'cbor', service, operation };
  }
  if (headers['content-type']?.startsWith('application/x-www-form-urlencoded')) {
    const form = new URLSearchParams(body.toString());
    const [service, operation] = [form.get('Version') ?? '', form.get('Action') ?? ''];
    return { protocol: 'query', service, operation };
  }
  const [, service = '', operation = ''] =
    /^(\w+)\.(\w+)$/.exec(headers['x-amz-target'] ?? '') ?? [];
  return { protocol: 'json', service, operation };
}
