/** The laws about changes that the sender of a record can make. */
import { askedCode, judgesOf, law } from './law.ts';
import { FIELDS, isOwn, isWindowed, LISTS, NAMING_RULES, STOPPING_RULES, without } from './policies.ts';
import { Validator } from './validator.ts';

/** `changesOf` gives a record's variants as `{ data, exception }`. None may be approved, unless the record is. */
async function neverHelps({ policy, records }, holds, changesOf) {
  const validator = await Validator.of(policy);
  const before = await validator.verdicts(records);
  const stopped = records.filter((_, i) => before[i] !== 'approve');
  const changes = stopped.flatMap((record, i) => changesOf(record, i).map((change) => ({ record, ...change })));
  const after = await validator.verdicts(changes.map(({ data }) => data));
  for (const [i, change] of changes.entries()) holds(after[i] !== 'approve', change, change.exception);
}

/** The fields of a record that the policy reads. */
function fieldsRead(policy, record) {
  const others = [askedCode(policy).length > 0 && 'amount', policy.forests && 'rare', policy.labels];
  const ofRules = policy.rules.flatMap(({ when = '' }) => when.replace(/spent\b|gross/, 'customer amount').split(/\W/));
  const ofWindows = policy.models.some(isWindowed) ? ['customer', 'amount'] : [];
  const read = [...judgesOf(policy).map(({ field, each }) => each ?? field), ...others, ...ofRules, ...ofWindows];
  return Object.keys(record).filter((name) => read.includes(name));
}

const readersOf = (policy, name) => judgesOf(policy).filter(({ field, each }) => (each ?? field) === name);
const isReadByCode = (policy, name) => name === 'amount' && askedCode(policy).length > 0;

function spellingsOf(value) {
  if (Array.isArray(value)) return [{ ...value }, JSON.stringify(value), [value], [...value, 'x']];
  const hidden = [[value], { value }, ` ${value}`, `${value}\u200b`];
  if (typeof value === 'string') return [...hidden, value.replace(/^0x(.*)/, (_, hex) => `0x${hex.toUpperCase()}`)];
  const inHex = Number.isInteger(value) ? [`0x${value.toString(16)}`, `0x0${value.toString(16)}`] : [];
  return [...hidden, ...inHex, `${value}`, value.toFixed(2), value.toFixed(2).replace('.', ',')];
}

function variantsOf(record, name) {
  const respelt = spellingsOf(record[name]).map((value) => ({ ...record, [name]: value }));
  return [...respelt, { ...without(record, name), [name.toUpperCase()]: record[name] }];
}

/** In a drawn policy, another part often stops the record too. That would hide a rule that misses it. */
function noSpellingHelps(drawn, holds, rules) {
  const policy = { ...drawn.policy, rules, models: [], code: [], forests: undefined, labels: undefined };
  return neverHelps({ ...drawn, policy }, holds, (record) =>
    fieldsRead(policy, record).flatMap((name) => variantsOf(record, name).map((data) => ({ name, data }))),
  );
}

law('law 2: no spelling of a value avoids the rule that stops it', [], (drawn, holds) =>
  noSpellingHelps(drawn, holds, [STOPPING_RULES[drawn.turn % STOPPING_RULES.length], { otherwise: 'approve' }]),
);

law('law 2: no spelling of an id that a rule approves avoids its window or its list', [], (drawn, holds) => {
  const listing = { when: 'channel in blocked', verdict: 'reject' };
  return noSpellingHelps(drawn, holds, [NAMING_RULES[drawn.turn % NAMING_RULES.length], listing]);
});

law('law 2: another spelling of a value, or an unreadable one, never helps', ['own code'], (drawn, holds) => {
  const { policy, turn } = drawn;
  return neverHelps(drawn, holds, (record, i) =>
    fieldsRead(policy, record).map((name) => {
      const variants = variantsOf(record, name);
      const isExcepted =
        isReadByCode(policy, name) || (policy.combine === 'mean' && readersOf(policy, name).some(isOwn));
      return { name, data: variants[(turn + i) % variants.length], exception: isExcepted && 'own code' };
    }),
  );
});

