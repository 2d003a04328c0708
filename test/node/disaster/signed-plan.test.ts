/** The fixture has real signatures, and is never made again. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { verify } from '../../../src/crypto/verify.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { signPlan } from '../../../src/node/disaster/agreement.ts';
import { parsePlan, parseReport } from '../../../src/node/disaster/documents.ts';
import * as hold from '../../../src/node/disaster/hold.ts';
import { checkPlan, linkOf } from '../../../src/node/disaster/plan.ts';
import { parseGenesis } from '../../../src/protocol/committee/genesis.ts';
import { encodeEpochChain, encodeEpochLink } from '../../../src/protocol/proofs/epoch-chain.ts';
import { Verifier } from '../../../src/protocol/proofs/verifier.ts';
import { initSigner } from '../../../src/signer/home.ts';
import { headerOf } from '../../signer/headers.ts';
import { PLUGIN, serveHome } from '../../signer/serving.ts';
import { temporaryDirectory } from '../temporary.ts';

const kernels = loadKernels();
const read = (name) => readFileSync(new URL(`fixtures/recovery-1/${name}`, import.meta.url), 'utf8');
const genesis = parseGenesis(JSON.parse(read('genesis.json')));
const plan = await checkPlan({ kernels, genesis, verify }, parsePlan(read('plan.json'), 'plan.json'));
const withCode = (code) => expect.objectContaining({ code });

test('a verifier follows a signed plan of format 1 into the next epoch', async () => {
  expect(plan.reports[0]).toEqual(parseReport(read('alice-report.json'), 'alice-report.json'));
  const verifier = new Verifier(kernels, genesis);
  await verifier.follow(encodeEpochChain([encodeEpochLink(linkOf(plan))]));
  expect(verifier.epoch).toBe(1);
});

test('after a plan, pq signer signs no block and no other plan of that epoch', async () => {
  const home = temporaryDirectory();
  await initSigner(home, PLUGIN, true);
  const { signer } = await serveHome(home);
  const [{ chainId }, [member]] = [plan.commit, plan.survivors];
  await signer.signHeader(headerOf(72, { chainId }).preimage);
  await signPlan(kernels, plan, member, signer);
  await signPlan(kernels, plan, member, signer);
  const other = { ...plan, commit: { ...plan.commit, index: plan.commit.index + 1 } };
  await expect(signPlan(kernels, other, member, signer)).rejects.toEqual(withCode('SIGNER_REFUSED'));
  await expect(signer.signHeader(headerOf(73, { chainId }).preimage)).rejects.toEqual(withCode('SIGNER_REFUSED'));
  await signer.signHeader(headerOf(1, { chainId, epoch: 1 }).preimage);
});

test('a report can be taken back, and only the signed plan ends the hold of a home that has signed', async () => {
  const home = temporaryDirectory();
  await hold.holdAfterReport(home);
  expect(() => hold.requireNoHold(home)).toThrow(withCode('RECOVERY_REPORTED'));
  expect(await hold.cancelReport(home)).toBe(true);
  hold.requireNoHold(home);
  await hold.holdAfterReport(home);
  await hold.holdForPlan(home, { id: 'aa', earlierIds: [] });
  await hold.holdForPlan(home, { id: 'aa', earlierIds: [] });
  const signOther = (folder, id) => hold.holdForPlan(folder, { id, earlierIds: [] });
  for (const step of [signOther, hold.releaseAfterPlan, hold.cancelReport])
    await expect(step(home, 'bb')).rejects.toEqual(withCode('RECOVERY_SIGNED'));
  await hold.releaseAfterPlan(home, 'aa');
  hold.requireNoHold(home);
});
