import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { Plugin } from 'photon-quasar';
import { MAX_ITEMS } from './max-items.ts';

/** While this file exists, a check objects to all payouts. Its path begins at the validator's working folder. */
const FROZEN = 'alice/frozen.txt';
const CHANGING_AMOUNT = 3;
const FAILING_AMOUNT = 13;

function failOnAmount({ data }: { readonly data: Readonly<Record<string, unknown>> }): true {
  if (data.amount === FAILING_AMOUNT) throw new Error('The service is out.');
  return true;
}

const plugin: Plugin = ({ agent }) => {
  agent.configure({ thresholds: { order: { approveBelow: 0.05, rejectAbove: 0.1 } } });
  agent.addModule(
    'items',
    ({ data }) => ({ verdict: Number(data.items) <= MAX_ITEMS ? 'abstain' : 'reject', weight: 10 }),
    ['order'],
    { windows: [] },
  );
  agent.addCheck('paid', ({ data }) => Number(data.amount) > 0 || 'Nothing was paid.', ['refund'], { windows: [] });
  agent.addCheck('frozen', () => !existsSync(FROZEN) || 'The account is frozen.', ['payout'], { windows: [] });
  agent.addCheck(
    'asked',
    ({ data }) => data.amount !== CHANGING_AMOUNT || !existsSync(FROZEN) || `Request ${randomUUID()} found a debt.`,
    ['payout'],
    { windows: [] },
  );
  for (const name of ['bank', 'register']) agent.addCheck(name, failOnAmount, ['refund'], { windows: [] });
};
export default plugin;
