/** Hosts in network namespaces, each behind a link with delay and loss. This process is the host of the clients, and has the switch. */
import { execFile, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

/** Each direction of a link delays by 5 to 15 ms, and loses 1 % of the packets. Not every kernel has netem, so wirefilter does this. */
const LINK = '--delay 10+5 --loss 1';
const PATIENCE_MS = 240_000;
const RULES = `table inet faults {
  chain in { type filter hook input priority 0; }
  chain out { type filter hook output priority 0; }
}`;

export async function shell(line: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', line])).stdout;
}

/** Starts a program that runs until the namespaces end. Its early end is an error. */
export function background(name: string, command: readonly string[]) {
  const child = spawn(command[0], command.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] });
  child.on('exit', (code, signal) => {
    throw new Error(`${name} has ended with ${code ?? signal}.`);
  });
  return child;
}

/** The limit is far above a usual wait, and far below the 16 minutes for which the kernel keeps a silent connection. */
export async function until(missing: () => string | Promise<string>): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  for (let what = await missing(); what !== ''; what = await missing()) {
    if (performance.now() > endMs) throw new Error(`Waited in vain for ${what}.`);
    await sleep(200);
  }
}

export class Network {
  readonly #addresses = new Map<string, string>();
  #lastAddress = 1;

  /** Needs a working folder for its files. */
  async create(hosts: readonly string[]): Promise<void> {
    // The fallback devices of tunnel modules exist in each namespace, and are down.
    if (process.pid !== 1 || (await shell('ip -o link show up')) !== '')
      throw new Error('This must run in new namespaces: use npm run test:hosts.');
    writeFileSync('hosts', '');
    await shell(`mount --bind hosts /etc/hosts; ip link set lo up
      ip link add name switch type bridge; ip addr add 10.77.0.1/24 dev switch; ip link set switch up`);
    for (const host of hosts) {
      background(`the hub of ${host}`, `vde_switch --hub --tap in-${host} --sock /run/${host}`.split(' '));
      await until(() => (existsSync(`/run/${host}/ctl`) && hasLink(`in-${host}`) ? '' : `the hub of ${host}`));
      background(`the link of ${host}`, `wirefilter -v /run/${host}:tap://out-${host} ${LINK}`.split(' '));
      await until(() => (hasLink(`out-${host}`) ? '' : `the link of ${host}`));
      await shell(`ip link set out-${host} master switch up; ip netns add ${host}; ip link set in-${host} netns ${host}
        ip -n ${host} link set in-${host} up; ip -n ${host} link set lo up`);
      await this.#nft(host, RULES);
      await this.giveNewAddress(host);
    }
  }

  /** The host keeps its name, HOST.example. Packets to its earlier address get no answer. */
  async giveNewAddress(host: string): Promise<void> {
    const address = `10.77.0.${++this.#lastAddress}`;
    this.#addresses.set(host, address);
    await shell(`ip -n ${host} -4 addr flush dev in-${host}; ip -n ${host} addr add ${address}/24 dev in-${host}`);
    const lines = [...this.#addresses].map(([name, each]) => `${each} ${name}.example\n`);
    // The file is written in place, because it is mounted. It never shrinks, so a reader always finds every name.
    writeFileSync('hosts', `127.0.0.1 localhost\n${lines.join('')}`, { flag: 'r+' });
  }

  /** Silences the open connections to this port, as a restarted firewall does. New ones work. Returns how many it has silenced. */
  async forgetConnections(host: string, port: number): Promise<number> {
    const open = await shell(`ip netns exec ${host} ss -Htn state established '( sport = :${port} )'`);
    const ports = open.match(/\d+(?= *$)/gm) ?? [];
    await this.#drop(host, 'in', `tcp dport ${port} tcp sport { ${ports} }`);
    await this.#drop(host, 'out', `tcp sport ${port} tcp dport { ${ports} }`);
    return ports.length;
  }

  /** The host still gets the packets of this port, but its own ones are lost. */
  async cutOneWay(host: string, port: number): Promise<void> {
    for (const side of ['sport', 'dport']) await this.#drop(host, 'out', `tcp ${side} ${port}`);
  }

  async heal(host: string): Promise<void> {
    await this.#nft(host, 'flush table inet faults');
  }

  #drop(host: string, chain: string, packets: string): Promise<string> {
    return this.#nft(host, `add rule inet faults ${chain} ${packets} drop`);
  }

  #nft(host: string, rules: string): Promise<string> {
    return shell(`echo '${rules}' | ip netns exec ${host} nft -f -`);
  }
}

function hasLink(name: string): boolean {
  return readFileSync('/proc/net/dev', 'utf8').includes(`${name}:`);
}
