/** The four pods of a trial make their genesis document, and decide with and without one of them. */
import assert from 'node:assert/strict';
import { connect } from '../../src/connect.ts';
import { say } from './namespace.ts';
import { decide, requireKept } from './records.ts';

const VALUES = { trial: true, resources: { requests: { cpu: '100m', memory: '256Mi' } } };

const loan = (key) => ({ kind: 'loan', key, data: { amount: 5000, applicant: { risk: 0.1 }, secured: true } });

export async function trialNetwork(namespace) {
  await namespace.helm('install', 'trial', VALUES);
  for (const name of ['bob', 'carol', 'dave']) await namespace.reach(`trial-${name}`);
  const alice = await clientOf(namespace, 'trial-alice');
  const outcomes = [await decide(alice, loan('with-all'))];
  say('The four pods of the trial decide.');

  // A quick cluster could replace a deleted pod before the record is decided.
  await namespace.kubectl('scale statefulset trial-dave --replicas=0');
  await namespace.until(async () => assert.equal((await namespace.pods()).length, 3));
  outcomes.push(await decide(alice, loan('without-dave')));
  say('Three pods decide while the fourth is deleted.');

  await namespace.kubectl('scale statefulset trial-dave --replicas=1');
  const dave = await clientOf(namespace, 'trial-dave');
  await decide(dave, loan('at-dave'));
  await requireKept(dave, outcomes);
  say('The fourth is back, decides, and proves the decision that it has missed.');
}

async function clientOf(namespace, id) {
  const url = await namespace.reach(id);
  const token = await namespace.kubectl(
    `exec ${id}-0 -- pq clients add shop --role propose,read --home /homes/validator`,
  );
  const { data } = JSON.parse(await namespace.kubectl('get configmap trial-genesis -o json'));
  return namespace.until(() => connect(url, { token: token.trim(), genesis: JSON.parse(data['genesis.json']) }));
}
