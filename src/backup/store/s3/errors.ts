/** Interprets the errors of the AWS SDK. */
import type { Fault, Meaning } from '#backup/store/remote-errors.ts';

/** The details of a bucket that error messages include. */
interface BucketDetails {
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
  /** The body of a response that is not an S3 error, such as the page of a proxy. */
  readonly $responseBodyText?: string;
  /** The bucket's region, if the store reports it. */
  readonly Region?: string;
}

type Interpretation = Meaning | ((details: BucketDetails, error: ServiceError) => Meaning);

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
const KMS =
  'the KMS key cannot be used. It must be enabled, and the credentials need kms:GenerateDataKey and kms:Decrypt on it';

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
const noBucket: Interpretation = (details) => ({
  code: 'NoPlace',
  advice: `there is no bucket ${details.bucket} at ${at(details)}`,
});
const region: Interpretation = (details, error) => {
  const right = error.Region ?? error.$response?.headers?.['x-amz-bucket-region'] ?? '';
  const where = /^[-\w]{1,63}$/.test(right) ? `in region ${right}` : 'in another region';
  return { code: 'NoPlace', advice: `the bucket is ${where}, not in ${details.region}` };
};

/** Keyed by the S3 error name. */
const MEANINGS: Readonly<Record<string, Interpretation>> = {
  PreconditionFailed: { code: 'Exists', advice: 'it already exists' },
  ConditionalRequestConflict: unreachable,
  NoSuchKey: { code: 'Missing', advice: 'it does not exist' },
  NotFound: { code: 'Missing', advice: 'it does not exist' },
  NoSuchUpload: { code: 'Missing' },
  NoSuchBucket: noBucket,
  InvalidBucketName: ({ bucket }) => ({
    code: 'NoPlace',
    advice: `${JSON.stringify(bucket)} is not a valid bucket name`,
  }),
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
};

const BY_STATUS: Readonly<Record<number, Interpretation>> = { 301: region, 403: denied };

/** Returns the HTTP status of an SDK error; 0 if there was no response. */
export function statusOf(error: unknown): number {
  return (error as ServiceError).$metadata?.httpStatusCode ?? 0;
}

export function faultOf(thrown: unknown, details: BucketDetails): Fault {
  const error = thrown as ServiceError;
  const found = interpret(error);
  return {
    names: [error.name, error.code],
    status: statusOf(error),
    text: textOf(error),
    meaning: typeof found === 'function' ? found(details, error) : found,
    server: at(details),
  };
}

function interpret(error: ServiceError): Interpretation | undefined {
  const { name, message } = error;
  const isKeyError = name.startsWith('KMS.') && !/Throttling|Internal|Timeout/.test(name);
  // Only the message distinguishes a denied KMS action from a denied S3 action.
  if (isKeyError || (name === 'AccessDenied' && /\bkms:/.test(message))) {
    return { code: 'Denied', advice: KMS };
  }
  return Object.hasOwn(MEANINGS, name) ? MEANINGS[name] : BY_STATUS[statusOf(error)];
}

/** The SDK uses placeholders that start with `Unknown` if a response has no body. */
function textOf({ name, message, code, $responseBodyText }: ServiceError): string {
  if ($responseBodyText !== undefined) return $responseBodyText;
  const parts = [name, message || code].filter(
    (part) => !/^(Error|Unknown|UnknownError|)$/.test(part ?? ''),
  );
  return parts.join(': ');
}
