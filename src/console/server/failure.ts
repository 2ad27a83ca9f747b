/** Converts errors to the responses that the page displays. */
import type { Failure } from '#console/protocol/procedures.ts';
import { ApiError, errorMessage } from '#kube/errors.ts';
import { ManagementError, type ManagementErrorCode } from '#management/errors.ts';
import { describeKubeError } from '#management/kube.ts';
import { Redactor } from '#management/model/redact.ts';
import type { Platform } from '#management/platform.ts';

const STATUSES: Partial<Record<ManagementErrorCode, number>> = {
  'not-found': 404,
  'wrong-namespace': 404,
  'already-exists': 409,
  'invalid-state': 409,
  failed: 502,
  unavailable: 503,
  timeout: 504,
};

export function failure(status: number, code: string, message: string): Response {
  return Response.json({ code, message } satisfies Failure, { status });
}

export function failureOf(error: unknown, platform: Platform['kind']): Response {
  if (error instanceof ManagementError) {
    return failure(STATUSES[error.code] ?? 400, error.code, error.message);
  }
  const text = platform === 'local' ? null : describeKubeError(error, 'the Kubernetes API server');
  if (error instanceof ApiError) {
    return failure(error.status < 400 ? 502 : error.status, error.code, text ?? error.message);
  }
  if (text !== null) return failure(502, 'unreachable', text);
  // The message may be the output of a credential plugin.
  return failure(500, 'internal', new Redactor([]).text(errorMessage(error)));
}
