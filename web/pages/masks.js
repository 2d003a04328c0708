// @ts-check
// Tells the parts of a masked record apart.

/** @typedef {{ kind: string, key?: string, data: object }} ShownRecord */

/** @param {ShownRecord} record */
export const isMasked = ({ kind, data }) => kind.startsWith('masked.') && '_mask' in data;

/** The record without its encrypted box, which tells a reader nothing. @param {ShownRecord} record @returns {ShownRecord} */
export function withoutBox(record) {
  if (!isMasked(record)) return record;
  return { ...record, data: Object.fromEntries(Object.entries(record.data).filter(([name]) => name !== '_mask')) };
}

/** The record of a verified answer, as far as this member can read it. @param {{ record?: ShownRecord, plain?: ShownRecord }} shown */
export const readableOf = ({ record, plain }) => plain ?? (record && withoutBox(record));

/** How the other members get a field. @param {string | undefined} sent Its JSON in the masked record. */
export function modeOf(sent) {
  if (sent === undefined) return 'hidden';
  if (/^"own-[\w-]{22}"$/.test(sent)) return 'pseudonym';
  return /^"all-[0-9a-f]{8}-[\w-]{22}"$/.test(sent) ? 'shared pseudonym' : 'open';
}
