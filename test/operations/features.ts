/** The settings that turn on every feature of a member's release. Loans have reviews, cards have a window, and orders have forests. */
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Machine, Network } from './machine.ts';
import { isAtLeast, type Member } from './model.ts';

const LOAN_MODEL = fileURLToPath(new URL('../../examples/loan.json', import.meta.url));
/** The rows of the table for `learn`. A forest needs 100 good ones and five bad ones. */
export const TABLE = { good: 110, bad: 10 };

/** The models approve every card and reject every order, so members without windows and forests vote like the others. */
export function writeFeatureFiles(machine: Machine): void {
  const files = {
    'card.json': { kind: 'card', input: ['amount'], weights: [0.001], bias: -6 },
    'order.json': { kind: 'order', input: ['amount'], weights: [0.001], bias: 6 },
    'windows.json': { kind: 'card', windows: { n_1d: { by: 'customer', over: '1d', value: 'count' } } },
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(machine.path(name), JSON.stringify(content));
  const rows = Array.from({ length: TABLE.good + TABLE.bad }, (_, i) =>
    i < TABLE.good ? `${10 + i},${6 + (i % 17)},0` : `${900 + i},${6 + (i % 17)},1`,
  );
  writeFileSync(machine.path('orders.csv'), `amount,hour,fraud\n${rows.join('\n')}\n`);
}

export function featureSettings({ machine, model }: Network, member: Member): object {
  return {
    models: [LOAN_MODEL, machine.path('card.json'), machine.path('order.json')],
    ...(isAtLeast(member, '4606d6c0') && { review: { loan: { within: '24h' } }, keepDecisions: '365d' }),
    ...(model.hasOwnData(member) &&
      isAtLeast(member, '6a719d6f') && {
        windows: [machine.path('windows.json')],
        learn: machine.path('orders.csv'),
        forests: { order: { every: '1s', alone: 'reject' } },
      }),
  };
}
