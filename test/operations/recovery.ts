/** The steps of docs/recovery.md. */
import { readFileSync } from 'node:fs';
import { checkMonitoring } from './checks/monitoring.ts';
import { makeKeys, writeEpochs } from './committee.ts';
import type { Network } from './machine.ts';
import { type Member, quorumOf, THIS_RELEASE } from './model.ts';
import { startSigner } from './signers.ts';
import { backUp, loseData, ready, start, stop } from './validators.ts';

/** The members of `lost` lose their disks at once, and the operators continue the chain. Members that were down start again too. */
export async function recover(network: Network, lost: readonly Member[]): Promise<void> {
  const { machine, model } = network;
  const pq = (line: string): Promise<string> => machine.pq(THIS_RELEASE, `recover ${line}`);
  const survivors = model.members.filter((member) => !lost.includes(member));
  await Promise.all(lost.map((member) => loseData(network, member)));
  await checkMonitoring(network);
  await Promise.all(survivors.map((member) => stop(network, member, 'SIGTERM')));
  for (const { signer } of model.members) if (signer) await startSigner(machine, signer);

  const reported = survivors.map(async ({ home }) => {
    const [file, epochs] = [`${machine.newName('report')}.json`, `${machine.newName('epochs')}.bin`];
    await pq(`report --home ${home} --out ${file} --epochs-out ${epochs}`);
    return { home, file, epochs, commit: JSON.parse(readFileSync(machine.path(file), 'utf8')).commit as number };
  });
  const reports = await Promise.all(reported);
  const highest = reports.toSorted((a, b) => b.commit - a.commit)[0]!;
  const homes = lost.map(({ name }) => machine.newName(name));
  for (const [i, member] of lost.entries()) {
    const signer = member.signer ? ' --signer openssl' : '';
    await makeKeys(network, member, `--to ${homes[i]} --epochs ${highest.epochs}${signer}`);
  }

  const plan = `${machine.newName('plan')}.json`;
  const inputs = reports.map(({ file }) => file).join(' ');
  const rotations = lost.map(({ name }, i) => `--rotate ${name}=${homes[i]}/consent.json`).join(' ');
  const printed = await pq(`plan ${inputs} --home ${highest.home} ${rotations} --out ${plan}`);
  const [, id, lastCommit] = /^Plan (\w+) ends epoch \d+ after commit (\d+)/m.exec(printed)!;
  for (const { home } of [...survivors, ...lost].slice(0, quorumOf(model.members.length))) {
    await pq(`sign ${plan} --id ${id} --home ${home}`);
  }

  model.epoch++;
  model.sealedCommit = Number(lastCommit);
  for (const [i, member] of lost.entries()) {
    await stop(network, member, 'SIGTERM');
    Object.assign(member, { home: homes[i], signer: undefined, keyEpoch: model.epoch, isRestored: false });
  }
  await Promise.all(model.members.map(({ home }) => pq(`apply ${plan} --home ${home}`)));
  for (const member of model.members) await start(network, member);
  await Promise.all(model.members.map(ready));
  await writeEpochs(network, survivors[0]!);
  await Promise.all(lost.map((member) => backUp(network, member)));
}
