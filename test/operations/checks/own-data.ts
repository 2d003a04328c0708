/** Compares each member's own data with the data that it was given. A member may refuse a call for a while, but never answer wrongly. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { Reports } from '../../../src/member/learning/reports.ts';
import { readStoreOf } from '../../../src/member/stored/stored-values.ts';
import { ask, call } from '../client.ts';
import { eventually, Violation } from '../eventually.ts';
import { TABLE } from '../features.ts';
import type { Network } from '../machine.ts';
import { type Member, THIS_RELEASE } from '../model.ts';
import { reasonsOf, tokenOf } from '../own-data.ts';

type Checks = Readonly<Record<string, (network: Network, member: Member) => Promise<void>>>;

/** Labels come after forests, because their check reports them again. That could give a forest its lost rows back. */
const STAGES: readonly Checks[] = [
  {
    findings: checkFindings,
    imports: checkImports,
    reasons: checkReasons,
    clients: checkClients,
    owners: checkOwners,
    'audit log': checkAudit,
    'rows for the shared model': checkModelRows,
  },
  { 'reported rows': checkForest },
  { labels: checkLabels, 'published labels': checkPublished },
];

export async function checkOwnData(network: Network): Promise<void> {
  const { model } = network;
  const members = model.running.filter((member) => model.hasOwnData(member));
  for (const checks of STAGES) {
    const checked = members.flatMap((member) =>
      Object.entries(checks).map(([part, check]) =>
        eventually(`${member.name} keeps its ${part}`, () => check(network, member)),
      ),
    );
    const failed = (await Promise.allSettled(checked)).filter((result) => result.status === 'rejected');
    if (failed.length > 0) throw new Violation(failed.map(({ reason }) => reason.message).join('\n'));
  }
}

function requireSame(about: string, shown: unknown, given: unknown): void {
  if (!isDeepStrictEqual(shown, given))
    throw new Violation(`${about} shows ${JSON.stringify(shown)}, and not ${JSON.stringify(given)}`);
}

async function checkFindings(_: Network, member: Member): Promise<void> {
  for (const { id, ...given } of member.own.findings) {
    const { findings = [] } = await call(member, 'GetReview', { id });
    const shown = findings.map(({ answer, note, by }: Record<string, string>) => ({ answer, note, by }));
    requireSame(`the case ${id}`, shown, [{ ...given, by: 'desk' }]);
  }
}

async function checkImports({ model }: Network, member: Member): Promise<void> {
  for (const { customer, count, month } of member.own.imports) {
    const [{ value, unknown }] = (await call(member, 'ShowWindows', { kind: 'card', data: { customer } })).windows;
    assert.ok(unknown === undefined, `the window of ${customer} is ${unknown}`);
    requireSame(`the window of ${customer}`, value, month === model.month ? count : 0);
  }
}

/** Reasons are deleted with their records. */
async function checkReasons({ model }: Network, member: Member): Promise<void> {
  for (const { id, reasons } of member.own.reasons.filter(({ month }) => month === model.month))
    requireSame(`the vote on ${id}`, await reasonsOf(member, id), reasons);
}

async function checkClients(_: Network, member: Member): Promise<void> {
  for (const { name, token, isRemoved } of member.own.clients) {
    const { status, text } = await ask(member, '/pq.v1.Decisions/List', { pageSize: 1 }, token);
    assert.ok(status !== 503, text);
    requireSame(`the token of ${name}`, status, isRemoved ? 401 : 200);
  }
}

/** The scoped client sees its own records, and not the first loan. */
async function checkOwners({ model }: Network, member: Member): Promise<void> {
  const token = tokenOf(member, 'shop');
  if (token === undefined) return;
  for (const id of [...member.own.owned, model.samples[0]!.id]) {
    const { client } = await call(member, 'Get', { id });
    const { status, text } = await ask(member, '/pq.v1.Decisions/Get', { id }, token);
    assert.ok(status !== 503, text);
    requireSame(`the record ${id}`, [status, client], member.own.owned.includes(id) ? [200, 'shop'] : [404, undefined]);
  }
}

async function checkAudit({ machine }: Network, { own, release, home }: Member): Promise<void> {
  if (own.audit.length === 0) return;
  const lines = (await machine.pq(release, `audit --home ${home} --json`)).split('\n').filter(Boolean);
  const shown = lines.flatMap((line) => {
    const { subject, action, details } = JSON.parse(line);
    // The validator notes each new forest by itself.
    if (subject === 'reloads') return [];
    return `${subject} ${action} ${details.name ?? details.case ?? details.id ?? details.kind ?? details.line}`;
  });
  requireSame('pq audit', shown.sort(), own.audit.toSorted());
}

/** The status names the forest in use, and the log says how many bad records it was trained on. */
async function checkForest({ machine }: Network, member: Member): Promise<void> {
  const { forestRows, mostForestRows } = member.own;
  if (forestRows.length === 0) return;
  const { forests } = await call(member, 'Status', { votes: true });
  const { sha256 } = forests.find(({ isOwn }: { isOwn?: boolean }) => isOwn);
  const trained = new RegExp(`"FOREST_TRAINED".* (\\d+) bad records.*${sha256}`);
  const [bad] = machine.started.flatMap(({ process }) => trained.exec(process.output)?.[1] ?? []);
  assert.ok(bad !== undefined, 'it has no forest');
  const rows = Number(bad) - TABLE.bad;
  const isRight = rows >= forestRows.length && rows <= mostForestRows;
  assert.ok(isRight, `its forest has learned ${rows} of ${forestRows.length} reported rows`);
}

/** A running validator writes its index a little later than its log. */
async function checkModelRows({ machine }: Network, { own, home, release }: Member): Promise<void> {
  if (own.modelRows.length === 0 || release !== THIS_RELEASE) return;
  const rows = await readStoreOf(machine.path(home), (disk) => [...new Reports(disk!.store).all()]);
  for (const id of own.modelRows) {
    // The newest row of a record replaces the others.
    const { reject, sources } = rows.findLast((row) => row.id === id) ?? {};
    assert.deepEqual({ id, reject, sources }, { id, reject: true, sources: { refunds: [50] } });
  }
}

/** Its windows count each report that stands, and it does not publish such a report again. */
async function checkPublished({ model }: Network, member: Member): Promise<void> {
  for (const { id, customer, record } of member.own.published.filter(({ month }) => month === model.month)) {
    const stands = !model.withdrawn.has(id);
    const [, { value }] = (await call(member, 'ShowWindows', { kind: 'card', data: { customer } })).windows;
    assert.ok(value === Number(stands), `${customer} has ${value} reports`);
    if (!stands || member.condition !== 'signs') continue;
    const { results } = await call(member, 'ReportMany', { labels: [{ id, label: 'REJECT' }], publish: true });
    assert.ok(!results[0].code, results[0].message);
    requireSame(`the published label of ${id}`, [results[0].change, results[0].published], ['SAME', [record]]);
  }
}

async function checkLabels(_: Network, member: Member): Promise<void> {
  const { labels } = member.own;
  if (labels.length === 0) return;
  const { results } = await call(member, 'ReportMany', { labels });
  for (const { id, change, code } of results) if (!code) requireSame(`the repeated label of ${id}`, change, 'SAME');
  for (const { code, message } of results) assert.ok(!code, message);
}
