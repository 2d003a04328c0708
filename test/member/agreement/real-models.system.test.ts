/** Honest models differ, and that must raise no warning. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { Agent, SimpleModel } from '../../../src/index.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { rowsOf, SOON } from '../../cli/members.ts';
import { outsideFile } from '../../support/outside-files.ts';

const SENT = 200;
const MEMBERS = [0, 1, 2, 3];

/** A logistic regression on these columns. */
function trained(rows, input) {
  const meanOf = (values) => values.reduce((sum, value) => sum + value) / values.length;
  const means = input.map((name) => meanOf(rows.map((row) => Number(row[name]))));
  const spreads = input.map((name, k) => Math.sqrt(meanOf(rows.map((row) => (row[name] - means[k]) ** 2))) || 1);
  const scaled = rows.map((row) => [1, ...input.map((name, k) => (row[name] - means[k]) / spreads[k])]);
  const fitted = scaled[0].map(() => 0);
  for (let pass = 0; pass < 20; pass++)
    for (const [i, x] of scaled.entries()) {
      const error = rows[i].label - 1 / (1 + Math.exp(-x.reduce((sum, value, k) => sum + value * fitted[k], 0)));
      for (const [k, value] of x.entries()) fitted[k] += (0.02 / (1 + pass)) * error * value;
    }
  const weights = spreads.map((spread, k) => fitted[k + 1] / spread);
  const bias = weights.reduce((sum, weight, k) => sum - weight * means[k], fitted[0]);
  return SimpleModel.of({ kind: 'row', input, weights, bias });
}

test.for(['german-credit', 'bank-marketing', 'rare-intrusions'])(
  'four members with their own parts and columns of %s get no warning',
  async (name, { skip }) => {
    const table = outsideFile(`data/${name}.csv.gz`) ?? skip('The table is missing.');
    const rows = rowsOf(gunzipSync(readFileSync(table)));
    const columns = Object.keys(rows[0]).filter((each) => each !== 'label' && rows.every((row) => row[each] >= -1e9));
    const size = Math.floor(rows.length / 4);
    const parts = MEMBERS.map((member) => rows.slice(member * size, (member + 1) * size));
    const agent = (member) => {
      const own = new Agent();
      const read = columns.filter((_, k) => k % 4 !== member);
      own.addModel(trained(parts[member], read));
      return own;
    };
    const network = await startTestNetwork({ validators: 4, consensus: 3, agent, api: true });
    onTestFinished(() => network.stop());
    const statusOf = (member) => new HttpNode(network.urls[member]).call('Status', { votes: true }, 0);
    const sending = MEMBERS.map(async (member) => {
      const sent = parts[member]
        .slice(-SENT)
        .map((row) => Object.fromEntries(columns.map((each) => [each, Number(row[each])])));
      for (let from = 0; from < SENT; from += 20)
        await Promise.all(
          sent.slice(from, from + 20).map((data) => network.node(member).propose({ kind: 'row', data })),
        );
    });
    await Promise.all(sending);
    const shares = new Set();
    for (const member of MEMBERS) {
      const recordsOf = ({ approved = 0, rejected = 0, abstained = 0, missed = 0 }) =>
        approved + rejected + abstained + missed;
      await expect
        .poll(async () => (await statusOf(member)).recentVotes?.map(recordsOf), SOON)
        .toEqual(MEMBERS.map(() => SENT));
      const { recentVotes, problems = [] } = await statusOf(member);
      for (const { approved } of recentVotes) shares.add(approved);
      expect(problems.filter(({ about }) => about === 'members')).toEqual([]);
    }
    expect(shares.size).toBeGreaterThan(1);
  },
);
