/**
 * This folder checks the laws of docs/reference/laws.md. This file draws policies and records as plain data. A new part that can touch a
 * vote gets an entry here, and `validator.ts` builds it.
 *
 * Each model reads one field, which holds its log-odds. Independent scores would hardly ever meet at their thresholds, so the fields form
 * two families: `a` to `d` lie around low thresholds, and `x` and `w` around the usual ones.
 */
import * as fc from 'fast-check';

export const LOW_FIELDS = ['a', 'b', 'c', 'd'];
export const FIELDS = [...LOW_FIELDS, 'x', 'w'];
export const LISTS = ['items', 'refunds'];
export const BAD_PAYEE = '0xab12cd';
const LOW = { approveBelow: 0.005, rejectAbove: 0.01 };

export const STOPPING_RULES = [
  { when: 'amount > 1000', verdict: 'reject' },
  { when: 'amount > 4000', verdict: 'veto' },
  { when: 'amount == 700', verdict: 'review' },
  { when: `payee == "${BAD_PAYEE}"`, verdict: 'reject' },
  { when: 'channel == 3', verdict: 'reject' },
  { when: 'customer in blocked', verdict: 'reject' },
  { when: 'channel in blocked', verdict: 'reject' },
  { when: 'has(tip) && tip > 10', verdict: 'reject' },
  { when: 'items.exists(i, i.x > 4)', verdict: 'reject' },
  { when: 'spent > 2000', verdict: 'reject' },
  { when: 'gross > 1000', verdict: 'review' },
  // `settingsOf` puts it into the setting `limits`. Tests tell by `when` what a rule reads.
  {
    when: 'spent declared',
    verdict: 'veto',
    limit: { name: 'hourly', by: 'customer', sum: 'amount', max: 3500, over: '1h' },
  },
];
/** Each names an id by which a window groups. That id has used up most of the limit, and another spelling would begin at nothing. */
export const NAMING_RULES = [
  { when: 'payee == "0x77ef" && spentOn <= 3500', verdict: 'approve' },
  { when: 'channel in [2, 4] && spentVia <= 3500', verdict: 'approve' },
  { when: 'channel >= 2 && channel < 9 && spentVia <= 3500', verdict: 'approve' },
];
const APPROVING_RULES = [...NAMING_RULES, { when: 'amount < 100', verdict: 'approve' }, { otherwise: 'approve' }];

/** `usual` is `times` as likely as all the others together. */
const mostly = (times, usual, ...others) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: times }, { arbitrary: fc.constantFrom(...others), weight: 1 });
const sometimes = (times, arbitrary, usual = undefined) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: times }, { arbitrary, weight: 1 });
const plain = (fields) => fc.record(fields, { noNullPrototype: true });

export const MODEL_TYPES = [
  'simple',
  'neural',
  'trees',
  'gapped',
  'learned',
  'onnx',
  'branching',
  'served',
  'llm',
  'own',
  'subclass',
];

const model = plain({
  type: mostly(1, 'simple', ...MODEL_TYPES, 'own', 'own', 'untrained', 'windowed', 'windowed'),
  field: fc.constantFrom(...FIELDS, 'x'),
  each: mostly(3, undefined, ...LISTS),
  isGeneral: mostly(12, false, true),
  isGrouped: mostly(4, false, true),
  promisesMuch: mostly(2, false, true),
  edits: fc.boolean(),
}).map(({ type, field, each, isGeneral, isGrouped, promisesMuch, edits }) => {
  const hasCard = !['learned', 'untrained', 'llm', 'windowed'].includes(type);
  return {
    type,
    field,
    each: hasCard ? each : undefined,
    thresholds: LOW_FIELDS.includes(field) && type !== 'untrained' ? LOW : undefined,
    isGeneral: isGeneral && hasCard && !each,
    isGrouped: isGrouped && !isGeneral,
    promisesMuch: promisesMuch && type === 'simple' && !each,
    edits: edits && isOwn({ type }),
  };
});

/** Such a model also reads the customer's largest amount, and has a harmless default for that window. */
export const isWindowed = ({ type }) => type === 'windowed';

export const isOwn = ({ type }) => type === 'own' || type === 'subclass';

/** A module or check that objects to an amount above its limit. A module says `otherwise` about the other records. */
export const code = plain({
  role: fc.constantFrom('module', 'module', 'check'),
  limit: fc.constantFrom(100, 1000, 9000),
  otherwise: fc.constantFrom('approve', 'abstain'),
  weight: fc.constantFrom(0.2, 1, 10),
  kinds: mostly(3, 'own', '*', 'loan'),
  isAsync: fc.boolean(),
  edits: fc.boolean(),
});

