/** Checks that /readyz, the metrics, `pq status` and `pq doctor` tell the truth. Earlier releases have known faults here, and are left out. */
import assert from 'node:assert/strict';
import { ask, metricsOf } from '../client.ts';
import { eventually } from '../eventually.ts';
import type { Network } from '../machine.ts';
import { type Member, type Model, quorumOf, THIS_RELEASE } from '../model.ts';

export async function checkMonitoring(network: Network): Promise<void> {
  const { machine, model } = network;
  const upgraded = model.running.filter(({ release }) => release === THIS_RELEASE);
  // The doctor opens the keystore, which takes a second. So it visits the home that started last, and one other in turn.
  const newest = machine.started.findLast(({ home }) => upgraded.some((member) => member.home === home))?.home;
  const inTurn = upgraded[machine.started.length % upgraded.length];
  const checkMember = async (member: Member): Promise<void> => {
    const { name } = member;
    await eventually(`/readyz of ${name} is right`, () => checkReadiness(model, member));
    await eventually(`the metrics of ${name} are right`, () => checkMetrics(model, member));
    await eventually(`pq status of ${name} is right`, () => checkStatus(network, member));
    if (member.home !== newest && member !== inTurn) return;
    await eventually(`pq doctor of ${name} is right`, () => checkDoctor(network, member));
  };
  await Promise.all(upgraded.map(checkMember));
}

/** The causes that a member may name for not being ready. None if it must be ready. */
function problemsOf({ hasQuorum }: Model, { condition }: Member): string[] {
  return [
    ...(condition === 'follows' ? ['NODE_NOT_SIGNING'] : []),
    ...(condition === 'signer down' ? ['SIGNER_UNREACHABLE'] : []),
    ...(hasQuorum ? [] : ['NODE_NO_QUORUM']),
  ];
}

async function checkReadiness(model: Model, member: Member): Promise<void> {
  const problems = problemsOf(model, member);
  const { status, text } = await ask(member, '/readyz');
  const isRight =
    problems.length === 0 ? status === 200 : status === 503 && problems.some((code) => text.includes(code));
  assert.ok(isRight, `it answers ${status} ${text.trim()}, and not ${problems.join(' or ') || 'ok'}`);
}

async function checkMetrics(model: Model, member: Member): Promise<void> {
  const problems = problemsOf(model, member);
  const metrics = await metricsOf(member);
  const peersSigning = model.members
    .filter((other) => other !== member)
    .map(({ name, condition }) => [`pq_peer_signing{validator="${name}"}`, condition === 'signs' ? 1 : 0]);
  const expected = {
    pq_ready: problems.length === 0 ? 1 : 0,
    pq_epoch: model.epoch,
    pq_validators: model.members.length,
    pq_stake_committee: model.members.length,
    pq_stake_needed: quorumOf(model.members.length),
    // The alert PqNoSpareStake reads this. Without its signer, a validator cannot open sessions.
    ...(member.condition !== 'signer down' && { pq_stake_connected: model.signing.length }),
    ...(member.condition !== 'signer down' && Object.fromEntries(peersSigning)),
    pq_oldest_decision_commit: 1,
    pq_archive_missing_commits: 0,
    pq_archive_damaged_segments: 0,
    pq_equivocations_total: 0,
  };
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, metrics[name]])), expected);
  const wanted = Object.keys(metrics).filter((name) => name.startsWith('pq_archive_wanted') && metrics[name] !== 0);
  assert.deepEqual(wanted, []);
  const named = Object.keys(metrics).flatMap((name) => /^pq_problem\{code="(\w+)"/.exec(name)?.[1] ?? []);
  assert.ok(problems.length === 0 ? named.length === 0 : problems.includes(named[0]!), `pq_problem has [${named}]`);
}

/** Apart from its first line, forests and labels, the status names exactly the other members that do not sign. */
async function checkStatus({ machine, model }: Network, member: Member): Promise<void> {
  const isReady = problemsOf(model, member).length === 0;
  const { code, stdout, stderr } = await machine.attempt(THIS_RELEASE, `status --home ${member.home}`);
  // On shared cores, any member may be late for a while.
  const isChecked = (line: string): boolean => !/^forest of |^\w+: .* bad records|^\w+ is late: /.test(line);
  const [first, ...rest] = stdout.split('\n').filter(isChecked);
  const others = model.members.filter((other) => other !== member);
  const namesOf = (members: Member[]): string[] => members.map(({ name }) => name);
  const shown = {
    code,
    name: first!.split(':')[0],
    isReady: first!.endsWith(': ready'),
    hasAllDecisions: /decisions from commit 1$/m.test(stdout),
    named: namesOf(others.filter(({ name }) => rest.some((line) => line.includes(name)))),
  };
  const named = namesOf(others.filter(({ condition }) => condition !== 'signs'));
  const expected = { code: isReady ? 0 : 1, name: member.name, isReady, hasAllDecisions: true, named };
  assert.deepEqual(shown, expected, `expected ${JSON.stringify(expected)}, got ${code}:\n${stdout}${stderr}`);
}

/** The doctor tries every other member, and calls exactly the real faults wrong. */
async function checkDoctor({ machine, model }: Network, member: Member): Promise<void> {
  const { code, stdout, stderr } = await machine.attempt(THIS_RELEASE, `doctor --home ${member.home}`);
  const lines = [...stdout.matchAll(/^(well|warn|wrong) +([^:\n]+)/gm)];
  const wrong = lines.flatMap(([, sign, about]) => (sign === 'wrong' ? about! : []));
  const others = model.members.filter((other) => other !== member);
  const peers = (members: Member[]): string[] => members.map(({ name }) => `validator ${name}`);
  const faults = [
    ...(member.condition === 'follows' ? ['record of what it signed last'] : []),
    ...(member.condition === 'signer down' ? ['signer'] : []),
    // A peer that answers and does not sign is only a warning.
    ...peers(others.filter((other) => !model.running.includes(other))),
  ];
  const isSilent = model.running.some(({ condition, release }) => condition !== 'signs' && release === THIS_RELEASE);
  if (isSilent) assert.match(stdout, /^warn +running validator: /m);
  const tried = lines.map(([, , about]) => about!).filter((about) => about.startsWith('validator '));
  const expected = { code: faults.length === 0 ? 0 : 1, wrong: faults.sort(), tried: peers(others).sort() };
  const shown = { code, wrong: wrong.sort(), tried: tried.sort() };
  assert.deepEqual(shown, expected, `expected ${JSON.stringify(expected)}, got ${code}:\n${stdout}${stderr}`);
}
