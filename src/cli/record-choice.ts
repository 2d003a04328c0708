/** A command names a record by its id, or by `--kind` and `--key`. */
import type { Command } from 'commander';
import type { HttpNode } from '../client/http/http-node.ts';
import type { JsonProposal } from '../client/http/json-outcome.ts';
import { toHex } from '../common/bytes.ts';
import { isPqError, PqError, UsageError } from '../common/errors.ts';
import { proposalId } from './commands/decision.ts';

export interface KeyOptions {
  readonly kind?: string;
  readonly key?: string;
}

/** An id in hex, or a kind and a key. */
export type RecordChoice = string | Required<KeyOptions>;

export function addRecordChoice(command: Command, idHelp: string): Command {
  return command
    .argument('[id]', `${idHelp}, 64 hex digits`, proposalId)
    .option('--kind <kind>', 'kind of the record; with --key, in place of an id')
    .option('--key <key>', 'key of the record');
}

/** Throws `USAGE_ID`. */
export function choiceOf(id: Uint8Array | undefined, { kind, key }: KeyOptions): RecordChoice {
  if (id !== undefined && (kind ?? key) === undefined) return toHex(id);
  if (id === undefined && kind && key) return { kind, key };
  throw new UsageError('USAGE_ID', 'Give either the id of the record, or both --kind and --key.');
}

/** A key stands for its approved record, or else for its newest one. Throws `PROPOSAL_UNKNOWN`. */
export async function idAt(node: HttpNode, choice: RecordChoice): Promise<string> {
  try {
    return typeof choice === 'string' ? choice : (await node.call<JsonProposal>('Get', choice, 0)).id;
  } catch (error) {
    if (!isPqError(error, 'PROPOSAL_UNKNOWN')) throw error;
    const advice = 'A vetoed record gets no decision: pq audit --subject vetoes names those of this node.';
    throw new PqError(error.code, `${error.message} ${advice}`, error.data);
  }
}
