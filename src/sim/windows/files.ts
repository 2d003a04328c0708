/** The windows of simulated validators. Cards state their time. Loans have that of their decision, and people review them. */
import { parseWindowSet, type WindowSet } from '../../records/windows/window-set.ts';
import type { WindowFile } from './naive-count.ts';

export const CARDS: WindowFile = {
  kind: 'card',
  time: 'time',
  windows: {
    count: { by: ['customer'], over: '1800s', value: 'count' },
    sum: { by: ['customer'], over: '1800s', value: 'sum(amount)' },
    reported: { by: ['terminal'], over: '3600s', value: 'reported' },
    own_count: { by: ['customer'], over: '3600s', value: 'count', from: 'own' },
    own_reported: { by: ['terminal'], over: '3600s', value: 'reported', from: 'own' },
    since: { by: ['terminal'], over: '3600s', value: 'since' },
    reporters: { by: ['terminal'], over: '1800s', value: 'reporters' },
    mean: { by: ['customer', 'terminal'], over: '3600s', value: 'mean(amount)' },
    least: { by: ['terminal'], over: '3600s', value: 'min(amount)' },
    most: { by: ['terminal'], over: '3600s', value: 'max(amount)' },
    terminals: { by: ['customer'], over: '1800s', value: 'distinct(terminal)' },
  },
};

export const LOANS: WindowFile = {
  kind: 'loan',
  windows: {
    count: { by: ['truth'], over: '1800s', value: 'count' },
    reported: { by: ['truth'], over: '1800s', value: 'reported' },
    since: { by: ['truth'], over: '3600s', value: 'since' },
    sum: { by: ['truth'], over: '3600s', value: 'sum(serial)' },
  },
};

/** A validator has the first half of each file's windows, until its operator adds the others. */
export function windowSets(hasAll: boolean): WindowSet[] {
  return [CARDS, LOANS].map((file) => {
    const all = Object.entries(file.windows);
    return parseWindowSet({ ...file, windows: Object.fromEntries(hasAll ? all : all.slice(0, all.length / 2)) });
  });
}
