/** Class names that show whether a record of the class should be rejected. */
const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

const REJECT =
  words(`1 true yes reject rejected refuse refused deny denied decline declined block blocked bad positive fraud
  fraudulent phishing spam scam illicit illegal malicious malware attack anomaly suspicious`);
const APPROVE =
  words(`0 false no approve approved accept accepted allow allowed pass good negative ok benign legit legitimate
  licit legal genuine normal clean ham safe`);

/** True: should be rejected. False: should be approved. Null: the name does not show it. */
export function rejects(label: string): boolean | null {
  const word = label.trim().toLowerCase();
  if (REJECT.has(word)) return true;
  return APPROVE.has(word) ? false : null;
}

/** Columns of the classes that mean "reject"; null if the names do not show it. Of two classes, one known name is enough. */
export function rejectColumns(labels: readonly string[]): number[] | null {
  const known = labels.map(rejects);
  const [first, second] = known;
  // Classes that are counted from 1 say nothing: in many tables, 1 is good and 2 is bad.
  if (labels.some((label) => Number(label) > 1) && labels.includes('1')) return null;
  if (known.length === 2 && first !== second) {
    if (first === null) known[0] = !second;
    if (second === null) known[1] = !first;
  }
  if (known.includes(null) || !known.includes(true) || !known.includes(false)) return null;
  return known.flatMap((isReject, column) => (isReject === true ? [column] : []));
}

/** A downloaded model may call any class `positive`, `true` or `1`, so only these words count for it. */
const HARMFUL = words(
  'spam scam fraud phishing malicious malware injection jailbreak toxic hate offensive unsafe nsfw',
);
const HARMLESS = words('ham ok benign legit legitimate normal neutral clean safe sfw');

/** Columns of a text classifier whose names mean harm. None if any name leaves a doubt. */
export function harmfulColumns(labels: readonly string[]): number[] {
  const names = labels.map((label) => label.toLowerCase());
  const isKnown = (name: string): boolean => HARMLESS.has(name) || HARMFUL.has(name.replace(/^no[nt]?[ _-]?/, ''));
  return names.every(isKnown) ? [...names.keys()].filter((column) => HARMFUL.has(names[column]!)) : [];
}
