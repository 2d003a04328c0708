/** The twelve windows that both programs compute. */
export const DAY_MS = 86_400_000;
export const CUSTOMER_DAYS = [1, 7, 30];
export const TERMINAL_DAYS = [8, 14, 37];
export const LABEL_DAYS = 7;

const windowsOf = (by: string, spans: readonly number[], name: string, value: string): [string, object][] =>
  spans.flatMap((days) => [
    [`${by}_count_${days}d`, { by, over: `${days}d`, value: 'count' }],
    [`${by}_${name}_${days}d`, { by, over: `${days}d`, value }],
  ]);

export const WINDOWS = {
  kind: 'card',
  time: 'time',
  windows: Object.fromEntries([
    ...windowsOf('customer', CUSTOMER_DAYS, 'mean', 'mean(amount)'),
    ...windowsOf('terminal', TERMINAL_DAYS, 'reported', 'reported'),
  ]),
};
