/** Reads and validates the input of a procedure, and runs its handler. Errors never quote the input. */
import * as v from 'valibot';
import { failure } from './failure.ts';
import type { Handler } from './handler.ts';

const MAX_BODY_MIB = 2;

export async function callHandler(handler: Handler, request: Request): Promise<Response> {
  if (!/^application\/json\s*(?:;|$)/i.test(request.headers.get('content-type') ?? '')) {
    return failure(415, 'invalid-request', 'the content type must be application/json');
  }
  // The HTTP parser enforces the declared length.
  const length = request.headers.get('content-length');
  if (length === null) return failure(411, 'invalid-request', 'the request has no Content-Length');
  if (Number(length) > MAX_BODY_MIB * 2 ** 20) {
    return failure(413, 'invalid-request', `the request is larger than ${MAX_BODY_MIB} MiB`);
  }
  const body: unknown = await request.json().catch(() => undefined);
  if (body === undefined) return failure(400, 'invalid-request', 'the request is not valid JSON');
  const parsed = v.safeParse(handler.input, body, { abortEarly: true, message: describeIssue });
  if (!parsed.success) {
    const [issue] = parsed.issues;
    return failure(400, 'invalid-argument', `${v.getDotPath(issue) ?? 'input'}: ${issue.message}`);
  }
  return Response.json((await handler.run(parsed.output)) ?? null);
}

function describeIssue({ type, expected }: v.BaseIssue<unknown>): string {
  return `invalid ${type.replaceAll('_', ' ')}${expected === null ? '' : `, expected ${expected}`}`;
}
