/** Translates S3 and network errors into StoreErrors whose messages include the fix. */
import { StoreError, type StoreErrorCode } from './store.ts';

/** The details of a bucket that error messages include. */
export interface BucketDetails {
  readonly location: string;
  readonly bucket: string;
  readonly region: string;
  /** A URL; '' for AWS itself. */
  readonly endpoint: string;
}

/** The relevant fields of an AWS SDK error. */
interface ServiceError extends Error {
  /** The Node.js error code, such as `ECONNREFUSED`. */
  readonly code?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
  /** The bucket's region, if the store reports it. */
  readonly Region?: string;
}

interface Meaning {
  readonly code: StoreErrorCode;
  /** Replaces the store's own error message. */
  readonly advice?: string | ((details: BucketDetails, error: ServiceError) => string);
}

const NO_KEYS =
  'no credentials were found. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the service account a role ' +
  '(AWS_ROLE_ARN and AWS_WEB_IDENTITY_TOKEN_FILE, or AWS_CONTAINER_CREDENTIALS_FULL_URI). The metadata service of ' +
  'EC2 is used only if AWS_EC2_METADATA_DISABLED=false';
const PERMISSIONS =
  'access denied. The credentials need s3:ListBucket and s3:ListBucketMultipartUploads on the bucket, and ' +
  's3:GetObject, s3:PutObject, s3:DeleteObject and s3:AbortMultipartUpload on its objects';
const SECRET = 'the secret key does not match the access key: check AWS_SECRET_ACCESS_KEY';
const EXPIRED = 'the session token has expired or is invalid: check AWS_SESSION_TOKEN';
const CLOCK = 'the clock of this machine is off by minutes: correct the system time';
const CERTIFICATE =
  'its certificate is signed by an unknown CA. Set NODE_EXTRA_CA_CERTS to a file with that CA';

const at = ({ endpoint, region }: BucketDetails): string => endpoint || `AWS, region ${region}`;

const unreachable: Meaning = { code: 'Unreachable' };
const denied: Meaning = { code: 'Denied', advice: PERMISSIONS };
const unknownKey: Meaning = {
  code: 'Denied',
  advice: 'unknown access key: check AWS_ACCESS_KEY_ID',
};
const full: Meaning = { code: 'Full' };
const damaged: Meaning = { code: 'Damaged' };
const expired: Meaning = { code: 'Denied', advice: EXPIRED };
const certificate: Meaning = { code: 'Failed', advice: CERTIFICATE };
const noBucket: Meaning = {
  code: 'NoPlace',
  advice: (details) => `there is no bucket ${details.bucket} at ${at(details)}`,
};
const region: Meaning = {
  code: 'NoPlace',
  advice: (details, error) => {
    const right = error.Region ?? error.$response?.headers?.['x-amz-bucket-region'];
    const where = right === undefined ? 'in another region' : `in region ${right}`;
    return `the bucket is ${where}, not in ${details.region}`;
  },
};
const noHost: Meaning = {
  code: 'Unreachable',
  advice: (details) => `cannot resolve the host name of ${at(details)}`,
};

/** Keyed by the S3 error name or the Node.js error code. */
const MEANINGS: Readonly<Record<string, Meaning>> = {
  PreconditionFailed: { code: 'Exists', advice: 'it already exists' },
  ConditionalRequestConflict: unreachable,
  NoSuchKey: { code: 'Missing', advice: 'it does not exist' },
  NotFound: { code: 'Missing', advice: 'it does not exist' },
  NoSuchUpload: { code: 'Missing' },
  NoSuchBucket: noBucket,
  InvalidBucketName: {
    code: 'NoPlace',
    advice: ({ bucket }) => `${JSON.stringify(bucket)} is not a valid bucket name`,
  },
  PermanentRedirect: region,
  TemporaryRedirect: region,
  AuthorizationHeaderMalformed: region,
  IncorrectEndpoint: region,
  CredentialsProviderError: { code: 'Denied', advice: NO_KEYS },
  TokenProviderError: { code: 'Denied' },
  InvalidAccessKeyId: unknownKey,
  XAdminUserNotFound: unknownKey,
  SignatureDoesNotMatch: { code: 'Denied', advice: SECRET },
  ExpiredToken: expired,
  ExpiredTokenException: expired,
  InvalidToken: expired,
  AccessDenied: denied,
  Forbidden: denied,
  AllAccessDisabled: denied,
  RequestTimeTooSkewed: { code: 'Failed', advice: CLOCK },
  RequestInTheFuture: { code: 'Failed', advice: CLOCK },
  RequestExpired: { code: 'Failed', advice: CLOCK },
  QuotaExceeded: full,
  InsufficientStorage: full,
  XMinioStorageFull: full,
  XMinioAdminBucketQuotaExceeded: full,
  BadDigest: damaged,
  XAmzContentSHA256Mismatch: damaged,
  XAmzContentChecksumMismatch: damaged,
  IncompleteBody: unreachable,
  RequestTimeout: unreachable,
  SlowDown: unreachable,
  TimeoutError: unreachable,
  ENOTFOUND: noHost,
  EAI_AGAIN: noHost,
  ECONNREFUSED: {
    code: 'Unreachable',
    advice: (details) => `connection refused by ${at(details)}`,
  },
  ECONNRESET: unreachable,
  EPIPE: unreachable,
  ETIMEDOUT: unreachable,
  EHOSTUNREACH: unreachable,
  ENETUNREACH: unreachable,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: certificate,
  UNABLE_TO_GET_ISSUER_CERT: certificate,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: certificate,
  SELF_SIGNED_CERT_IN_CHAIN: certificate,
  DEPTH_ZERO_SELF_SIGNED_CERT: certificate,
  EPROTO: {
    code: 'Failed',
    advice: (details) => `${at(details)} does not use TLS: try http instead of https`,
  },
  HPE_INVALID_CONSTANT: {
    code: 'Failed',
    advice: (details) => `${at(details)} does not use plain HTTP: try https instead of http`,
  },
};

const BY_STATUS: Readonly<Record<number, Meaning>> = {
  301: region,
  403: denied,
  404: { code: 'Missing', advice: 'it does not exist' },
  412: { code: 'Exists', advice: 'it already exists' },
  429: unreachable,
  500: unreachable,
  502: unreachable,
  503: unreachable,
  504: unreachable,
  507: full,
};

/** @param what the failed operation, such as `write shop/a.json`. */
export function describe(error: unknown, what: string, details: BucketDetails): StoreError {
  if (error instanceof StoreError) return error;
  const serviceError = error as ServiceError;
  const meaning = meaningOf(serviceError);
  const { advice = serviceError.message || serviceError.name } = meaning;
  const why = typeof advice === 'string' ? advice : advice(details, serviceError);
  return new StoreError(meaning.code, `cannot ${what} in ${details.location}: ${why}`, {
    cause: error,
  });
}

function meaningOf(error: ServiceError): Meaning {
  for (const name of [error.name, error.code ?? '']) {
    if (Object.hasOwn(MEANINGS, name)) return MEANINGS[name];
  }
  return BY_STATUS[error.$metadata?.httpStatusCode ?? 0] ?? { code: 'Failed' };
}
