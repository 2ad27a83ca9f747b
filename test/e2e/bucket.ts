/** Provides an S3 bucket for backup tests by running versitygw, a small S3 server, in a pod of the test's namespace. */
import { createHash } from 'node:crypto';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KEYS, VERSITY } from '#backup/store/testing/s3-server.ts';
import { driver } from './choose-driver.ts';
import type { Namespace } from './cluster.ts';
import { secret } from './cluster.ts';

/** The reason why tests that need a bucket cannot run, or null if they can. */
export const NO_BUCKET =
  VERSITY === undefined || process.platform !== 'linux'
    ? 'the S3 server versitygw (Linux build) is not on PATH'
    : null;

const PORT = 7070;
const KEYS_SECRET = 'bucket-keys';
/** Each subfolder of `/buckets` is a bucket. */
const ARGUMENTS =
  `--access ${KEYS.id} --secret ${KEYS.secret} --port :${PORT} --quiet posix --sidecar /metadata /buckets`.split(
    ' ',
  );
/** The binary is statically linked, so it needs no base image. */
const DOCKERFILE = 'FROM scratch\nCOPY versitygw /versitygw\nENTRYPOINT ["/versitygw"]\n';

/** Starts the server and waits until it is ready. Returns the backup location for `backups.s3`. */
export async function startBucket(namespace: Namespace): Promise<object> {
  const image = bucketImage();
  // The server also needs write access to the bucket's parent folder.
  const volumes = { buckets: '/buckets', backups: '/buckets/backups', metadata: '/metadata' };
  await namespace.apply(
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 's3', labels: { app: 's3' } },
      spec: {
        terminationGracePeriodSeconds: 0,
        automountServiceAccountToken: false,
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 1000,
          fsGroup: 1000,
          seccompProfile: { type: 'RuntimeDefault' },
        },
        containers: [
          {
            name: 's3',
            image,
            imagePullPolicy: 'IfNotPresent',
            args: ARGUMENTS,
            readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 1 },
            securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
            volumeMounts: Object.entries(volumes).map(([name, mountPath]) => ({ name, mountPath })),
          },
        ],
        volumes: Object.keys(volumes).map((name) => ({ name, emptyDir: {} })),
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 's3' },
      spec: { selector: { app: 's3' }, ports: [{ port: PORT }] },
    },
  );
  await namespace.kubectl('wait', '--for=condition=Ready', 'pod/s3', '--timeout=120s');
  const endpoint = `http://s3.${namespace.name}.svc:${PORT}`;
  return { bucket: 'backups', prefix: 'e2e', endpoint, pathStyle: true, secretName: KEYS_SECRET };
}

/** Returns the credentials Secret. It must exist in each namespace that uses the bucket. */
export function bucketKeys(): object {
  return secret(KEYS_SECRET, {
    AWS_ACCESS_KEY_ID: KEYS.id,
    AWS_SECRET_ACCESS_KEY: KEYS.secret,
  });
}

function bucketImage(): string {
  if (VERSITY === undefined) throw new Error(NO_BUCKET ?? '');
  const digest = createHash('sha256').update(DOCKERFILE).update(readFileSync(VERSITY));
  return `holdfast-s3:e2e-${digest.digest('hex').slice(0, 12)}`;
}

/** Builds the server's image and loads it into the nodes, if versitygw is installed. */
export async function buildBucketImage(): Promise<void> {
  if (VERSITY === undefined || NO_BUCKET !== null) return;
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-s3-'));
  try {
    copyFileSync(VERSITY, join(folder, 'versitygw'));
    writeFileSync(join(folder, 'Dockerfile'), DOCKERFILE);
    await driver().buildAndLoadImage(bucketImage(), folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
