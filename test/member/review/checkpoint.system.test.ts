import { expect, test } from 'vitest';
import { AnswerVerifier } from '../../../src/client/http/answer-verifier.ts';
import { fromHex } from '../../../src/common/bytes.ts';
import { loan, reviewNetwork } from './network.ts';

test('a ruling verifies under a checkpoint that covers it, and under one that covers only its record', async () => {
  const net = await reviewNetwork();
  const { service } = net.validators[0].node;
  const checkpointAfter = async (id: string) => {
    const { commit } = net.archive().byId(fromHex(id)).cursor;
    for (;;) {
      await net.propose(0, loan(undefined, 'aaaa'), 1000);
      const made = await net.wait(service.checkpoints.of()).catch(() => undefined);
      if (Number(made?.range.split('-')[1]) >= commit) return made;
    }
  };
  const id = await net.propose(0, loan('k'));
  const before = await checkpointAfter(id);
  await net.answer(id, 'APPROVE');
  await net.run(5_000);
  const after = await checkpointAfter((await net.review(id)).ruling);

  const verify = (checkpoint, answer) =>
    new AnswerVerifier(net.world.kernels, net.world.genesis, checkpoint).verifyAnswer(answer, { id });
  const answerFor = ({ range }) => net.wait(service.records.get(id, { checkpoint: range }));
  for (const checkpoint of [before, after]) {
    const { ruling } = await verify(checkpoint, await answerFor(checkpoint));
    expect(ruling).toMatchObject({ answer: 'APPROVE' });
  }
  // Old keys could have forged a ruling whose proof does not lead to the checkpoint.
  const mixed = { ...(await answerFor(after)), review: (await answerFor(before)).review };
  await expect(verify(after, mixed)).rejects.toMatchObject({ code: 'PROOF_UNCOVERED' });
});
