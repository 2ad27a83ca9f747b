/** Points a test at its own S3 server, ignoring the AWS settings of this machine. */
import type { S3Location } from '../s3/connection.ts';
import { KEYS, type S3Server } from './s3-server.ts';

const NOWHERE = '/dev/null';

/** Clears this machine's AWS environment and sets `variables`. */
export function setAwsEnvironment(variables: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith('AWS_')) delete process.env[name];
  }
  Object.assign(process.env, {
    AWS_CONFIG_FILE: NOWHERE,
    AWS_SHARED_CREDENTIALS_FILE: NOWHERE,
    ...variables,
  });
}

export const TEST_KEYS = { AWS_ACCESS_KEY_ID: KEYS.id, AWS_SECRET_ACCESS_KEY: KEYS.secret };

export function locationAt(
  { endpoint }: Pick<S3Server, 'endpoint'>,
  changes: Partial<S3Location> = {},
): S3Location {
  return {
    kind: 's3',
    bucket: 'backups',
    prefix: 'team/prod',
    endpoint,
    region: '',
    pathStyle: true,
    serverSideEncryption: '',
    kmsKeyId: '',
    ...changes,
  };
}
