/** A broker and a validator on this machine, for the test. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { delimiter, join } from 'node:path';

const PQ = join(import.meta.dirname, 'node_modules/photon-quasar/build/cli/pq.js');
const JARS = globSync(join(import.meta.dirname, 'target/**/*.jar')).join(delimiter);
/** These options save CPU time in a short run. */
const JAVA = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xms256m', '-Xmx512m', '-cp', JARS];
const RESTART_MS = 3000;

/** A process under a supervisor, which starts it again whenever it ends. */
export class Service {
  output = '';
  #child!: ChildProcess;
  #restart: NodeJS.Timeout | undefined;

  constructor(program: string, args: string[], cwd: string, env: NodeJS.ProcessEnv = {}) {
    const start = (): void => {
      this.#child = spawn(program, args, { cwd, env: { ...process.env, ...env } });
      for (const stream of [this.#child.stdout, this.#child.stderr]) {
        stream?.on('data', (text) => {
          this.output += text;
        });
      }
      this.#child.on('exit', () => {
        this.#restart = setTimeout(start, RESTART_MS);
      });
    };
    start();
  }

  async kill(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
  }

  async stop(): Promise<void> {
    await this.kill();
    clearTimeout(this.#restart);
  }
}

export async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

export async function startBroker(folder: string, address: string): Promise<Service> {
  if (JARS === '') throw new Error('The broker is missing: run npm run broker:install.');
  const controller = await freeAddress();
  const properties = `
    process.roles=broker,controller
    node.id=1
    controller.quorum.voters=1@${controller}
    controller.listener.names=CONTROLLER
    listeners=PLAINTEXT://${address},CONTROLLER://${controller}
    log.dirs=kafka
    log.cleaner.dedupe.buffer.size=2000000
    group.initial.rebalance.delay.ms=0
    offsets.topic.num.partitions=1
    offsets.topic.replication.factor=1
    transaction.state.log.num.partitions=1
    transaction.state.log.replication.factor=1
    transaction.state.log.min.isr=1`;
  writeFileSync(join(folder, 'broker.properties'), properties);
  const format = 'kafka.tools.StorageTool format --cluster-id cGhvdG9uLXF1YXNhci0wMQ --config broker.properties';
  execFileSync('java', [...JAVA, ...format.split(' ')], { cwd: folder, stdio: 'pipe' });
  return new Service('java', [...JAVA, 'kafka.Kafka', 'broker.properties'], folder);
}

/** It approves small amounts, reviews those near 100, rejects larger ones, and has a veto on a window. */
export async function startValidator(folder: string, api: string): Promise<{ validator: Service; token: string }> {
  const env = { ...process.env, PQ_PASSWORD: 'a password for tests' };
  const pq = (line: string): string =>
    execFileSync(process.execPath, [PQ, ...line.split(' ')], { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' });
  const write = (name: string, value: object): void => writeFileSync(join(folder, name), JSON.stringify(value));
  const windows = { card_sum: { by: 'card', over: '1d', value: 'sum(amount)' } };
  write('model.json', { kind: 'order', input: ['amount'], weights: [0.1], bias: -10 });
  write('windows.json', { kind: 'order', time: 'time', late: '1h', windows });
  write('rules.yaml', { rules: { order: [{ when: 'card_sum > 1000', verdict: 'veto' }] } });
  pq(`init --home alice --name alice --address ${await freeAddress()}`);
  pq('genesis create alice/validator.json --chain orders --max-record-bytes 1000000');
  const token = pq('clients add relay --role propose,read,review --scope own --home alice').trim();
  const policy = '--model model.json --windows windows.json --rules rules.yaml --review {"order":{}}';
  const start = `start --home alice --genesis genesis.json --api ${api} ${policy}`;
  return { validator: new Service(process.execPath, [PQ, ...start.split(' ')], folder, env), token };
}
