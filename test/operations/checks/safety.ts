/** Checks that nobody has signed twice, computed another state, ended by itself, or damaged its store. */
import assert from 'node:assert/strict';
import type { Network } from '../machine.ts';
import { stop } from '../validators.ts';

const ALARMS =
  /^.*"code":"(?:\w*EQUIVOCATION|SIGNER_REFUSED|DIVERGENT_QUORUM|COMMIT_DIGEST_MISMATCH|ARCHIVE_KEYS_LOST)".*$/m;

export function checkProcesses({ machine }: Network): void {
  for (const { home, process } of machine.started) {
    const alarm = ALARMS.exec(process.output);
    assert.ok(alarm === null, `${home} logs ${alarm?.[0]}`);
  }
  for (const [home, { child, output }] of machine.processes) {
    assert.ok(child.exitCode === null && child.signalCode === null, `${home} has ended:\n${output.slice(-1000)}`);
  }
}

/** The last check of a sequence. It stops the network. */
export async function checkStores(network: Network): Promise<void> {
  const { machine, model } = network;
  const { signing } = model;
  const noEvidence = signing.map(async ({ name, home, release }) => {
    const { equivocations } = JSON.parse(await machine.pq(release, `committee evidence --home ${home} --json`));
    assert.deepEqual(equivocations, [], `${name} has evidence of double signatures`);
  });
  await Promise.all(noEvidence);
  await Promise.all(model.running.map((member) => stop(network, member, 'SIGTERM')));
  await Promise.all(signing.map(({ home, release }) => machine.pq(release, `store check --home ${home}`)));
}
