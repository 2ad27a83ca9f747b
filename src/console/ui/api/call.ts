/** Calls the procedures of the console's server. The URLs are relative, so they contain the token. */
import type { Failure, InputOf, OutputOf, ProcedureName } from '#console/protocol/procedures.ts';

export class CallError extends Error {
  readonly code: string;

  constructor({ code, message }: Failure) {
    super(message);
    this.code = code;
  }
}

const NO_RESPONSE: Failure = {
  code: 'unreachable',
  message:
    'The console does not respond. If you stopped its command, run it again and open the new URL.',
};

export function isConnectionLost(error: Error | null): boolean {
  return error instanceof CallError && error.code === 'unreachable';
}

/** Rejects with a {@link CallError}. */
export async function call<Name extends ProcedureName>(
  name: Name,
  input: InputOf<Name>,
  signal?: AbortSignal,
): Promise<OutputOf<Name>> {
  let failure = NO_RESPONSE;
  try {
    const response = await fetch(`api/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(input),
      signal,
    });
    if (response.ok) return (await response.json()) as OutputOf<Name>;
    failure = (await response.json()) as Failure;
  } catch {
    // A network error, a timeout and a response from another program all need the same remedy.
  }
  throw new CallError(failure);
}
