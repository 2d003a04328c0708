import { beforeAll, describe, expect, test } from 'vitest';
import { applyPlan, checkSigning, signPlan } from '../../../src/node/disaster/agreement.ts';
import { parsePlan, parseReport, planText, reportText } from '../../../src/node/disaster/documents.ts';
import { checkPlan, lastOrderedIndex, linkOf } from '../../../src/node/disaster/plan.ts';
import { makePlan, reportOf } from '../../../src/node/disaster/survivor.ts';
import { committeeHash } from '../../../src/protocol/committee/committee.ts';
import { cheapSigner } from '../../../src/sim/edges/signatures.ts';
import { Life } from '../../../src/sim/life.ts';
import { Operators } from '../../../src/sim/operators.ts';
import { CALM } from '../../../src/sim/settings.ts';
import { simulate } from '../../sim/run.ts';

/** Four members, of which v1 stops early. Afterwards v2 and v3 count as lost, and v4 and v5 have their new keys. */
async function stopped(settings = {}, stopMs = 200) {
  const script = (stage) => {
    stage.every(40, () => stage.submitRecord());
    stage.at(stopMs, () => stage.crash(stage.validators[1], 'kill', 1e9));
  };
  const clients = { ...CALM.clients, proposals: 0 };
  const simulation = simulate(1, { ...CALM, clients, hostileMs: 700, newcomers: 2, script, ...settings });
  await simulation.measure();
  const { validators, world, invariants } = simulation;
  for (const each of validators) each.crash('kill');
  const operators = new Operators(world, invariants);
  const homes = await Promise.all(validators.slice(0, 4).map((each) => operators.homeOf(each)));
  const reports = await Promise.all(homes.map(reportOf));
  const plan = async (given = reports.slice(0, 2), { at = 0, rotated = [2, 3], leaves = [] } = {}) => {
    const changesFor = async (committee) => ({
      rotations: rotated.map((old, i) => operators.rotation(committee, validators[old], validators[4 + i])),
      leaves,
    });
    return checkPlan(homes[at], await makePlan(homes[at], given, changesFor));
  };
  const sign = async (checked, i, survivor = i < 2 ? homes[i] : undefined, isUnchecked = false) => {
    const { publicKey } = homes[i];
    const member = await checkSigning(checked, { publicKey, survivor, isUnchecked });
    const signature = await signPlan(world.kernels, checked, member, cheapSigner(world.kernels, publicKey));
    return checkPlan(homes[0], { ...checked, signatures: new Map(checked.signatures).set(member.name, signature) });
  };
  return { validators, world, homes, reports, plan, sign };
}

const refused = (promise, code) => expect(promise).rejects.toMatchObject({ code });
const flipped = (bytes, at = 0) => bytes.with(at, bytes[at] ^ 1);

let network: Awaited<ReturnType<typeof stopped>>;
beforeAll(async () => {
  network = await stopped();
});

describe('a plan', () => {
  test('continues after the highest commit of any survivor, and only that survivor can make it', async () => {
    const { reports, plan } = network;
    expect(reports[0].commit).toBeGreaterThan(reports[1].commit);
    expect(lastOrderedIndex(await plan())).toBe(reports[0].commit);
    await refused(plan(undefined, { at: 1 }), 'RECOVERY_BEHIND');
  });

  test('is refused while the survivors could agree on new keys', () =>
    refused(
      network.plan([network.reports[0], network.reports[1], { ...network.reports[2], commit: 1 }]),
      'RECOVERY_NOT_NEEDED',
    ));

  test('is made for one lost member if every member must approve a change', async () => {
    const { plan, reports } = await stopped({ requiredVotesPerMille: 1000 });
    const at = reports[2].commit > reports[0].commit ? 2 : 0;
    expect((await plan(reports.slice(0, 3), { at, rotated: [3] })).lost).toMatchObject([{ name: 'v3' }]);
  });

  test('is refused if the members without a report are a quorum', () =>
    refused(network.plan([network.reports[0]], { leaves: [1] }), 'RECOVERY_QUORUM_LOST'));

  test('must say what becomes of each lost member, and gives no survivor new keys', async () => {
    await refused(network.plan(undefined, { rotated: [2] }), 'RECOVERY_INCOMPLETE');
    await refused(network.plan(undefined, { rotated: [2, 1], leaves: [3] }), 'RECOVERY_REPORT');
    await refused(network.plan(undefined, { leaves: [3] }), 'RECOVERY_CHANGE');
    const { members } = await network.plan(undefined, { rotated: [2], leaves: [3] });
    expect(members.validators.map(({ name }) => name)).toEqual(['v0', 'v1', 'v2']);
  });

  test('refuses a report that is given twice, is of another chain, or comes from an old copy', async () => {
    const [own, other] = network.reports;
    await refused(network.plan([own, own]), 'RECOVERY_REPORT');
    await refused(network.plan([own, { ...other, chainId: flipped(other.chainId) }]), 'RECOVERY_CHAIN');
    await refused(network.plan([own, { ...other, signedRound: other.signedRound - 3 }]), 'RECOVERY_STALE');
  });

  test('lets a stranded survivor leave, and needs its word if the plan lacks the commits to check', async () => {
    const { plan, sign } = await stopped({ hostileMs: 3_500, history: { retain: 20, snapshotEvery: 20 } });
    await refused(plan(), 'RECOVERY_NO_SNAPSHOT');
    const checked = await sign(await plan(undefined, { leaves: [1] }), 0);
    await refused(sign(checked, 1), 'RECOVERY_UNCHECKED');
    expect((await sign(checked, 1, undefined, true)).signatures.has('v1')).toBe(true);
  });
});

