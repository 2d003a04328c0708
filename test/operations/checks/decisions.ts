/** Checks that the network decides, and that every member keeps the decisions, their proofs and the approved keys. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type AnswerVerifier, openVerifier } from '../../../src/verify.ts';
import { ask, call, decide } from '../client.ts';
import { EPOCHS } from '../committee.ts';
import { eventually, Violation } from '../eventually.ts';
import type { Network } from '../machine.ts';
import { type Decided, type Member, type Model, THIS_RELEASE } from '../model.ts';

type Sample = Decided & { readonly isDeleted: boolean };

/** Each member that signs gets a record decided. One approval and one rejection become samples. */
export async function checkDeciding({ model }: Network): Promise<void> {
  const proposed = model.signing.map((member, i) => decide(model, member, i === 1 ? 'REJECTED' : 'APPROVED'));
  model.samples.push(...(await Promise.all(proposed)).slice(0, 2));
}

export async function checkKept(network: Network): Promise<void> {
  const { model } = network;
  const { checkpoint } = model;
  const plain = await verifierOf(network);
  const strict = checkpoint && (await verifierOf(network, checkpoint));
  const checkMember = async (member: Member): Promise<void> => {
    // These calls come first, so that they can meet a member that is still fetching its archive.
    if (member.condition === 'signs') await checkKeys(model, member);
    for (const [i, decided] of model.samples.entries()) {
      const sample = { ...decided, isDeleted: i < model.deletedSamples };
      await checkProof(member, sample, plain, { proof: true });
      if (strict) await checkProof(member, sample, strict, { checkpoint: checkpoint.range });
    }
    await checkList(model, member);
  };
  await Promise.all(model.running.map(checkMember));
}

async function verifierOf({ machine, model }: Network, checkpoint?: object): Promise<AnswerVerifier> {
  const genesis = JSON.parse(readFileSync(machine.path('genesis.json'), 'utf8'));
  const verifier = await openVerifier(genesis, { checkpoint });
  if (model.epoch > 0) await verifier.follow(readFileSync(machine.path(EPOCHS)));
  return verifier;
}

/** A member may be behind, or answer 503 for a while. But it must never deny or change a decision of a commit that it has. */
function checkProof(member: Member, decided: Sample, verifier: AnswerVerifier, request: object): Promise<void> {
  const { id, record, decision, commit } = decided;
  return eventually(`${member.name} proves ${id} of commit ${commit} for ${JSON.stringify(request)}`, async () => {
    const hasCommit = Number((await call(member, 'Status')).certified) >= commit;
    const { status, text } = await ask(member, '/pq.v1.Decisions/Get', { id, votes: true, ...request });
    if (status === 404 && hasCommit && member.release === THIS_RELEASE) throw new Violation(text);
    assert.ok(status === 200, text);
    const answer = JSON.parse(text);
    assert.equal(answer.state, 'FINAL');
    if (answer.decision !== decision || Number(answer.commit) !== commit) {
      throw new Violation(`it was ${decision}, and is now ${answer.decision} in commit ${answer.commit}`);
    }
    assert.ok(answer.proof !== undefined, 'the answer has no proof');
    // An answer by id cannot prove the content or the kind of a deleted record.
    if (decided.isDeleted) delete answer.kind;
    const expected = decided.isDeleted ? { id } : { id, record };
    const { verified } = await verifier.verifyAnswer(answer, expected).catch((error: Error) => {
      throw new Violation(`the verifier refuses the answer: ${error.message}`);
    });
    assert.ok(verified, 'the proof leaves a part of the answer open');
  });
}

/** Another record under the first approved key is refused, and the two oldest kept records get their first answers again. */
async function checkKeys({ samples, deletedSamples }: Model, member: Member): Promise<void> {
  const approved = samples[0]!;
  const rival = { ...approved.record, data: { ...approved.record.data, amount: 4000 } };
  await eventually(`${member.name} refuses an approved key`, async () => {
    const { status, text } = await ask(member, '/pq.v1.Decisions/Propose', { record: rival, wait: '20s' });
    const { accepted, winner } = JSON.parse(text);
    if (accepted) throw new Violation(`it is approved again: ${text}`);
    assert.ok(status === 409 || winner === approved.id, text);
  });
  if (member.release !== THIS_RELEASE) return;
  for (const { id, record } of samples.slice(deletedSamples, deletedSamples + 2)) {
    const repeat = () => call(member, 'Propose', { record, wait: '20s' });
    const answer = await eventually(`${member.name} answers a repeated record`, repeat);
    assert.ok(answer.id === id, `${member.name} judges the record of ${id} again: ${JSON.stringify(answer)}`);
  }
}

/** The member lists every decision that a client got, and no two approvals with one key. */
function checkList({ decided }: Model, member: Member): Promise<void> {
  return eventually(`${member.name} lists every decision`, async () => {
    const listed = new Map<string, string>();
    const approvedKeys = new Set<string>();
    let pageToken: string | undefined;
    do {
      const page = await call(member, 'List', { pageSize: 1000, pageToken });
      for (const { id, key, decision, commit, accepted } of page.proposals ?? []) {
        listed.set(id, `${decision} ${commit}`);
        if (!accepted || key === undefined) continue;
        if (approvedKeys.has(key)) throw new Violation(`the key ${key} is approved twice`);
        approvedKeys.add(key);
      }
      pageToken = page.nextPageToken;
    } while (pageToken !== undefined);
    const missing = decided.filter(({ id, decision, commit }) => listed.get(id) !== `${decision} ${commit}`);
    assert.ok(missing.length === 0, `${missing.length} are missing or changed, first ${JSON.stringify(missing[0])}`);
  });
}
