// Does the work of a trial network's operators: node trial.mjs HOME
// Each validator adds its validator.json to the genesis ConfigMap. The first validator then adds the genesis document.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port, TRIAL_CONFIG_MAP, TRIAL_NAMES } = process.env;
const url = `https://${host.includes(':') ? `[${host}]` : host}:${port}${TRIAL_CONFIG_MAP}`;
const names = TRIAL_NAMES.split(' ');

/** Adds files to the ConfigMap, and returns all its files. */
async function add(data) {
  const authorization = `Bearer ${readFileSync('/account/token', 'utf8').trim()}`;
  const headers = { authorization, 'content-type': 'application/merge-patch+json' };
  const response = await fetch(url, { method: 'PATCH', headers, body: JSON.stringify({ data }) });
  if (!response.ok) throw new Error(`Cannot change ${url}: ${await response.text()}`);
  return (await response.json()).data;
}

const entry = readFileSync(`${process.argv[2]}/validator.json`, 'utf8');
const { name } = JSON.parse(entry);
let files = await add({ [name]: entry });
if (name === names[0] && files['genesis.json'] === undefined) {
  while (!names.every((each) => each in files)) files = await delay(1000).then(() => add({}));
  process.chdir(mkdtempSync('/tmp/trial-'));
  for (const each of names) writeFileSync(each, files[each]);
  execFileSync('pq', ['genesis', 'create', ...names, '--chain', 'trial']);
  await add({ 'genesis.json': readFileSync('genesis.json', 'utf8') });
}
