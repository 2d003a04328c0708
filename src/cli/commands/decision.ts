import { create, toJsonString } from '@bufbuild/protobuf';
import { type Command, Option } from 'commander';
import { ProposalSchema } from '../../api/gen/pq/v1/pq_pb.ts';
import { proposalOf } from '../../api/messages.ts';
import { withoutPlain } from '../../client/http/plain-keys.ts';
import type { Outcome } from '../../client/outcome.ts';
import { fromHex, toHex, utf8 } from '../../common/bytes.ts';
import { PqError, UsageError } from '../../common/errors.ts';
import { bytes, harmless } from '../../common/format.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { askDecision, type Question, type Told } from '../decision-question.ts';
import { EXIT, type ExitCode, withExitCode } from '../exit.ts';
import { integer } from '../options.ts';
import { addApiAccess } from '../propose/target.ts';
import { addNodeChoice } from '../reach.ts';
import { answerLines, laterRuling, uncheckedOf } from '../ui/answer.ts';
import { decisionText } from '../ui/outcomes.ts';
import { Terminal } from '../ui/terminal.ts';

const MAY_BE_REVIEWED =
  "A review may have followed. Only a node's API shows it: give --api URL, or the --home of a validator with an API.";
const MAX_WAIT_SECONDS = 3600;

/** Help text of the commands that end in decisions. */
export const EXIT_CODES = `
Exit codes: 0 every decision is final, and every approved proposal was carried out; 1 not so; 2 wrong usage.`;

interface DecisionOptions extends Question {
  readonly json?: boolean;
}

export function addDecisionCommand(program: Command): void {
  addApiAccess(addNodeChoice(program.command('decision'), { withApi: true }))
    .description('ask a node for the decision on a proposal')
    .argument('<id>', 'id of the proposal, 64 hex digits: pq client prints it', proposalId)
    .addOption(
      new Option('--api <url>', 'API of a node, in place of --endpoint; it shows reviews too').conflicts('endpoint'),
    )
    .option('--wait <s>', 'seconds to wait for a final decision', integer('wait', 0, MAX_WAIT_SECONDS), 5)
    .option(
      '--proof <file>',
      'write the proof of the decision, for pq verify, to this file; FILE.json also proves a review',
    )
    .option('--json', 'print one JSON object')
    .addHelpText('after', EXIT_CODES)
    .action(withExitCode(runDecision));
}

async function runDecision(id: Uint8Array, options: DecisionOptions): Promise<ExitCode> {
  requireOutput(options.proof, 'proof');
  const told = await askDecision(id, options);
  const terminal = new Terminal(options.json === true ? process.stderr : process.stdout, process.env);
  if (options.json === true) process.stdout.write(`${JSON.stringify(answerJson(id, told), null, 2)}\n`);
  else printAnswer(terminal, told);
  const { outcome } = told;
  if (outcome?.state !== 'FINAL') return EXIT.NEGATIVE;
  if (options.proof !== undefined) writeProof(terminal, id, fileOf(terminal, outcome, options.proof), options.proof);
  return outcome.decision === 'APPROVED' && !outcome.accepted ? EXIT.NEGATIVE : EXIT.OK;
}

/** A binary proof shows one decision, so the proofs of a review need the whole answer. */
function fileOf(terminal: Terminal, outcome: Outcome, file: string): Uint8Array | null {
  if (outcome.reason !== 'SPLIT' || outcome.proof === undefined) return outcome.proof ?? null;
  if (file.endsWith('.json'))
    return utf8(`${toJsonString(ProposalSchema, create(ProposalSchema, proposalOf(withoutPlain(outcome))))}\n`);
  if (outcome.review !== undefined)
    terminal.line('This file lacks the proofs of the review: give it a name that ends in .json.');
  return outcome.proof;
}

/** Writes the proof of a decision. Throws `PROOF_NONE` for a proposal that expired before it was in any commit. */
export function writeProof(terminal: Terminal, id: Uint8Array, proof: Uint8Array | null, file: string): void {
  if (proof === null) {
    throw new PqError(
      'PROOF_NONE',
      'The proposal expired before it was in any commit, so there is no proof: submit it again.',
    );
  }
  replaceFile(file, proof, { isPrivate: file.endsWith('.json') });
  terminal.line(`proof of ${toHex(id)}: ${file}, ${bytes(proof.length)}`);
}

function printAnswer(terminal: Terminal, { outcome, mayBeReviewed }: Told): void {
  if (outcome?.state === 'FINAL') {
    const provedAnswer = outcome.review?.verified === true ? outcome.review.answer : undefined;
    terminal.line(decisionText(terminal, outcome) + laterRuling(outcome.decision, provedAnswer));
    for (const [name, text] of answerLines(outcome)) terminal.line(`${name.padEnd(9)} ${harmless(text)}`);
    if (mayBeReviewed) terminal.line(MAY_BE_REVIEWED);
    return;
  }
  const say = (word: string, text: string): void => terminal.line(`${terminal.paint('yellow', word)}  ${text}`);
  if (outcome?.state === 'PENDING')
    say('PENDING', 'this node took the proposal, and there is no decision yet: ask again');
  else if (outcome?.state === 'DECIDED') say('PENDING', 'there is a decision, and no certificate yet: ask again');
  else
    say(
      'UNKNOWN',
      'this node has no decision on this id. Before a decision only the node that took a proposal knows it: ask that one',
    );
}

function answerJson(id: Uint8Array, { outcome, mayBeReviewed }: Told): object {
  if (outcome?.state !== 'FINAL')
    return { id: toHex(id), state: outcome ? 'PENDING' : 'UNKNOWN', accepted: false, act: 'NOT_YET' };
  const { accepted, decision, reason, confidence = 0, execution = null, commit, act, winner, copyOf, review } = outcome;
  return {
    ...{ id: toHex(id), state: 'FINAL', accepted, decision, reason },
    ...{ confidence: Math.round(confidence * CONFIDENCE_MAX), execution, commit, act, winner, copyOf },
    recordConfidence: outcome.recordConfidence,
    review: review && { ...review, evidence: undefined },
    ...{ verified: outcome.verified === true, unchecked: uncheckedOf(outcome) },
    ...(mayBeReviewed && { note: MAY_BE_REVIEWED }),
  };
}

/** Throws `USAGE_ID`. */
export function proposalId(text: string): Uint8Array {
  if (/^[0-9a-fA-F]{64}$/.test(text)) return fromHex(text.toLowerCase());
  throw new UsageError('USAGE_ID', `The id of a proposal has 64 hex digits, not ${JSON.stringify(text.slice(0, 80))}.`);
}
