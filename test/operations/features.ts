/**
 * The settings that turn on every feature of a member's release. Loans have reviews, cards have windows, orders have forests,
 * and refunds have a shared model.
 */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Machine, Network } from './machine.ts';
import type { Member } from './model.ts';

const LOAN_MODEL = fileURLToPath(new URL('../../examples/loan.json', import.meta.url));
/** The rows of the table for `learn`. A forest needs 100 good ones and five bad ones. */
export const TABLE = { good: 110, bad: 10 };
export const UNKNOWN_WINDOWS = ['n_1d', 'reported_1d'].map((name) => ({ name, unknown: 'NOT_FILLED' }));
export const SHARED_MODEL = 'shared.json';

/** The models approve every card and reject every order and refund, so members without windows and forests vote like the others. */
export function writeFeatureFiles(machine: Machine): void {
  const files = {
    'card.json': { kind: 'card', input: ['amount'], weights: [0.001], bias: -6 },
    'order.json': { kind: 'order', input: ['amount'], weights: [0.001], bias: 6 },
    'refund.json': { kind: 'refund', input: ['amount'], weights: [0.001], bias: 6 },
    // One round a day lets the network become idle.
    [SHARED_MODEL]: {
      name: 'refunds',
      kind: 'refund',
      features: { type: 'bins', fields: [{ name: 'amount', edges: [0, 10, 100] }] },
      intervalMs: 86_400_000,
      ratePerMille: 1000,
      rejectPercent: 50,
    },
    'windows.json': {
      kind: 'card',
      windows: {
        n_1d: { by: 'customer', over: '1d', value: 'count' },
        reported_1d: { by: 'customer', over: '1d', value: 'reported' },
      },
    },
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(machine.path(name), JSON.stringify(content));
  const rows = Array.from({ length: TABLE.good + TABLE.bad }, (_, i) =>
    i < TABLE.good ? `${10 + i},${6 + (i % 17)},0` : `${900 + i},${6 + (i % 17)},1`,
  );
  writeFileSync(machine.path('orders.csv'), `amount,hour,fraud\n${rows.join('\n')}\n`);
}

export function featureSettings({ machine, model }: Network, member: Member): object {
  return {
    models: [LOAN_MODEL, ...['card', 'order', 'refund'].map((kind) => machine.path(`${kind}.json`))],
    review: { loan: { within: '24h' } },
    keepDecisions: '365d',
    ...(model.hasOwnData(member) && {
      windows: [machine.path('windows.json')],
      learn: machine.path('orders.csv'),
      forests: { order: { every: '1s', alone: 'reject' } },
    }),
  };
}