describe('a survivor', () => {
  test('has no report if its store lacks a commit that it has signed for', async () => {
    const home = network.homes[1];
    const record = { ...home.record, votedIndex: home.store.lastCommitIndex + 1 };
    await refused(reportOf({ ...home, record }), 'RECOVERY_NO_DATA');
  });

  test.each(['stateRoot', 'decisionsRoot', 'modelRoot', 'previous'])('signs no plan with a false %s', async (field) => {
    const plan = await network.plan();
    const commit = { ...plan.commit, [field]: flipped(plan.commit[field]) };
    const forged = await checkPlan(network.homes[0], { ...plan, commit });
    for (const i of [0, 1]) await refused(network.sign(forged, i), 'RECOVERY_PLAN');
  });

  test('signs no plan whose history has a block that its author has not signed', async () => {
    const plan = await network.plan();
    const { commit, blocks } = plan.history.at(-1);
    const history = plan.history.with(-1, { commit, blocks: blocks.with(0, flipped(blocks[0], 4)) });
    await refused(network.sign({ ...plan, history }, 1), 'RECOVERY_PLAN');
  });

  test('neither signs nor applies a plan that ends before its last commit', async () => {
    const { reports, validators, homes, sign } = network;
    const early = await network.plan([{ ...reports[0], commit: 1 }, reports[1]], { at: 1 });
    await refused(sign(early, 0), 'RECOVERY_AHEAD');
    const signatures = new Map(['v0', 'v1', 'v2'].map((name) => [name, new Uint8Array(0)]));
    const store = validators[0].disk.openStore(new Life());
    await refused(applyPlan({ ...early, signatures }, store), 'RECOVERY_AHEAD');
    expect((await reportOf(homes[0])).epoch).toBe(0);
  });
});

test('nobody accepts a plan that changes a stake or a parameter', async () => {
  const plan = await network.plan();
  const { validators, parameters } = plan.members;
  for (const members of [
    { parameters, validators: validators.with(0, { ...validators[0], stake: 9 }) },
    { validators, parameters: { ...parameters, openMs: 9_000 } },
  ]) {
    const commit = { ...plan.commit, nextCommitteeHash: committeeHash(network.world.kernels, members) };
    await refused(checkPlan(network.homes[0], { ...plan, members, commit }), 'RECOVERY_PLAN');
    await refused(checkPlan(network.homes[0], { ...plan, members }), 'RECOVERY_PLAN');
  }
});

test('two survivors cannot sign different plans', async () => {
  const { plan, sign } = network;
  const [one, other] = [await plan(), await plan(undefined, { rotated: [2], leaves: [3] })];
  await refused(sign(other, 1), 'RECOVERY_TOO_EARLY');
  expect([...(await sign(await sign(one, 0), 1)).signatures.keys()]).toEqual(['v0', 'v1']);
});

test('a survivor signs only in the home of its report, and only a plan that has this report', async () => {
  const { plan, sign, homes } = network;
  const signed = await sign(await plan(), 0);
  await refused(checkSigning(signed, { publicKey: homes[1].publicKey, survivor: undefined }), 'RECOVERY_OTHER_HOME');
  await refused(
    sign({ ...signed, reports: signed.reports.with(1, { ...signed.reports[1], commit: 1 }) }, 1),
    'RECOVERY_PLAN',
  );
});

test('lost members sign after all survivors, and a plan counts only with a quorum', async () => {
  const { sign, homes } = network;
  const first = await sign(await network.plan(), 0);
  await refused(sign(first, 2), 'RECOVERY_TOO_EARLY');
  const second = await sign(first, 1);
  expect(() => linkOf(second)).toThrow(expect.objectContaining({ code: 'RECOVERY_UNSIGNED' }));
  await refused(sign(second, 2, homes[2]), 'RECOVERY_NOT_LOST');
  const third = await sign(second, 2);
  expect(linkOf(third).certificate.entries).toHaveLength(3);
  const signatures = new Map(third.signatures).set('v3', third.signatures.get('v2'));
  await refused(checkPlan(homes[0], { ...third, signatures }), 'RECOVERY_PLAN');
});

test('plans and reports survive their files, and a file with a wrong field is refused by its name', async () => {
  const plan = await network.sign(await network.plan(), 0);
  const [report] = network.reports;
  expect(planText(parsePlan(planText(plan), 'plan.json'))).toBe(planText(plan));
  expect(parseReport(reportText(report), 'report.json')).toEqual(report);
  for (const [parse, text] of [
    [parsePlan, planText(plan)],
    [parseReport, reportText(report)],
  ]) {
    const fields = JSON.parse(text);
    const wrong = Object.keys(fields).flatMap((name) =>
      [null, -1.5, [null]].map((value) => ({ ...fields, [name]: value })),
    );
    for (const bad of ['', 'null', '[]', text.slice(0, -9), ...wrong.map((each) => JSON.stringify(each))]) {
      expect(() => parse(bad, 'x')).toThrow(expect.objectContaining({ code: 'FILE_RECOVERY', data: { file: 'x' } }));
    }
  }
});
