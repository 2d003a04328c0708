/** The tests of the files that `scripts/release.ts hold` writes. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { parse } from 'csv-parse/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkBackup } from '../../src/home/backup-list.ts';
import { openVerifier } from '../../src/verify.ts';
import { startService, written } from '../agent/llm/endpoint.ts';
import { Running } from '../cli/running.ts';
import { testReleasedHome } from './released-home.ts';
import { expectTestnet } from './released-testnet.ts';

const POLL = { timeout: 50_000, interval: 200 };
const roundOf = (states) => Math.max(...states.map(({ round }) => round));

export function testHeldRelease(version: string, commit: string): void {
  const { files, call, pq, start, stop, pathOf } = testReleasedHome(version, commit);
  const names = Object.keys(files.json('ids.json'));
  /** Bob has no `privacy`, so he follows the changelog's step for his gradients. */
  const startLearning = () => {
    vi.stubEnv('PQ_PLAIN_GRADIENTS', 'true');
    return start('bob', '--learn', 'loans.csv');
  };

  test.for(names)(`the answer %s of release ${version} verifies, with its record and its signed vote`, async (name) => {
    const verifier = await openVerifier(files.json('genesis.json'));
    const answer = files.json(`${name}.json`);
    const { id, decision, record, votes } = answer;
    const signedVotes = [{ verdict: votes[0].verdict }];
    expect(await verifier.verifyAnswer(answer, { id })).toMatchObject({
      // No proof can show that an expired record has no ruling.
      verified: !['open', 'objected', 'changing', 'two-failures'].includes(name),
      decision: { decision },
      record,
      signedVotes,
    });
  });

  test(`a home of release ${version} keeps its records, and its plugin, lists and models judge them as they did`, async () => {
    await start('alice');
    onTestFinished(stop);
    for (const name of names) {
      const { id, act, decision, record, plain } = files.json(`${name}.json`);
      expect.soft(await call('Get', { id, proof: true, votes: true }), name).toMatchObject({ act, decision, record });
      const { kind, data } = plain?.record ?? record;
      // A check has begun to reject payouts since then.
      if (kind === 'payout') continue;
      const again = await call('Propose', { record: { kind, data, key: `${name} again` }, wait: '20s' });
      expect.soft(again.decision, name).toBe(decision);
      // The windows of a card have grown since then.
      if (kind === 'card') continue;
      const { answer } = files
        .json('calls.json')
        .find(({ method, request }) => method === 'Explain' && request.id === id);
      expect.soft(judgementOf(await call('Explain', { id: again.id })), name).toEqual(judgementOf(answer));
    }
  });

  // Releases before 0.9.0 were held without these parts.
  test.runIf(names.includes('objected'))(`an objection that release ${version} stored keeps its id`, async () => {
    await start('alice');
    onTestFinished(stop);
    const { id } = files.json('objected.json');
    const { answer } = files
      .json('calls.json')
      .find(({ method, request }) => method === 'GetReview' && request.id === id);
    const objection = answer.causes.find(({ type }) => type === 'REJECTION');
    await expect(call('AnswerReview', { id, answer: 'APPROVE' })).rejects.toMatchObject({ code: 'REVIEW_OBJECTION' });
    await call('AnswerReview', { id, answer: 'APPROVE', overrule: [objection.newId] });
    await vi.waitFor(
      async () => expect((await call('Get', { kind: 'payout', key: 'objected' })).act).toBe('YES'),
      POLL,
    );
  });

  test.runIf(existsSync(files.path('learner.json')))(
    `a deep model of release ${version} keeps its states and its scores, and learns on`,
    async () => {
      const { record, p, states } = files.json('learner.json');
      const statesNow = async () => JSON.parse(await pq('hallucinations', '--home', 'bob', '--json'));
      onTestFinished(stop);
      await start('bob');
      expect(await statesNow()).toMatchObject(states);
      const { id } = await call('Propose', { record: { ...record, key: 'again' }, wait: '20s' }, 'bob');
      expect((await call('Explain', { id }, 'bob')).p).toBe(p);
      await stop();
      await startLearning();
      await vi.waitFor(async () => expect(roundOf(await statesNow())).toBeGreaterThan(roundOf(states)), POLL);
    },
  );

  // Releases before 0.10.0 were held without these parts.
  const hasAmendment = names.includes('changing');

  test.runIf(hasAmendment)(`an id of release ${version} still covers every text of a check`, async () => {
    await start('alice');
    onTestFinished(stop);
    const { id } = files.json('changing.json');
    const overrule = files.json('changing-review.json').causes.flatMap(({ newId }) => newId ?? []);
    await call('AnswerReview', { id, answer: 'APPROVE', overrule });
    await vi.waitFor(
      async () => expect((await call('Get', { kind: 'payout', key: 'changing' })).act).toBe('YES'),
      POLL,
    );
  });

  test.runIf(hasAmendment)(`the tests of a policy of release ${version} pass`, async () => {
    expect(await pq('policy', 'test', '--home', 'alice')).toContain('2 of 2');
  });

  test.runIf(hasAmendment)(`a network that release ${version} amended keeps its terms and its proofs`, async () => {
    const { id, terms } = files.json('learner.json');
    await start('bob');
    onTestFinished(stop);
    expect(JSON.parse(await pq('status', '--home', 'bob', '--json')).terms).toMatchObject(terms);
    await pq('proof', id, '--votes', '--home', 'bob', '--out', 'amended.json');
    await pq('committee', 'chain', '--home', 'bob', '--out', 'epochs.bin');
    const trust = ['--genesis', 'bob/genesis.json', '--epochs', 'epochs.bin'];
    const report = await pq('verify', 'amended.json', ...trust, '--json');
    expect(JSON.parse(report)).toMatchObject({ verified: true, decision: { id } });
  });

  test.runIf(hasAmendment)(`a consent that release ${version} stored still lets an added model learn`, async () => {
    await startLearning();
    onTestFinished(stop);
    const statesNow = async () => JSON.parse(await pq('hallucinations', '--home', 'bob', '--json'));
    const addedNow = async () => (await statesNow()).filter(({ model }) => model === 'added');
    await vi.waitFor(async () => expect(roundOf(await addedNow())).toBeGreaterThan(0), POLL);
  });

  test.runIf(hasAmendment)(`a judge of release ${version} keeps its question and its policy's id`, async () => {
    const { record, policy } = files.json('judge.json');
    expect(JSON.parse(await pq('policy', 'show', '--home', 'carol', '--json'))).toMatchObject(policy);
    const { url } = await startService(() => written('no'));
    const file = pathOf('carol/judge.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), url }));
    await start('carol');
    onTestFinished(stop);
    const { id, act } = await call('Propose', { record: { ...record, key: 'again' }, wait: '20s' }, 'carol');
    expect(act).toBe('YES');
    expect((await call('Explain', { id }, 'carol')).policy.id).toBe(policy.id);
  });

  // Releases before 0.11.0 were held without these parts.
  const hasHeldList = existsSync(files.path('held-list.json'));

  test.runIf(hasHeldList)(`a label that release ${version} gave to an added model is not repeated`, async () => {
    const { id, published } = files.json('learner.json');
    await start('bob');
    onTestFinished(stop);
    const { results } = await call('ReportMany', { labels: [{ id, label: 'APPROVE' }], publish: true }, 'bob');
    expect(results).toMatchObject([{ change: 'SAME', published }]);
    expect(results[0].taughtAgain).toBeUndefined();
  });

  test.runIf(hasHeldList)(`a vote of release ${version} under a held list keeps its policy`, async () => {
    const { id, reasons } = files.json('held-list.json');
    writeFileSync(pathOf('dave/blocked.txt'), 'P-1\nP-2\n');
    await start('dave');
    onTestFinished(stop);
    expect(await call('Explain', { id }, 'dave')).toMatchObject(reasons);
  });

  // Releases before 0.12.0 were held without these parts.
  const hasPeriod = existsSync(files.path('period.csv'));

  test.runIf(hasPeriod)(`a period of release ${version} verifies, and its table keeps every cell`, async () => {
    writeFileSync(pathOf('period.jsonl'), brotliDecompressSync(readFileSync(files.path('period.jsonl.br'))));
    await pq('verify', 'period.jsonl', '--genesis', 'alice/genesis.json', '--out', 'period.csv');
    const rowsOf = (path) => parse(readFileSync(path), { columns: true, bom: true });
    expect(rowsOf(pathOf('period.csv'))).toMatchObject(rowsOf(files.path('period.csv')));
  });

  test.runIf(hasPeriod)(`a test network of release ${version} starts with its chain id and policy ids`, () => {
    const ids = files.json('testnet/ids.json');
    return expectTestnet({ files: files.path('testnet'), network: files.path('testnet'), ...ids });
  });

  // Releases before 0.13.0 were held without these parts.
  const hasNote = existsSync(files.path('noted-flags.json'));

  test.runIf(hasNote)(`a note of release ${version} keeps the folder, and notices a forgotten flag`, async () => {
    const forgetful = new Running(['start', '--home', 'frank'], pathOf('.'));
    expect(await forgetful.code()).toBe(2);
    expect(forgetful.output).toContain('POLICY_PART_GONE');
    await start('frank', ...files.json('noted-flags.json').flags);
    onTestFinished(stop);
    const actOn = async (amount) =>
      (await call('Propose', { record: { kind: 'payout', data: { amount } }, wait: '20s' }, 'frank')).act;
    expect(await actOn(100)).toBe('YES');
    expect(await actOn(101)).toBe('NO');
  });

  test.runIf(hasNote)(`a period of release ${version} with a proposal that is no record verifies`, async () => {
    const verifier = await openVerifier(files.json('liar-genesis.json'));
    const period = brotliDecompressSync(readFileSync(files.path('liar-period.jsonl.br')));
    const lines = period.toString().trimEnd().split('\n');
    expect(await verifier.verifyPeriod(lines)).toMatchObject({ decisions: 3, others: { malformed: 1 } });
  });

  test(`a backup of release ${version} is whole`, () => {
    expect(checkBackup(pathOf('backup'))).toMatchObject({ damaged: [], edited: [] });
  });
}

/** The policy has another id, because the upgrade step changes its plugin. */
function judgementOf({ p, approveBelow, rejectAbove }) {
  return { p, approveBelow, rejectAbove };
}
