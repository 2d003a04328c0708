export const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** Whole milliseconds, from `5000`, `5000ms`, `1.5s`, `10min`, `2h` or `30d`. NaN for any other text. */
export function parseDuration(text: string): number {
  const [, ms, count, unit = 's'] = /^(?:(\d{1,15}) ?(?:ms)?|(\d{1,9}(?:\.\d{1,3})?) ?(s|min|m|h|d))$/.exec(text) ?? [];
  return Number(ms ?? Math.round(Number(count) * UNIT_MS[unit[0] as keyof typeof UNIT_MS]));
}
