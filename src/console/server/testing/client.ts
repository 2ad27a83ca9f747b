/** Calls the procedures of a running console, as its page does. */
import type { Failure, InputOf, OutputOf, ProcedureName } from '#console/protocol/procedures.ts';

/** Rejects with an error whose message is `code: message`. */
export type Call = <Name extends ProcedureName>(
  name: Name,
  input: InputOf<Name>,
) => Promise<OutputOf<Name>>;

export function clientOf(url: string): Call {
  return async (name, input) => {
    const response = await fetch(`${url}api/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(input),
    });
    if (response.ok) return (await response.json()) as OutputOf<typeof name>;
    const { code, message } = (await response.json()) as Failure;
    throw new Error(`${code}: ${message}`);
  };
}
