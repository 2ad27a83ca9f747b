/**
 * Translates the errors of object stores and of the network into StoreErrors. A message has the fix, if it is known,
 * and always the store's own error text.
 */
import { printable } from '#base/printable.ts';
import { StoreError, type StoreErrorCode } from './store.ts';

export interface Meaning {
  readonly code: StoreErrorCode;
  /** The cause or the fix. The store's own text follows it. */
  readonly advice?: string;
}

/** An error of an SDK, in a form that is common to all of them. */
export interface Fault {
  /** The error names and codes of the SDK and of Node.js, such as `ECONNREFUSED`. */
  readonly names: readonly unknown[];
  /** The HTTP status; 0 if there was no response. */
  readonly status: number;
  /** The error message of the store or the SDK. */
  readonly text: string;
  /** The meaning, if the error is specific to this kind of store. */
  readonly meaning: Meaning | undefined;
  /** The server, for messages. */
  readonly server: string;
}

/** The failure of a request to an object store. */
export class RequestError extends StoreError {
  /** The HTTP status; 0 if there was no response. */
  readonly status: number;

  constructor(code: StoreErrorCode, message: string, status: number, cause: unknown) {
    super(code, message, { cause });
    this.status = status;
  }
}

/** A store may respond with a whole web page, and the message must fit into a condition. */
const MAX_TEXT_LENGTH = 600;
/** The query of a URL may contain a signature or the ID of an upload, which are credentials. */
const QUERY = /(https?:\/\/[^\s?]+)\?\S+/g;

const UNREACHABLE: Meaning = { code: 'Unreachable' };
const TRANSIENT: ReadonlySet<unknown> = new Set([
  'TimeoutError',
  'AbortError',
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ERR_STREAM_PREMATURE_CLOSE',
  'ERR_PROXY_TUNNEL',
]);

function networkMeaning(name: unknown, server: string): Meaning | undefined {
  switch (name) {
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return { code: 'Unreachable', advice: `cannot resolve the host name of ${server}` };
    case 'ECONNREFUSED':
      return { code: 'Unreachable', advice: `connection refused by ${server}` };
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
      return {
        code: 'Failed',
        advice:
          'its certificate is signed by an unknown CA. Set NODE_EXTRA_CA_CERTS to a file with that CA, or caSecretName in a manifest',
      };
    case 'EPROTO':
      return { code: 'Failed', advice: `${server} does not use TLS: try http instead of https` };
    case 'HPE_INVALID_CONSTANT':
      return {
        code: 'Failed',
        advice: `${server} does not use plain HTTP: try https instead of http`,
      };
    default:
      return TRANSIENT.has(name) ? UNREACHABLE : undefined;
  }
}

const BY_STATUS: Readonly<Record<number, Meaning>> = {
  401: { code: 'Denied' },
  403: { code: 'Denied' },
  404: { code: 'Missing', advice: 'it does not exist' },
  408: UNREACHABLE,
  412: { code: 'Exists', advice: 'it already exists' },
  429: UNREACHABLE,
  500: UNREACHABLE,
  502: UNREACHABLE,
  503: UNREACHABLE,
  504: UNREACHABLE,
  507: { code: 'Full' },
};

/** @param failed the start of the message, such as `cannot write shop/a.json in s3://backups`. */
export function requestError(failed: string, fault: Fault, cause: unknown): RequestError {
  const { names, status, server } = fault;
  const ofNetwork = names.map((name) => networkMeaning(name, server)).find(Boolean);
  const { code, advice }: Meaning = fault.meaning ??
    ofNetwork ??
    BY_STATUS[status] ?? { code: 'Failed' };
  const text = `${status === 0 ? '' : `HTTP ${status} `}${safeText(fault.text)}`.trim();
  const why = advice === undefined ? text : `${advice} (${text})`;
  return new RequestError(code, `${failed}: ${why}`, status, cause);
}

/** Returns a store's text as one short line without control characters or credentials. */
function safeText(text: string): string {
  const start = text.slice(0, 8 * MAX_TEXT_LENGTH);
  const line = printable(start.replace(/\s+/g, ' ').replace(QUERY, '$1').trim());
  return line.length > MAX_TEXT_LENGTH ? `${line.slice(0, MAX_TEXT_LENGTH)}…` : line;
}

/** Throws unless `endpoint` is '' or an HTTP or HTTPS URL. */
export function checkEndpoint(location: string, endpoint: string, example: string): void {
  if (endpoint === '' || (/^https?:\/\/[^/]/.test(endpoint) && URL.canParse(endpoint))) return;
  const why = `the endpoint must be a URL such as ${example}, not ${endpoint}`;
  throw new StoreError('Failed', `cannot use ${location}: ${why}`);
}
