/**
 * Reads what only protocol version 1 (release 0.1.0-a) wrote: genesis documents and blocks. Its networks cannot continue. Its commits,
 * certificates, proofs and evidence have today's encodings, so the verifier needs nothing else for them.
 */
import { equalBytes, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { BLOCK_FIXED_BYTES, HEADER_DIGEST_PREFIX } from './blocks/block.ts';
import {
  FIELDS_BYTES,
  HEADER_FIXED_BYTES,
  REF_BYTES,
  readBitlist,
  readCommitVotes,
  readFields,
  readParents,
  readRef,
} from './blocks/header.ts';
import { readProposal } from './blocks/proposal.ts';
import { type Genesis, parseGenesis } from './committee/genesis.ts';
import { MAX_PROPOSALS, MAX_VOTES, SIGNATURE_BYTES } from './constants.ts';
import { OFFSET_BYTES, SszReader } from './ssz.ts';
import type { BlockDigest, Header, Proposal, Ref, Vote } from './types.ts';
import { PROTOCOL_VERSION } from './version.ts';

const ID_PREFIX = utf8('pq/proposal/1');
/** target, confidence u16, offsets of rejects and abstains. */
const VOTE_FIXED_BYTES = REF_BYTES + 2 + 2 * OFFSET_BYTES;

/** As {@link parseGenesis}, but version 1 is accepted too. Use such a document only to verify and to export. */
export function parseGenesisToRead(json: unknown): Genesis {
  if ((json as { readonly version?: unknown } | null)?.version !== 1) return parseGenesis(json);
  const genesis = json as Genesis;
  const { chainName, validators, parameters, application } = genesis;
  // Version 1 allowed any text in names, more leaders, and the application `payments`. All other rules are the same.
  const plain = (name: unknown, substitute: string): unknown => (typeof name === 'string' ? substitute : name);
  parseGenesis({
    ...genesis,
    version: PROTOCOL_VERSION,
    chainName: plain(chainName, 'chain'),
    validators:
      Array.isArray(validators) && validators.map((each, i) => ({ ...each, name: plain(each?.name, `v${i}`) })),
    parameters: { ...parameters, ...(Number.isInteger(parameters?.leadersPerRound) && { leadersPerRound: 1 }) },
    application: { ...application, ...(String(application?.name) === 'payments' && { name: 'kv' }) },
  });
  return genesis;
}

/** A block of version 1. Its votes have no logits, and the id of a proposal is the hash of its whole encoding. */
export interface Version1Block {
  readonly header: Omit<Header, 'votes'> & { readonly votes: readonly Omit<Vote, 'logits'>[] };
  readonly ref: Ref;
  readonly signature: Uint8Array;
  readonly proposals: readonly { readonly id: Uint8Array; readonly proposal: Proposal }[];
}

/** Throws `BLOCK_PAYLOAD_ROOT`, and the codes of {@link SszReader}. */
export function decodeVersion1Block(kernels: Kernels, bytes: Uint8Array): Version1Block {
  const reader = new SszReader(bytes);
  reader.enter(0, reader.length, BLOCK_FIXED_BYTES);
  const [headerAt, signature, payloadAt] = [reader.offset(), reader.vector(SIGNATURE_BYTES), reader.offset()];
  reader.enter(headerAt, payloadAt, HEADER_FIXED_BYTES);
  const fields = readFields(reader);
  const [parentsAt, votesAt, commitVotesAt] = [reader.offset(), reader.offset(), reader.offset()];
  const header = {
    ...fields,
    parents: readParents(reader, parentsAt, votesAt),
    votes: elements(reader, votesAt, commitVotesAt, MAX_VOTES).map(([start, end]) => readVote(reader, start, end)),
    commitVotes: readCommitVotes(reader, commitVotesAt, payloadAt),
  };
  const hash = (start: number, end: number): Uint8Array => kernels.sha3_256(reader.raw(start, end));
  const lists = [hash(parentsAt, votesAt), hash(votesAt, commitVotesAt), hash(commitVotesAt, payloadAt)];
  const digest = kernels.sha3_256(HEADER_DIGEST_PREFIX, reader.raw(headerAt, headerAt + FIELDS_BYTES), ...lists);
  reader.enter(payloadAt, reader.length, OFFSET_BYTES);
  const places = elements(reader, reader.offset(), reader.length, MAX_PROPOSALS);
  if (!equalBytes(kernels.merkleRoot(places.map(([start, end]) => reader.raw(start, end))), fields.payloadRoot)) {
    throw new PqError('BLOCK_PAYLOAD_ROOT', 'The payload is not the one that the header names.');
  }
  return {
    header,
    ref: { round: fields.round, author: fields.author, digest: digest as BlockDigest },
    signature,
    proposals: places.map(([start, end]) => ({
      id: kernels.sha3_256(ID_PREFIX, reader.raw(start, end)),
      proposal: readProposal(reader, start, end),
    })),
  };
}

function elements(reader: SszReader, start: number, end: number, limit: number): (readonly [number, number])[] {
  const bounds = reader.enterElements(start, end, limit);
  return bounds.slice(1).map((to, i) => [bounds[i]!, to]);
}

function readVote(reader: SszReader, start: number, end: number): Omit<Vote, 'logits'> {
  reader.enter(start, end, VOTE_FIXED_BYTES);
  const [target, confidence, rejectsAt, abstainsAt] = [readRef(reader), reader.u16(), reader.offset(), reader.offset()];
  return {
    target,
    confidence,
    rejects: readBitlist(reader, rejectsAt, abstainsAt),
    abstains: readBitlist(reader, abstainsAt, end),
  };
}
