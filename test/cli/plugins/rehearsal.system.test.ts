import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { rowsOf, runPq } from '../members.ts';
import { folderWith } from './files.ts';

const ORDERS = 'amount,country\n50,DE\n5000,FR\n60,\n';
const LABELLED = `amount,label\n${Array.from({ length: 200 }, (_, i) => `${10 * i},${Number(i > 180)}\n`).join('')}`;
const APPROVES = "agent.addModule('all', { verdict: 'approve', weight: 1 }, ['*']);";
const MODEL =
  "agent.addModel({ name: 'own', kind: 'order', score: async (all) => all.map(({ data }) => data.amount / 50000) });";
const THRESHOLDS = '{ approveBelow: 0.02, rejectAbove: 0.03 }';

async function rehearse(code, flags = '', files = {}) {
  const folder = folderWith({ 'own.ts': `export default ({ agent }) => {\n${code}\n};`, 'rows.csv': ORDERS, ...files });
  const words = Array.isArray(flags) ? flags : flags.split(' ').filter(Boolean);
  const ended = await runPq(folder, [...'rehearse rows.csv --plugin own.ts --out out.csv'.split(' '), ...words]);
  const rows = ended.code === 0 ? rowsOf(readFileSync(join(folder, 'out.csv'))) : [];
  return { ...ended, decisions: rows.map(({ decision }) => decision) };
}

test('a rehearsal takes its kind from a check, counts its rejections, and says where it fails', async () => {
  const { decisions, stdout, stderr } = await rehearse(
    `agent.addCheck('embargo', ({ data }) => data.country.trim() === 'DE', ['order']); ${APPROVES}`,
  );
  expect(decisions).toEqual(['APPROVED', 'REJECTED', 'EXPIRED']);
  expect(stdout).toMatch(/of kind order.*check embargo +reject +1 \(33.3 %\) +1/s);
  expect(stderr).toMatch(/"embargo" failed \(own\.ts:2\).*trim.*1 record, first in line 4/s);
  expect(stderr).not.toContain('not asked');
});

test('a rehearsal names a check that it never asks', async () => {
  const { stderr } = await rehearse(`${MODEL} agent.addCheck('limit', () => false, ['orders']);`);
  expect(stderr).toContain('The check limit is not asked: it is for orders');
});

test('a rehearsal says that a plugin has added nothing', async () => {
  expect((await rehearse('')).stderr).toContain('MODEL_SILENT');
});

test("a budget chooses thresholds for a plugin's model", async () => {
  const { decisions } = await rehearse(MODEL, '--false-alarms 1', { 'rows.csv': LABELLED });
  expect(new Set(decisions.slice(181))).toEqual(new Set(['REJECTED']));
  expect(decisions[0]).toBe('APPROVED');
});

test("the thresholds of --rules for another kind leave a plugin's in place", async () => {
  const code = `${MODEL} agent.configure({ thresholds: { order: ${THRESHOLDS} } });`;
  const { decisions } = await rehearse(code, '--rules a.yaml', { 'a.yaml': `thresholds: {loan: ${THRESHOLDS}}` });
  expect(decisions).toEqual(['APPROVED', 'REJECTED', 'APPROVED']);
});

test("without a budget, a plugin's model votes on a labelled table by the thresholds of --rules", async () => {
  const files = { 'rows.csv': LABELLED, 'a.yaml': `thresholds: {order: ${THRESHOLDS}}` };
  expect((await rehearse(MODEL, '--rules a.yaml', files)).decisions.at(-1)).toBe('REJECTED');
});

test('a check gets masked records in a rehearsal, as it does in a validator', async () => {
  const properties = { amount: { type: 'number' }, country: { type: 'string' } };
  const files = {
    'schema.json': JSON.stringify({ type: 'object', properties, additionalProperties: false }),
    'a.yaml': 'schemas: {masked.order: schema.json}\nmasks: {masked.order: {open: [amount]}}',
  };
  const code = `${APPROVES} agent.addCheck('own', ({ data }) => data.country !== 'DE' && data.amount < 99, ['*']);`;
  expect((await rehearse(code, '--rules a.yaml', files)).decisions).toEqual(['APPROVED', 'REJECTED', 'APPROVED']);
});

test('a check gets masked records with each spelling of an id too', async () => {
  const text = { type: 'string' };
  const spent = { by: 'card', over: '1d', value: 'sum(amount)', only: 'approved' };
  const properties = { amount: { type: 'number' }, card: text, country: text, time: text };
  const rows = ['ab', 'AB', 'cd'].map((card, i) => `${card},DE,600,2026-01-05T10:0${i}:00Z`);
  const files = {
    'rows.csv': ['card,country,amount,time', ...rows].join('\n'),
    'schema.json': JSON.stringify({ type: 'object', properties, additionalProperties: false }),
    'windows.json': JSON.stringify({ kind: 'masked.order', time: 'time', late: 'any', windows: { spent } }),
    'a.yaml': 'schemas: {masked.order: schema.json}\nmasks: {masked.order: {open: [amount, card, time]}}',
  };
  const fits = "data.country !== 'DE' && data.spent + data.amount <= 1000";
  const code = `${APPROVES} agent.addCheck('own', ({ data }) => ${fits}, ['order'], { windows: ['spent'] });`;
  const { decisions } = await rehearse(code, '--rules a.yaml --windows windows.json', files);
  expect(decisions).toEqual(['APPROVED', 'REJECTED', 'APPROVED']);
});

test('a rehearsal says that checks alone approve nothing, and is refused without all plugins of --rules', async () => {
  const files = { 'a.yaml': 'rules: {}\nplugins: [own.ts, other.ts]' };
  const code = "agent.addCheck('all', () => true, ['order']);";
  expect((await rehearse(code, '--rules a.yaml', files)).stderr).toContain('does not take: plugins');
  expect((await rehearse(code)).stderr).toContain('Checks approve nothing');
});

test('the rules that a rehearsal suggests for checks alone approve the records that pass', async () => {
  const code = "agent.addCheck('limit', ({ data }) => data.amount < 99, ['order']);";
  const [, rules] = /--rules '(.*)'/.exec((await rehearse(code)).stderr);
  const { decisions } = await rehearse(code, ['--rules', rules]);
  expect(decisions).toEqual(['APPROVED', 'REJECTED', 'APPROVED']);
});

test('a rehearsal has at most 128 calls of a check under way', async () => {
  const check =
    'async () => { const mine = ++calls; await new Promise((go) => setTimeout(go, 200)); calls--; return mine <= 128; }';
  const code = `let calls = 0; agent.addCheck('few', ${check}, ['order']); ${APPROVES}`;
  expect(new Set((await rehearse(code, '', { 'rows.csv': LABELLED })).decisions)).toEqual(new Set(['APPROVED']));
});