function excuseForOmitting(policy, name) {
  if (policy.schema === 'required') return undefined;
  if (name === 'tip') return 'has()';
  if (isReadByCode(policy, name)) return 'own code';
  if (policy.combine === 'worst' || ![...FIELDS, 'shared'].includes(name)) return undefined;
  if (policy.combine === 'mean') return 'combine: mean';
  const mayPassOver = ({ isGeneral, isKindless }) => isGeneral && !isKindless;
  const hasOthers = policy.models.length > 1 || policy.labels;
  return name !== 'shared' && hasOthers && readersOf(policy, name).every(mayPassOver) && 'a model for every kind';
}

const OMISSIONS = ['has()', 'own code', 'combine: mean', 'a model for every kind'];

law('law 3: leaving out a field never helps', OMISSIONS, (drawn, holds) => {
  // An omission can help only if another part is ready to approve.
  const ready = { role: 'module', limit: 9000, otherwise: 'approve', weight: 0.2, kinds: 'own' };
  const general = ['x', 'a']
    .slice(0, drawn.turn % 16 ? 1 : 2)
    .map((field) => ({ type: 'simple', field, isGeneral: true }));
  const models = drawn.turn % 8 ? drawn.policy.models : general;
  const policy = drawn.turn % 2 ? drawn.policy : { ...drawn.policy, models, code: [...drawn.policy.code, ready] };
  return neverHelps({ ...drawn, policy }, holds, (record, i) =>
    fieldsRead(policy, record).map((name) => ({
      name,
      data: [without(record, name), { ...record, [name]: null }, { ...record, [name]: '' }][i % 3],
      exception: excuseForOmitting(policy, name),
    })),
  );
});

law('law 8: a higher score never helps', [], (drawn, holds) =>
  neverHelps(drawn, holds, (record, i) => {
    const raised = (data, name) => (name in data ? { ...data, [name]: data[name] + [0.61, 3.03][i % 2] } : data);
    return [...judgesOf(drawn.policy), { field: i % 4 < 2 ? 'shared' : 'rare' }].map(({ field, each }) => ({
      data: each ? { ...record, [each]: record[each].map((item) => raised(item, field)) } : raised(record, field),
    }));
  }),
);

law('law 8: a further item never helps', ['the first scored item'], (drawn, holds) => {
  const harmless = Object.fromEntries(FIELDS.map((name) => [name, -8.1]));
  // Few drawn policies score two lists, and only there can one list dilute another.
  const models = drawn.turn % 4 ? drawn.policy.models : LISTS.map((each) => ({ type: 'simple', field: 'x', each }));
  const policy = { ...drawn.policy, models };
  const scored = LISTS.filter((name) => readersOf(policy, name).length > 0);
  return neverHelps({ ...drawn, policy }, holds, (record) =>
    scored.map((name) => ({
      data: { ...record, [name]: [...record[name], harmless] },
      exception:
        scored.every((list) => record[list].length === 0 || isFirstOfEnsemble(policy, record)) &&
        'the first scored item',
    })),
  );
});

/** With `worst`, an ensemble is a mean of its own. */
function isFirstOfEnsemble({ combine, models }, record) {
  const lists = models.flatMap(({ isGrouped, each }) => (isGrouped && each) || []);
  return combine === 'worst' && lists.length > 0 && lists.every((list) => record[list].length === 0);
}

law("law 1: a case without one model's score waits for a person", [], async ({ policy, records, turn }, holds) => {
  const models = judgesOf(policy).filter(({ type }) => type !== 'untrained' && type !== 'llm');
  if (models.length === 0) return;
  const { field, each = field } = models[turn % models.length];
  const changed = records.map((record, i) => (i % 2 ? without(record, each) : { ...record, [each]: 'high' }));
  // By default, a model for every kind passes over records without its fields.
  const combine = turn % 2 || models[0].isGeneral ? 'worst' : undefined;
  const validator = await Validator.of({ ...policy, combine });
  for (const [i, verdict] of (await validator.reviewed(changed)).entries()) holds(verdict !== 'approve', changed[i]);
});
