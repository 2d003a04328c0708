/** One validator with the signer, an ONNX model and a plugin goes through a deleted pod, an upgrade and a change of its clients. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../src/connect.ts';
import { say } from './namespace.ts';
import { decide, requireKept } from './records.ts';

const VALUES = {
  plainHttp: true,
  passwordSecret: 'alice-password',
  signer: { enabled: true, secret: 'alice-signer' },
  modelsVolume: { configMap: { name: 'models' } },
  settings: { models: ['/models/fraud.onnx'], plugins: ['/models/stolen.ts'], retainBytes: '1G' },
  storage: { size: '2Gi' },
};
const PLUGIN = `import type { Plugin } from 'photon-quasar';
const plugin: Plugin = ({ agent }) => {
  agent.addModule('stolen', ({ data }) => (data.isStolen ? { verdict: 'reject', weight: 10 } : { verdict: 'approve', weight: 0.1 }), ['order']);
};
export default plugin;`;

const order = (key, data = {}) => ({ kind: 'order', key, data: { amount: 246.76, country: 'DE', ...data } });

export async function oneValidator(namespace) {
  const genesis = await install(namespace);
  let url = await namespace.reach('alice');
  const clientWith = (token) => namespace.until(() => connect(url, { genesis, token: token.trim() }));
  const shop = await namespace.kubectl(
    'exec alice-0 -- pq clients add shop --role propose,read --home /homes/validator',
  );
  const first = await clientWith(shop);
  const outcomes = [
    await decide(first, order('usual')),
    await decide(first, order('against-the-model', { amount: 9000, country: 'ZZ' }), 'REJECTED'),
    await decide(first, order('against-the-plugin', { isStolen: true }), 'REJECTED'),
  ];
  say('The validator is ready. Its model and its plugin decide.');
  console.log(await namespace.until(() => namespace.kubectl('exec alice-0 -- pq status --home /homes/validator')));

  const goesOn = async (event, token) => {
    const node = await clientWith(token);
    await requireKept(node, outcomes);
    outcomes.push(await decide(node, order(`order-${outcomes.length}`)));
    assert.deepEqual(await namespace.restarted(), []);
    say(`After ${event}, it has its decisions, and makes a new one.`);
  };
  assert.deepEqual(await namespace.deletePod('alice-0'), { signer: 0, prepare: 0, validator: 0 });
  url = await namespace.reach('alice');
  await goesOn('a deleted pod', shop);

  const till = await namespace.pq('clients add till --role propose,read --home .');
  await applyClients(namespace);
  await namespace.helm('upgrade', 'alice', { ...VALUES, clientsSecret: 'clients' });
  url = await namespace.reach('alice');
  await goesOn('helm upgrade', till);

  const [before] = await namespace.pods();
  const web = await namespace.pq('clients add web --role propose,read --home .');
  await namespace.pq('clients remove till --home .');
  await applyClients(namespace);
  await goesOn('a changed Secret of clients', web);
  for (const token of [shop, till]) await assert.rejects(connect(url, { token: token.trim() }), { code: 'API_TOKEN' });
  assert.equal((await namespace.pods())[0].metadata.uid, before.metadata.uid);
  say('Removed clients are refused without a restart.');
}

/** Returns the genesis document. */
async function install(namespace) {
  for (const name of ['alice-password', 'alice-signer'])
    await namespace.kubectl(`create secret generic ${name} --from-file`, namespace.write('password', randomUUID()));
  const models = '--from-file=examples/fraud.onnx --from-file=examples/fraud.onnx.json';
  await namespace.kubectl(`create configmap models ${models} --from-file`, namespace.write('stolen.ts', PLUGIN));
  await namespace.helm('install', 'alice', VALUES);
  const entry = await namespace.until(async () => JSON.parse(await namespace.kubectl('logs alice-0 -c prepare')));
  say('The pod has printed its public keys.');
  namespace.write('alice.json', JSON.stringify(entry));
  await namespace.pq('genesis create alice.json --chain orders');
  const file = join(namespace.folder, 'genesis.json');
  await namespace.kubectl('create configmap genesis --from-file', file);
  return JSON.parse(readFileSync(file, 'utf8'));
}

async function applyClients(namespace) {
  const file = join(namespace.folder, 'clients.json');
  const secret = await namespace.kubectl('create secret generic clients --dry-run=client -o json --from-file', file);
  await namespace.kubectl('apply -f', namespace.write('secret.json', secret));
}