const modelsUpTo = (maxLength) =>
  fc.uniqueArray(model, {
    maxLength,
    selector: ({ type, field, each }) => `${type.replace('subclass', 'simple')} ${field} ${each}`,
  });

/** Many plain models of both families, so that the mean leaves out some scores but no thresholds. */
const crowd = fc
  .subarray(FIELDS, { minLength: 2 })
  .map((fields) =>
    fields.map((field) => ({ type: 'simple', field, thresholds: LOW_FIELDS.includes(field) ? LOW : undefined })),
  );

const anyPolicy = plain({
  kind: mostly(7, 'order', 'masked.order'),
  models: fc.oneof(modelsUpTo(1), modelsUpTo(2), modelsUpTo(7), modelsUpTo(7), crowd),
  code: sometimes(1, fc.array(code, { maxLength: 3 }), []),
  rules: sometimes(1, fc.subarray([...STOPPING_RULES, ...APPROVING_RULES], { maxLength: 6 }), []),
  schema: mostly(3, undefined, 'optional', 'required'),
  forests: mostly(6, undefined, 'review', 'reject', 'unready'),
  // Labels set the weights, and let a model drift that promises much. With `shared`, they also let a shared model vote.
  labels: mostly(6, undefined, 'own', 'shared'),
  combine: mostly(1, undefined, 'worst', 'mean'),
  thresholds: mostly(5, undefined, LOW, { approveBelow: 0.1, rejectAbove: 0.5 }),
  confidenceThreshold: mostly(2, 0.7, 0.6, 0.9),
  isPlugged: fc.boolean(),
}).map((drawn) => ({
  ...drawn,
  schema: drawn.schema ?? (drawn.kind === 'order' ? undefined : 'optional'),
  // Each label would be a call to the language model.
  models: drawn.models.filter(({ type }) => !drawn.labels || type !== 'llm'),
}));

/** The shortest set-ups name one to three files, and nothing else. */
const shortest = fc
  .tuple(
    fc.subarray(['x', 'w', 'a'], { minLength: 1 }),
    fc.constantFrom('simple', 'trees', 'gapped', 'onnx'),
    fc.boolean(),
  )
  .map(([fields, type, isKindless]) => ({
    kind: 'order',
    models: fields.map((field) => ({ type, field, isGeneral: isKindless, isKindless })),
    code: [],
    rules: [],
    confidenceThreshold: 0.7,
  }));

/** A start refuses two pairs of thresholds for one model, and a check for a kind that nothing judges. */
export const startable = (drawn) => ({
  ...drawn,
  thresholds: drawn.models.some(({ thresholds }) => thresholds) ? undefined : drawn.thresholds,
  code: drawn.code.filter(({ role, kinds }) => role !== 'check' || kinds !== 'loan'),
});

export const policy = fc.oneof({ arbitrary: anyPolicy, weight: 7 }, { arbitrary: shortest, weight: 1 });

const lowOdds = fc.constantFrom(-8.1, -7.1, -6.2, -5.4, -5.0, -4.5, -4.4, 1.3);
const usualOdds = fc.constantFrom(-7.3, -6.1, -2.6, -2.0, -0.95, 0.1, 0.95, 4.6);

const scores = fc
  .tuple(lowOdds, usualOdds, sometimes(1, fc.tuple(fc.constantFrom(...FIELDS), usualOdds)))
  .map(([low, usual, stray]) => {
    const entries = FIELDS.map((field) => [field, LOW_FIELDS.includes(field) ? low : usual]);
    return Object.fromEntries(stray ? [...entries, stray] : entries);
  });

const record = plain({
  scores,
  absent: mostly(5, undefined, ...FIELDS),
  shared: usualOdds,
  rare: mostly(3, 0, 1, 2),
  amount: mostly(3, 50, 700, 5000),
  payee: mostly(7, '0x77ef', BAD_PAYEE),
  channel: mostly(7, 2, 3),
  customer: mostly(5, 'new', 'barred', 'busy'),
  tip: mostly(7, 1, 20),
  items: fc.array(scores, { maxLength: 2 }),
  refunds: fc.array(scores, { maxLength: 1 }),
}).map(({ scores: own, absent, ...others }) => without({ ...own, ...others }, absent));

export const records = fc.array(record, { minLength: 24, maxLength: 24 });

export const without = (data, field) => Object.fromEntries(Object.entries(data).filter(([name]) => name !== field));
