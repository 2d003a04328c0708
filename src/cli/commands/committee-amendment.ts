/** Reads an amendment of a network's terms from the command line, and describes it in words. */
import type { Command } from 'commander';
import { type Amendment, requireValid } from '../../app/amendment.ts';
import { keptText } from '../../app/amendment-words.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { KEEP_BODIES_MS } from '../../app/records.ts';
import { modelHashOf, type TermsStatus } from '../../app/terms.ts';
import { utf8 } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { loadKernels } from '../../kernels/load.ts';
import { readBy } from '../../member/changes/proposed-change.ts';
import { membersAfterAmendment, partsOf } from '../../protocol/committee/amendment-parts.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { canonicalJson } from '../../protocol/committee/genesis.ts';
import { duration, orAll } from '../../validator/setting-values.ts';
import { collect } from '../options.ts';
import { RECORD_BYTES_OPTION } from '../record-bytes-option.ts';
import { type Change, type ChangeOptions, lineOf, namesChange, proposalOf } from './committee-changes.ts';
import { readSharedModel } from './operator/genesis.ts';

export interface AmendmentOptions {
  readonly keepRecords?: number | 'all';
  readonly maxRecordBytes?: number;
  readonly sharedModel: readonly string[];
  readonly retireModel: readonly string[];
}

export function addAmendmentOptions(command: Command): Command {
  return command
    .option('--keep-records <time>', 'how long validators keep the contents of records, such as 90d, or all', (text) =>
      orAll(duration(...KEEP_BODIES_MS))(text, '--keep-records'),
    )
    .option(RECORD_BYTES_OPTION[0], 'a higher limit for the size of records', RECORD_BYTES_OPTION[2])
    .option(
      '--shared-model <file>',
      'a further shared model, from pq learn --out; may be given several times',
      collect(String),
      [],
    )
    .option('--retire-model <name>', 'a shared model that ends; may be given several times', collect(String), []);
}

/** Undefined if the options name none. Their order does not matter. Throws `USAGE_UPGRADE`, and the errors of the models' files. */
export async function amendmentOf(options: AmendmentOptions & ChangeOptions): Promise<Amendment | undefined> {
  const { keepRecords, maxRecordBytes, sharedModel, retireModel } = options;
  if ((keepRecords ?? maxRecordBytes ?? sharedModel[0] ?? retireModel[0]) === undefined) return undefined;
  if (namesChange(options))
    throw new UsageError('USAGE_UPGRADE', 'Change the members or the parameters in a proposal of its own.');
  const specs = (await Promise.all(sharedModel.map(readSharedModel))).map(({ spec }) => spec);
  return {
    ...(keepRecords !== undefined && { keepBodiesMs: keepRecords === 'all' ? null : keepRecords }),
    ...(maxRecordBytes !== undefined && { maxRecordBytes }),
    ...(specs.length > 0 && { addModels: specs.sort((a, b) => (a.name < b.name ? -1 : 1)) }),
    ...(retireModel.length > 0 && { retireModels: [...new Set(retireModel)].sort() }),
  };
}

/** True if the terms have all that the amendment asks for. That is no error, because a member may approve after the change. */
export function isInForce(terms: TermsStatus, amendment: Amendment): boolean {
  const { keepBodiesMs = terms.keepRecordsMs, maxRecordBytes = terms.maxRecordBytes } = amendment;
  const { addModels = [], retireModels = [] } = amendment;
  const hashes = terms.sharedModels.map(({ hash }) => hash);
  return (
    keepBodiesMs === terms.keepRecordsMs &&
    maxRecordBytes === terms.maxRecordBytes &&
    addModels.every((spec) => hashes.includes(modelHashOf(loadKernels(), spec))) &&
    retireModels.every((name) => terms.retiredModels.includes(name))
  );
}

/** The proposals that carry an amendment. Throws the codes of {@link requireValid}, because nobody should approve what all would refuse. */
export function amendingChange(
  committee: Committee,
  terms: TermsStatus,
  amendment: Amendment,
  nowMs = Date.now(),
): Change {
  requireValid(terms, amendment);
  const upgrades = partsOf(loadKernels(), committee, utf8(canonicalJson(amendment)));
  const parts = upgrades.map((part) => proposalOf(committee, part, nowMs));
  const fields = parts.pop()!;
  return { next: membersAfterAmendment(committee), fields, gate: undefined, parts, line: lineOf(committee, fields) };
}

/** One or two sentences for each thing that changes. */
export function describeAmendment(terms: TermsStatus, amendment: Amendment): string[] {
  const { keepBodiesMs = terms.keepRecordsMs, maxRecordBytes = terms.maxRecordBytes } = amendment;
  const { addModels = [], retireModels = [] } = amendment;
  const lines: string[] = [];
  if (keepBodiesMs !== terms.keepRecordsMs) lines.push(retentionText(terms.keepRecordsMs, keepBodiesMs));
  if (maxRecordBytes !== terms.maxRecordBytes)
    lines.push(
      `A record may have ${maxRecordBytes} bytes, in place of ${terms.maxRecordBytes}. This cannot be undone.`,
    );
  for (const name of retireModels)
    lines.push(
      `The shared model ${name} ends, with all that it has learned. Its file in a member's setting models goes on voting, but only with its first weights.`,
    );
  for (const spec of addModels)
    lines.push(`The members train the model ${spec.name} for records of kind ${spec.kind}. It reads ${readBy(spec)}.`);
  if (addModels.length > 0) lines.push('A new model lacks the earlier labels, until each member reports them again.');
  return lines;
}

function retentionText(beforeMs: number | null, nextMs: number | null): string {
  const isShorter = (nextMs ?? Number.POSITIVE_INFINITY) < (beforeMs ?? Number.POSITIVE_INFINITY);
  const effect = isShorter
    ? 'Older records are deleted at once, also those of open cases, and a longer window could not be filled again.'
    : 'Records that are due already stay deleted.';
  return `Validators keep the contents of records ${keptText(nextMs)}, and no longer ${keptText(beforeMs)}. ${effect}`;
}

/** Says what an operator allows by approving a model. */
export function consentText(spec: SharedModelSpec): string {
  return `This member may send gradients for ${spec.name}. They can reveal its labels and these fields: ${readBy(spec)}. With the setting privacy, each record spends a further ε.`;
}
