"""Signed votes, as docs/protocol.md defines them in sections 6 and 13."""

import struct
from dataclasses import dataclass

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA65PublicKey

from ._errors import PqError
from ._proofs import Chain, Decision, container, require, root_above, sha3, variable_items
from ._records import Json

MAX_BYTES = 2**24
MAX_MEMBERS = 128
APPROVED_BY_QUORUM = (1, 0)
BALLOT_CONFIDENCE_BITS = 14
BALLOT_VERDICTS = (None, "APPROVE", "REJECT", "ABSTAIN")
# Chain, epoch, round, author, payloadRoot, proposals, modelId, and the hash of the votes.
PREIMAGE = struct.Struct("<x32sIIH8x32s4xI2x32s32x32s32x")


@dataclass(frozen=True)
class SignedVote:
    """A member's verdict, and the id of the policy that it has named, in hex. A `late` vote was not counted."""

    validator: str
    verdict: str
    policy: str
    late: bool = False


def signed_votes(chain: Chain, decision: Decision, encoded: bytes) -> tuple[list[SignedVote], bool]:
    """The votes on a proved decision, and whether they have the approvals that it needed."""
    require(len(encoded) <= MAX_BYTES, "PROOF_MALFORMED", "The signed votes are too large")
    carriers, voters = (variable_items(each) for each in container(encoded, "* *"))
    require(max(len(carriers), len(voters)) <= MAX_MEMBERS, "SSZ_LIMIT", "There are too many signed votes")
    committee = chain.committees[decision.epoch]
    targets = {}
    for carrier in carriers:
        preimage, position, path = container(carrier, "221s I *")
        *origin, _, _, root, count, _, _ = PREIMAGE.unpack(preimage)
        require(origin == [chain.id, decision.epoch], "VOTES_ORIGIN", "A block is of another network or epoch")
        require(root_above(decision.id, position, count, path) == root, "VOTES_PATH", "A block lacks this proposal")
        targets[sha3(b"pq/header/1", preimage)] = position, count
    shown, used, approving, previous = [], set(), 0, -1
    for voter in voters:
        preimage, votes, index, signature = container(voter, "221s * H 3309s")
        *origin, block_round, author, _, _, policy, votes_hash = PREIMAGE.unpack(preimage)
        require(origin == [chain.id, decision.epoch], "VOTES_ORIGIN", "A vote is of another network or epoch")
        require(previous < author < len(committee.keys), "VOTES_AUTHOR", "A voter is repeated, or is no member")
        previous = author
        require(sha3(votes) == votes_hash, "VOTES_SIGNATURE", "The votes are not the signed ones")
        check_signature(committee.keys[author], signature, preimage)
        target, *lists = container(variable_items(votes)[index], "40s * * *")
        digest = target[6:38]
        require(digest in targets, "VOTES_TARGET", "A vote is on another block")
        used.add(digest)
        verdict = verdict_at(*targets[digest], *lists)
        if decision.ballots is None:
            late = block_round > decision.round
        else:
            late = verdict != BALLOT_VERDICTS[decision.ballots[author] >> BALLOT_CONFIDENCE_BITS]
        approving += committee.stakes[author] if verdict == "APPROVE" and not late else 0
        shown.append(SignedVote(committee.names[author], verdict, policy.hex(), late))
    require(shown and len(used) == len(carriers), "VOTES_TARGET", "A block has no vote")
    needs_approvals = (decision.decision, decision.reason) == APPROVED_BY_QUORUM
    return shown, not needs_approvals or approving >= committee.required


def check_signature(key: bytes, signature: bytes, preimage: bytes) -> None:
    digest = sha3(b"pq/header/1", preimage)
    try:
        MLDSA65PublicKey.from_public_bytes(key).verify(signature, digest, b"photon-quasar/header/1")
    except InvalidSignature:
        raise PqError("VOTES_SIGNATURE", "The signature of a vote is wrong: do not act on this answer.") from None


def verdict_at(position: int, count: int, rejects: bytes, abstains: bytes, logits: bytes) -> str:
    # The highest bit of a bitlist marks its end.
    bitlists = [int.from_bytes(each, "little") for each in (rejects, abstains)]
    lengths = [bits.bit_length() - 1 for bits in bitlists] + [len(logits)]
    require(all(length in (0, count) for length in lengths), "VOTES_TARGET", "A vote does not fit its block")
    is_rejected, has_abstained = (bits > 1 and bits >> position & 1 for bits in bitlists)
    return "REJECT" if is_rejected else "ABSTAIN" if has_abstained else "APPROVE"


def agree(said: list[Json], signed: list[SignedVote]) -> bool:
    """True unless the `votes` of an answer repeat a member, or differ from a signed vote."""
    by_name = {vote.validator: vote for vote in signed}
    for vote in said:
        own = by_name.get(vote["validator"])
        if own and (vote["verdict"] != own.verdict or (vote.get("model") or own.policy[:16]) != own.policy[:16]):
            return False
    return len({vote["validator"] for vote in said}) == len(said)
