import type { IncomingMessage, ServerResponse } from 'node:http';
import { Code, ConnectError } from '@connectrpc/connect';
import { codeToHttpStatus, errorToJson } from '@connectrpc/connect/protocol-connect';
import { clientMessageOf } from '../client/file-names.ts';
import type { Refusal } from '../client/messages.ts';
import { descriptionOf } from '../common/codes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { parseJson } from '../common/json.ts';
import type { Log } from '../node/log.ts';
import { escapeControls } from './escape.ts';

const GRPC_TYPE = /^application\/grpc(?:\+|$)/i;
const RETRY_SECONDS = '1';

/** The headers that an error may have. A page of another origin can read only those that are listed here. */
export const ERROR_HEADERS = ['pq-code', 'pq-limit', 'pq-oldest', 'pq-rule', 'pq-winner', 'retry-after'] as const;
type ErrorHeaders = Partial<Record<(typeof ERROR_HEADERS)[number], string>>;

/**
 * An error as clients see it: the header `pq-code` has its code, and the message begins with it. An unexpected one goes to the log, and
 * the client learns nothing of it.
 */
export function toConnectError(error: unknown, log: Log): ConnectError {
  if (error instanceof ConnectError) return error;
  const problem = isPqError(error) ? error : new PqError('NODE_FAILED', 'The node failed. Its log says more.');
  if (problem !== error) {
    const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    log({ level: 'error', code: 'API_FAILED', message: `A call of the API failed: ${reason}` });
  }
  const { code: name, data } = problem;
  const code = grpcCodeOf(name, data.isTemporary === true);
  const headers: ErrorHeaders = { 'pq-code': name };
  if (code === Code.ResourceExhausted) headers['retry-after'] = RETRY_SECONDS;
  if (name === 'CURSOR_PRUNED') headers['pq-oldest'] = String(data.oldest);
  if (typeof data.winner === 'string') headers['pq-winner'] = data.winner;
  if (name.includes('VETO') && typeof data.rule === 'string') headers['pq-rule'] = encodeURI(data.rule);
  if (name === 'RECORD_VETOED' && data.limit) headers['pq-limit'] = JSON.stringify(data.limit);
  return new ConnectError(`${name}: ${escapeControls(clientMessageOf(problem))}`, code, headers);
}

/** The HTTP status with which `Propose` would refuse a record. */
export function statusOf({ code, isTemporary }: Refusal): number {
  return httpStatusOf(code, grpcCodeOf(code, isTemporary === true));
}

function grpcCodeOf(name: string, isTemporary: boolean): Code {
  if (isTemporary || name.startsWith('STORE_')) return Code.Unavailable;
  return Code[descriptionOf(name)?.grpc ?? 'InvalidArgument'];
}

/** HTTP has more statuses for a wrong request than gRPC. */
function httpStatusOf(name: string, code: Code): number {
  return (code === Code.InvalidArgument && descriptionOf(name)?.http) || codeToHttpStatus(code);
}

/** Answers with the JSON of an error, as Connect does. A gRPC client gets the error in trailers, because it reads nothing else. */
export function refuse(request: IncomingMessage, response: ServerResponse, error: ConnectError): void {
  if (response.headersSent) return void response.end();
  const name = error.metadata.get('pq-code') ?? '';
  if (request.httpVersionMajor === 2 && GRPC_TYPE.test(request.headers['content-type'] ?? '')) {
    response.writeHead(200, { 'content-type': 'application/grpc' });
    const status = String(name === 'API_PATH' ? Code.Unimplemented : error.code);
    const message = encodeURIComponent(error.rawMessage);
    response.addTrailers({ ...Object.fromEntries(error.metadata), 'grpc-status': status, 'grpc-message': message });
    request.resume();
    return void response.end();
  }
  const headers = { ...Object.fromEntries(error.metadata), 'content-type': 'application/json' };
  response.writeHead(httpStatusOf(name, error.code), headers);
  const rule = error.metadata.get('pq-rule');
  const limit = error.metadata.get('pq-limit');
  const veto = { ...(rule && { rule: decodeURI(rule) }), ...(limit && { limit: parseJson(limit) }) };
  const body = { ...errorToJson(error, undefined), ...veto };
  const end = (): void => void response.end(`${JSON.stringify(body)}\n`);
  if (request.readableEnded) return end();
  // A connection that closes while the client still sends would take the answer with it.
  request.once('end', end).resume();
}
