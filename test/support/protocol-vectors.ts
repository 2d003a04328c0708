/** The objects of test/protocol/protocol-vectors.json: everything from seeds, so that whoever makes them again gets the same bytes. */
import { toHex } from '../../src/common/bytes.ts';
import type { Kernels } from '../../src/kernels/kernels.ts';
import { bitlistOf, buildBlock, signBlock } from '../../src/protocol/blocks/block.ts';
import { commitDigest, decisionLeaf, encodeCommit } from '../../src/protocol/blocks/commit.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposal, strippedProposal } from '../../src/protocol/blocks/proposal.ts';
import { stripBlock } from '../../src/protocol/blocks/stripped-block.ts';
import { committeeAfter, committeeHash, committeeOf, leaderSchedule } from '../../src/protocol/committee/committee.ts';
import { canonicalJson } from '../../src/protocol/committee/genesis.ts';
import { encodeCommittee } from '../../src/protocol/committee/members.ts';
import { applyUpgrade, consentDigest, emptyUpgrade } from '../../src/protocol/committee/upgrade.ts';
import { encodeUpgrade } from '../../src/protocol/committee/upgrade-codec.ts';
import { encodeCertificate, entryOf } from '../../src/protocol/proofs/certificate.ts';
import { encodeModelProof, modelRootOf, sharedModelRoot } from '../../src/protocol/proofs/model-proof.ts';
import { encodeState, firstState, stateHash } from '../../src/protocol/proofs/model-state.ts';
import type { CommitDigest, CommitIndex } from '../../src/protocol/types.ts';
import { makeBlock, makeCommit, makeGenesis, makeRecords, makeVote } from './chain.ts';
import { makeJoin, makeUpgrade } from './upgrades.ts';

/** Everything in hex. Signatures are fillers: encodings do not depend on who can make them. */
export function protocolVectors(kernels: Kernels) {
  const genesis = makeGenesis({ stakes: [3, 1, 1, 2], parameters: { leadersPerRound: 2 } });
  const committee = committeeOf(kernels, genesis);
  const proposal = {
    version: 1,
    kind: 2,
    expiryMs: 1_700_000_030_000,
    sender: Uint8Array.of(1, 2, 3),
    body: Uint8Array.of(4, 5),
    signature: Uint8Array.of(6),
  };
  const identified = identifyProposal(kernels, encodeProposal(proposal));
  const first = makeBlock(kernels, committee, 1, 2, { payload: [identified] });
  const [record] = makeRecords(kernels, 1);
  const old = makeBlock(kernels, committee, 1, 3, { payload: [identified, record!] });
  const leaf = decisionLeaf({ id: identified.id, decision: 'APPROVED', reason: 'QUORUM', confidence: 9_000 }, 7);
  const commit = {
    ...makeCommit(committee, 1),
    leader: first.ref,
    blocksRoot: kernels.merkleRoot([]),
    decisionsRoot: kernels.merkleRoot([leaf]),
  };
  const digest = commitDigest(kernels, commit);
  const commitVotes = [{ index: 1 as CommitIndex, digest }];
  const draft = {
    ...first.header,
    round: 2 as never,
    parents: [first.ref],
    votes: [makeVote(first.ref, [true], [], [163])],
  };
  const rich = signBlock(buildBlock(kernels, { ...draft, commitVotes }, Payload.of(kernels, [])), first.signature);
  const signers = [0, 2, 3].map((author) => entryOf(makeBlock(kernels, committee, 4, author, { commitVotes })));
  const join = makeJoin(1);
  const upgrade = { ...emptyUpgrade(committee), joins: [join], leaves: [1], stakes: [{ author: 3, stake: 5 }] };
  const members = applyUpgrade(committee, upgrade);
  const origin = { index: 9 as CommitIndex, digest: digest as CommitDigest, timestampMs: 1_700_000_009_000 };
  const next = committeeAfter(kernels, committee, members, origin);
  const carried = makeUpgrade(kernels, committee, upgrade);
  const schedule = leaderSchedule(kernels, committee);
  const inForce = firstState(new Float32Array(3), 0);
  const parent = stateHash(kernels, 'origins', inForce);
  const learned = { round: 1, parent, timeMs: 1_700_000_001_000, contributors: [0, 2, 3], evidence: 5 };
  const head = { ...learned, weights: Float32Array.of(0.5, -1, 0.25) };
  const parts = [encodeState(inForce), encodeState(head), new Uint8Array(0)].map((part) => kernels.sha3_256(part));
  const roots = [sharedModelRoot(kernels, 'origins', parts), new Uint8Array(32).fill(7)];
  const modelCommit = { ...commit, modelRoot: modelRootOf(kernels, roots) };
  const certificate = { commits: [modelCommit], entries: [] };
  return {
    genesis: {
      canonicalJson: canonicalJson(genesis),
      chainId: toHex(committee.chainId),
      committee: toHex(encodeCommittee(committee.validators, committee.parameters)),
      committeeHash: toHex(committee.hash),
      refs: committee.genesisRefs.map(({ digest: ref }) => toHex(ref)),
      leaders: [1, 2, 3, 4, 5, 6, 7, 8].map((round) => schedule.leaders(round)),
    },
    proposal: {
      bytes: toHex(identified.bytes),
      bodyHash: toHex(kernels.sha3_256(proposal.body)),
      id: toHex(identified.id),
    },
    deletedBodies: {
      record: toHex(record!.bytes),
      id: toHex(record!.id),
      recordWithout: toHex(strippedProposal(record!)),
      block: toHex(old.bytes),
      digest: toHex(old.ref.digest),
      blockWithout: toHex(stripBlock(kernels, old.bytes)),
    },
    blocks: [first, rich].map((block) => ({ bytes: toHex(block.bytes), digest: toHex(block.ref.digest) })),
    bitlists: [[true], [false, true], new Array(8).fill(true)].map((flags) => toHex(bitlistOf(flags).bytes)),
    commit: { bytes: toHex(encodeCommit(commit)), digest: toHex(digest), leaf: toHex(leaf) },
    certificate: { bytes: toHex(encodeCertificate({ commits: [commit], entries: signers })), stake: 6 },
    model: {
      state: toHex(encodeState(head)),
      hash: toHex(stateHash(kernels, 'origins', head)),
      root: toHex(roots[0]!),
      modelRoot: toHex(modelCommit.modelRoot),
      proof: toHex(encodeModelProof({ certificate, name: 'origins', roots, parts, inForce, head })),
    },
    upgrade: {
      body: toHex(encodeUpgrade(upgrade)),
      id: toHex(carried.id),
      consentDigest: toHex(consentDigest(kernels, upgrade, join)),
      nextCommittee: toHex(encodeCommittee(members.validators, members.parameters)),
      nextCommitteeHash: toHex(committeeHash(kernels, members)),
      nextRefs: next.genesisRefs.map(({ digest: ref }) => toHex(ref)),
    },
  };
}
