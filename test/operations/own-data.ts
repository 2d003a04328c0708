/** Gives a member data that its peers cannot supply, and notes it in the model. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { call } from './client.ts';
import { eventually } from './eventually.ts';
import type { Network } from './machine.ts';
import type { Member } from './model.ts';

/** Gives data once after each start. The new report also makes the validator train on the rows that it really has. */
export async function giveAfterStart(network: Network, member: Member): Promise<void> {
  if (member.hasNewData !== true) await giveData(network, member);
}

/** Gives a member that signs one more piece of each part. */
export async function giveData(network: Network, member: Member): Promise<void> {
  member.hasNewData = true;
  if (!network.model.hasOwnData(member)) return;
  if (member.own.clients.length === 0) {
    await addClient(network, member, 'desk', '--role read,review,report');
    await replaceGuest(network, member);
  }
  const givers = [answerCase, importRows, sendCard, reportOrder, reportRefund, publishFraud];
  await Promise.all(givers.map((give) => give(network, member)));
}

export function tokenOf({ own }: Member, client: string): string | undefined {
  return own.clients.find(({ name }) => name === client)?.token;
}

async function addClient({ machine }: Network, member: Member, name: string, rights: string): Promise<void> {
  const token = (await machine.pq(member.release, `clients add ${name} ${rights} --home ${member.home}`)).trim();
  member.own.clients.push({ name, token, isRemoved: false });
  noteAudit(member, `clients added ${name}`);
}

/** Removes one client, and adds another. */
export async function replaceGuest(network: Network, member: Member): Promise<void> {
  const { machine } = network;
  const guest = member.own.clients.findLast(({ name }) => name.startsWith('guest'));
  if (guest !== undefined) {
    await machine.pq(member.release, `clients remove ${guest.name} --home ${member.home}`);
    guest.isRemoved = true;
    noteAudit(member, `clients removed ${guest.name}`);
  }
  await addClient(network, member, machine.newName('guest'), '--role read');
}

export function noteAudit(member: Member, entry: string): void {
  member.own.audit.push(entry);
}

/** Sends the data under new keys until the decision, or its reason, is `end`. Returns the id. */
function send(member: Member, kind: string, data: object, end: string, token?: string): Promise<string> {
  return eventually(`a ${kind} of ${member.name} ends as ${end}`, async () => {
    const answer = await call(member, 'Propose', { record: { kind, key: randomUUID(), data }, wait: '20s' }, token);
    assert.ok(answer.state === 'FINAL' && [answer.decision, answer.reason].includes(end), JSON.stringify(answer));
    return answer.id;
  });
}

function callAsDesk(member: Member, method: string, request: object) {
  return eventually(`${member.name} takes ${method}`, () => call(member, method, request, tokenOf(member, 'desk')));
}

/** One finding makes no ruling, so the case stays open until its deadline. */
async function answerCase({ machine, model }: Network, member: Member): Promise<void> {
  model.hasReviews ||= model.members.every((each) => each.condition === 'signs');
  if (!model.hasReviews) return;
  const id = await eventually(`${member.name} opens a case`, async () => {
    assert.deepEqual((await call(member, 'ListReviews', { limit: 1 })).waitingKinds ?? [], []);
    const unsure = await send(member, 'loan', { amount: 5000, applicant: { risk: 0.4 }, secured: false }, 'SPLIT');
    await call(member, 'GetReview', { id: unsure });
    return unsure;
  });
  const answer = member.own.findings.length % 2 === 0 ? 'REJECT' : 'APPROVE';
  const finding = { id, answer, note: machine.newName('note') };
  await callAsDesk(member, 'AnswerReview', finding);
  member.own.findings.push(finding);
  noteAudit(member, `findings given ${id}`);
}

export async function importRows({ machine, model }: Network, member: Member): Promise<void> {
  const customer = machine.newName('customer');
  const rows = Array.from({ length: 1 + (member.own.imports.length % 3) }, () => ({
    record: { kind: 'card', key: randomUUID(), data: { customer, amount: 20 } },
    time: machine.now(),
  }));
  await callAsDesk(member, 'ImportWindows', { kind: 'card', rows });
  member.own.imports.push({ customer, count: rows.length, month: model.month });
  noteAudit(member, 'labels imported card');
}

/** The reasons of a card have its window at the time of the vote, so they cannot be computed again. */
export async function reasonsOf(member: Member, id: string) {
  const { verdict, p, windows, policy, unrecorded } = await call(member, 'Explain', { id });
  return { verdict, p, windows, policy: policy?.id, unrecorded };
}

async function sendCard(network: Network, member: Member): Promise<void> {
  if (!tokenOf(member, 'shop')) await addClient(network, member, 'shop', '--role propose,read --scope own');
  const card = { customer: member.name, amount: 20 };
  // The others may decide before this member has judged the card.
  await eventually(`${member.name} judges a card`, async () => {
    const id = await send(member, 'card', card, 'APPROVED', tokenOf(member, 'shop'));
    member.own.owned.push(id);
    const reasons = await reasonsOf(member, id);
    assert.ok(reasons.windows !== undefined, JSON.stringify(reasons));
    member.own.reasons.push({ id, reasons, month: network.model.month });
  });
  await report(member, member.own.owned.at(-1)!, 'APPROVE');
}

async function reportOrder(_: Network, member: Member): Promise<void> {
  const id = await send(member, 'order', { amount: 50 + member.own.mostForestRows++, hour: 2 }, 'REJECTED');
  await report(member, id, 'REJECT');
  member.own.forestRows.push(id);
}

async function reportRefund(_: Network, member: Member): Promise<void> {
  const id = await send(member, 'refund', { amount: 50 }, 'REJECTED');
  await report(member, id, 'REJECT');
  member.own.modelRows.push(id);
}

/** Also takes the previous report back, which a home with earlier keys may have published. */
async function publishFraud({ machine, model }: Network, member: Member): Promise<void> {
  if (!model.members.every((each) => each.condition === 'signs')) return;
  const previous = member.own.published.at(-1);
  if (previous?.month === model.month && !model.withdrawn.has(previous.id)) {
    await publish(member, previous.id, 'APPROVE');
    model.withdrawn.add(previous.id);
  }
  const customer = machine.newName('thief');
  const id = await send(member, 'card', { customer, amount: 20 }, 'APPROVED');
  member.own.published.push({ id, customer, record: await publish(member, id, 'REJECT'), month: model.month });
}

/** Returns the id of the approved record of labels. */
async function publish(member: Member, id: string, label: string): Promise<string> {
  const records = new Set<string>();
  await eventually(`${member.name} publishes a label`, async () => {
    const { results } = await call(
      member,
      'ReportMany',
      { labels: [{ id, label }], publish: true },
      tokenOf(member, 'desk'),
    );
    assert.ok(results[0].published?.length === 1, JSON.stringify(results));
    records.add(results[0].published[0]);
    assert.equal((await call(member, 'Get', { id: results[0].published[0] })).decision, 'APPROVED');
  });
  noteAudit(member, `labels reported ${id}`);
  for (const _ of records) noteAudit(member, `labels published ${id}`);
  return [...records].at(-1)!;
}

async function report(member: Member, id: string, label: string): Promise<void> {
  const { results } = await callAsDesk(member, 'ReportMany', { labels: [{ id, label }] });
  assert.equal(results[0].change, 'NEW', JSON.stringify(results));
  member.own.labels.push({ id, label });
  noteAudit(member, `labels reported ${id}`);
}
