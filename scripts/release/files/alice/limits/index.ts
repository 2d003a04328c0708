import type { Plugin } from 'photon-quasar';
import { MAX_ITEMS } from './max-items.ts';

const plugin: Plugin = ({ agent }) => {
  agent.configure({ thresholds: { order: { approveBelow: 0.05, rejectAbove: 0.1 } } });
  agent.addModule(
    'items',
    ({ data }) => ({ verdict: Number(data.items) <= MAX_ITEMS ? 'abstain' : 'reject', weight: 10 }),
    ['order'],
  );
  agent.addCheck('paid', ({ data }) => Number(data.amount) > 0 || 'Nothing was paid.', ['refund']);
};
export default plugin;
