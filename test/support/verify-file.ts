/** The reports of `pq verify` on bytes in memory. */
import { checkEvidence, checkProof, openChecker } from '../../src/cli/commands/verify.ts';

export async function verifyWithGenesis(file, genesis, { id, chain, checkpoint } = {}) {
  const check = await openChecker(genesis, chain, checkpoint);
  return check((verifier) => checkProof(verifier, file, id));
}

export async function verifyEvidenceWithGenesis(file, genesis) {
  const check = await openChecker(genesis);
  return check((verifier) => checkEvidence(verifier, file));
}
