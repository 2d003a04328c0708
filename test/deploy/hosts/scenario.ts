/**
 * Usage, in new namespaces: scenario.ts FOLDER PYTHON. Clients pay at four validators through faults of the network. FOLDER has cert.pem
 * and key.pem, and gets report.json with all that the clients were told, and all that the members have decided.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Connection, connect, isPqError } from '../../../src/connect.ts';
import { addClient } from '../../../src/node/access/clients-file.ts';
import { mainFile } from '../../cli/program.ts';
import { background, Network, shell, until } from './network.ts';

const MEMBERS = ['alice', 'bob', 'carol', 'dave'];
/** The members whose connections fall silent have a client of each sort. */
const FAULTY = ['alice', 'bob'];
const API_PORT = 8443;
const PEER_PORT = 5001;
const PARTITION_MS = 10_000;
const SETTINGS = `api: 0.0.0.0:${API_PORT}
apiCert: home:../cert.pem
apiKey: home:../key.pem
rules: {card: [{otherwise: approve}]}
`;

const [folder, python] = process.argv.slice(2);
process.chdir(folder);
// The test's process may be killed. All other processes of the namespaces end with this one.
process.stdin.on('end', () => process.exit(1)).resume();

/** The answers that each client got. Each key begins with the time at which its payment was first sent. */
const told: Record<string, { key: string; id?: string; act: string }[]> = {};
const payments: Promise<unknown>[] = [];
let isStopped = false;

async function startValidators(): Promise<void> {
  const pq = `'${process.execPath}' '${mainFile()}'`;
  await Promise.all(
    MEMBERS.map((name) => shell(`${pq} init --home ${name} --name ${name} --address ${name}.example:${PEER_PORT}`)),
  );
  await shell(`${pq} genesis create ${MEMBERS.map((name) => `${name}/validator.json`).join(' ')} --chain hosts`);
  for (const name of MEMBERS) {
    appendFileSync(`${name}/config.yaml`, SETTINGS);
    writeFileSync(`${name}.token`, addClient(name, 'shop', ['propose', 'read']));
    const start = `exec ip netns exec ${name} ${pq} start --home ${name} --genesis genesis.json > ${name}.log 2>&1`;
    background(name, ['sh', '-c', start]);
  }
}

async function connectWhenReady(member: string): Promise<Connection> {
  const url = `https://${member}.example:${API_PORT}`;
  const options = {
    token: readFileSync(`${member}.token`, 'utf8'),
    genesis: JSON.parse(readFileSync('genesis.json', 'utf8')),
  };
  let connection: Connection;
  await until(async () => {
    try {
      connection ??= await connect(url, options);
      return (await connection.status()).ready ? '' : `${member} to be ready`;
    } catch (error) {
      return String(error);
    }
  });
  return connection;
}

/** Repeats the record until it has a final answer, as the manual says. */
async function pay(member: string, key: string, amount: number): Promise<void> {
  for (; ; await sleep(1000)) {
    try {
      const { id, act, reason } = await connections[member].propose({ kind: 'card', key, data: { amount } });
      if (act !== 'NOT_YET' && reason !== 'TIMEOUT') return void told[`propose at ${member}`].push({ key, id, act });
    } catch (error) {
      if (!isPqError(error)) throw error;
      if (error.code === 'KEY_TAKEN') return void told[`propose at ${member}`].push({ key, act: 'NO' });
      console.error(`propose at ${member}: ${error.code}: ${error.message}`);
    }
  }
}

/** Every second key also goes to the next member, with another amount. */
async function keepPaying(member: string, rival: string): Promise<void> {
  told[`propose at ${member}`] = [];
  for (let count = 0; !isStopped; count++, await sleep(1000)) {
    const key = `${Date.now()}-${member}`;
    if (count % 2 === 1) payments.push(pay(rival, key, 11));
    await pay(member, key, 10);
  }
}

async function keepFollowing(member: string): Promise<void> {
  told[`follow at ${member}`] = [];
  for await (const { key, id, act } of connections[member].follow({ after: '0' }))
    told[`follow at ${member}`].push({ key, id, act });
}

/** Resolves when its payments have ended. */
function runPython(member: string): Promise<void> {
  const { stdout } = background(`Python at ${member}`, [python, join(import.meta.dirname, 'client.py'), member]);
  for (const way of ['propose', 'follow']) told[`Python's ${way} at ${member}`] = [];
  return new Promise((resolve) => {
    createInterface(stdout).on('line', (line) => {
      const { way, ...answer } = JSON.parse(line);
      if (way === 'stopped') resolve();
      else told[`Python's ${way} at ${member}`].push(answer);
    });
  });
}

/** Waits until each client that matches has an answer about a payment that begins after now, and prints how long that took. */
async function answered(event: string, clients: RegExp): Promise<void> {
  const nowMs = Date.now();
  const waiting = new Set(Object.keys(told).filter((client) => clients.test(client)));
  await until(() => {
    for (const client of waiting) {
      if (!told[client].some(({ key }) => Number.parseInt(key, 10) > nowMs)) continue;
      console.log(`${event}: ${client} is answered after ${Math.round((Date.now() - nowMs) / 1000)} s`);
      waiting.delete(client);
    }
    return [...waiting].map((client) => `${client} after ${event}`).join(', ');
  });
}

async function decisionsAt(member: string) {
  const all = await Array.fromAsync(connections[member].list({ after: '0' }));
  return all.map(({ key, id, act, cursor }) => ({ key, id, act, cursor }));
}

const network = new Network();
await network.create(MEMBERS);
await startValidators();
const connections = Object.fromEntries(
  await Promise.all(MEMBERS.map(async (member) => [member, await connectWhenReady(member)] as const)),
);
for (const [i, member] of MEMBERS.entries()) payments.push(keepPaying(member, MEMBERS[(i + 1) % MEMBERS.length]));
for (const member of FAULTY) {
  payments.push(runPython(member));
  void keepFollowing(member);
}
await answered('the start', /./);

await network.giveNewAddress('alice');
const forgotten = await network.forgetConnections('bob', API_PORT);
await answered('a new address of alice, and silent connections at bob', /alice|bob/);

await network.cutOneWay('carol', PEER_PORT);
await Promise.all([answered('a one-way partition of carol', /alice|bob|dave/), sleep(PARTITION_MS)]);
await network.heal('carol');
await answered('the end of the partition', /carol/);

isStopped = true;
writeFileSync('stop', '');
let hasEnded = false;
void Promise.all(payments).then(() => {
  hasEnded = true;
});
await until(() => (hasEnded ? '' : 'the last payments'));

// The last approval that a client was told is known everywhere soon. The audit covers all decisions up to it.
const approved = Object.values(told).flatMap((answers) => answers.filter(({ act }) => act === 'YES'));
const lacks = (answers: readonly { id?: string }[]) => {
  const ids = new Set(answers.map(({ id }) => id));
  return approved.some(({ id }) => !ids.has(id));
};
const decided = {};
await until(async () => {
  const all = await Promise.all(MEMBERS.map((member) => decisionsAt(member).catch(() => [])));
  for (const [i, member] of MEMBERS.entries()) decided[member] = all[i];
  const streams = Object.keys(told).filter((client) => client.includes('follow') && lacks(told[client]));
  return [...MEMBERS.filter((member) => lacks(decided[member])), ...streams]
    .map((name) => `all approvals at ${name}`)
    .join(', ');
});
writeFileSync('report.json', JSON.stringify({ told, decided, forgotten }));
process.exit(0);
