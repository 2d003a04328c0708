/** The main job on real input: models decide a table, and people answer the rest while the members change. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { outsideFile } from '../support/outside-files.ts';
import { rowsOf, SOON, startMembers } from './members.ts';

const TABLE = outsideFile('data/german-credit.csv.gz');
/** Each member weighs the duration of a loan and other columns in its own way. */
const MODELS = {
  alice: { input: ['months_loan_duration', 'amount'], weights: [0.2, 0.0002], bias: -7 },
  bob: { input: ['months_loan_duration', 'age'], weights: [0.22, -0.05], bias: -5 },
  carol: { input: ['months_loan_duration', 'installment_rate'], weights: [0.2, 0.5], bias: -7.6 },
  dave: { input: ['months_loan_duration', 'amount', 'age'], weights: [0.1, 0.0005, -0.03], bias: -4 },
};

test.skipIf(TABLE === undefined)(
  'each of 1000 credits gets one verified yes or no, through a restart and new keys (needs outside files)',
  // Four validators and their commands are slow on a machine that does other things too.
  { timeout: 480_000 },
  async () => {
    const members = await startMembers(MODELS);
    const propose = ['propose', TABLE, '--no-key', '--home', 'alice', '--out', 'decisions.csv'];
    const first = await members.pq(propose);
    expect(first).toMatchObject({ code: 0, stderr: expect.stringContaining('Waiting for a review') });
    const labels = rowsOf(gunzipSync(readFileSync(TABLE))).map(({ label }) => (label === '1' ? 'REJECT' : 'APPROVE'));
    const before = members.table('decisions.csv').map((row, i) => ({ ...row, answer: labels[i] }));
    const open = before.filter(({ act }) => act === 'NOT_YET');
    expect(open.length).toBeGreaterThan(50);
    expect(new Set(open.map(({ review, verified }) => `${review} ${verified}`))).toEqual(new Set(['OPEN false']));

    /** Gives the known answers at one member. Returns the rows whose cases had not ended. */
    const answer = async (name, rows) => {
      const client = await members.client(name);
      const given = [];
      for (const row of rows) {
        await client.answerReview(row.id, row.answer, { note: `Line ${row.line}` }).then(
          () => given.push(row),
          (error) => expect(error.code).toBe('REVIEW_ENDED'),
        );
      }
      return given;
    };
    const [early, between, late] = [0, 1, 2].map((part) => open.filter((_, i) => i % 3 === part));
    const given = await answer('dave', early);
    const agree = await members.rotate('dave', 'dave-2');
    given.push(...(await answer('dave', between)));
    await answer('bob', early);
    await members.stop('bob', 'SIGKILL');
    await answer('alice', early);
    members.start('bob');
    await members.ready('bob');
    await agree();
    await members.stop('dave');
    members.start('dave', 'dave-2');
    await answer('bob', late);
    await members.ready('dave');

    const dave = await members.client('dave');
    for (const { id, answer, line } of given) {
      const { review, finding, findings } = await dave.getReview(id);
      expect(findings).toMatchObject([{ answer, note: `Line ${line}` }]);
      if (review.state === 'OPEN') expect(finding).toMatchObject({ answer, source: 'PERSON' });
    }
    await Promise.all([answer('dave', late), answer('bob', between), answer('alice', [...between, ...late])]);
    await answer('carol', open);
    for (const name of members.names) {
      const client = await members.client(name);
      await expect.poll(async () => (await client.listReviews({ limit: 1 })).open, SOON).toBe(0);
    }

    const second = await members.pq(propose);
    expect(second).toMatchObject({ code: 0, stderr: expect.stringMatching(/1000 proofs verified.*, 0 NOT_YET/s) });
    const rows = members.table('decisions.csv');
    const ends = rows.map(({ decision, act, verified, ruling }) => `${decision} ${act} ${verified} ${ruling}`.trim());
    const END = { APPROVE: 'APPROVED YES true APPROVE', REJECT: 'REJECTED NO true REJECT' };
    expect(ends).toEqual(
      before.map(({ decision, act, answer }) => (act === 'NOT_YET' ? END[answer] : `${decision} ${act} true`)),
    );

    const lists = await Promise.all(
      members.names.map(async (name, i) => {
        const check = i === 3 ? ' --genesis genesis.json' : '';
        return rowsOf((await members.pq(`decisions --api ${members.apiOf(name)} --kind loan${check}`)).stdout);
      }),
    );
    const answers = (list) => list.map(({ key, id, act, ruling }) => `${key} ${id} ${act} ${ruling}`);
    for (const list of lists) {
      expect(answers(list)).toEqual(answers(lists[0]));
      // The other rows are first ids of approved cases, and proposals that timed out and were sent again.
      const ids = new Set(rows.map(({ id }) => id));
      expect(answers(list.filter(({ id, act }) => act !== 'NO' || ids.has(id))).sort()).toEqual(answers(rows).sort());
    }
    expect(lists[3].filter(({ verified }) => verified !== 'true')).toEqual([]);
  },
);
