/** Encodes results and errors in the protocol of the request. */
import { CborCodec, cbor } from '@smithy/core/cbor';
import { JsonCodec2 } from '@smithy/core/protocols';
import type { NormalizedSchema } from '@smithy/core/schema';
import { printable } from '#base/printable.ts';
import type { Fault } from './fault.ts';
import { type Model, traitsOf } from './model.ts';
import { toXml } from './query.ts';
import type { Protocol, Route } from './route.ts';

export interface HttpReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

const EPOCH_SECONDS = 7;
const MAX_MESSAGE_LENGTH = 2000;

const CODECS = {
  json: new JsonCodec2({
    jsonName: false,
    timestampFormat: { useTrait: true, default: EPOCH_SECONDS },
  }),
  cbor: new CborCodec(),
};

const HEADERS: Readonly<Record<Protocol, HttpReply['headers']>> = {
  json: { 'content-type': 'application/x-amz-json-1.1' },
  cbor: { 'content-type': 'application/cbor', 'smithy-protocol': 'rpc-v2-cbor' },
  query: { 'content-type': 'text/xml' },
};

export function resultReply(
  { protocol, operation }: Route,
  schema: NormalizedSchema,
  result: object,
  requestId: string,
): HttpReply {
  const headers = { ...HEADERS[protocol], 'x-amzn-requestid': requestId };
  if (protocol === 'query') {
    const content = { [`${operation}Result`]: result, ResponseMetadata: { RequestId: requestId } };
    return { status: 200, headers, body: toXml({ [`${operation}Response`]: content }) };
  }
  const serializer = CODECS[protocol].createSerializer();
  serializer.write(schema, result);
  // The copy is necessary because a serializer may reuse its buffer.
  return { status: 200, headers, body: new Uint8Array(serializer.flush()) };
}

/** @param usesQueryCodes true for a service whose clients identify errors by their query code in every protocol. */
export function faultReply(
  protocol: Protocol,
  { model, usesQueryCodes }: { readonly model: Model; readonly usesQueryCodes: boolean },
  fault: Fault,
  requestId: string,
): HttpReply {
  const { status, shapeId, queryCode } = traitsOf(model, fault);
  const message = printable(fault.message.slice(0, MAX_MESSAGE_LENGTH).toWellFormed());
  const side = status < 500 ? 'Sender' : 'Receiver';
  const headers = {
    ...HEADERS[protocol],
    'x-amzn-requestid': requestId,
    ...(usesQueryCodes ? { 'x-amzn-query-error': `${queryCode};${side}` } : {}),
  };
  if (protocol === 'query') {
    const error = { Type: side, Code: queryCode, Message: message };
    const body = toXml({ ErrorResponse: { Error: error, RequestId: requestId } });
    return { status, headers, body };
  }
  const error = { __type: shapeId, message };
  const body = protocol === 'json' ? JSON.stringify(error) : Buffer.from(cbor.serialize(error));
  return { status, headers, body };
}
