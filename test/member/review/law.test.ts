import { expect, test } from 'vitest';
import { VERDICT } from '../../../src/agent/opinion.ts';
import { objectionsIn } from '../../../src/member/review/causes.ts';
import { afterAnswer, causesIn, seenAfter, stoppingIn } from '../../../src/member/review/law.ts';

const named = (type, name, key, more = {}) => ({ type, name, key, text: `${key}.`, id: key, ...more });
const RULE = named('REJECTION', 'listed', 'rule', { isRule: true });
const LARGE = named('REVIEW', 'large', 'over 5', { isRule: true, alias: 'large' });
const LARGER = named('REVIEW', 'large', 'over 7', { isRule: true, alias: 'large' });
const HIT = named('REJECTION', 'names', 'entry 1', { wideId: 'any entry' });
const OTHER_HIT = named('REJECTION', 'names', 'entry 2', { wideId: 'any entry' });
const CHANGING = { ...OTHER_HIT, isChanging: true };
const DOUBT = named('REVIEW', 'names', 'resembles', { wideId: 'any doubt' });
const FAILED = named('FAILURE', undefined, 'failed');
const [NAMES_DOWN, CREDIT_DOWN] = ['names', 'credit'].map((name) => ({
  ...objectionsIn('loan', { details: { problem: `The check "${name}" failed: Down.` }, rules: [] })[0],
  id: name,
  wideId: FAILED.id,
}));
const MODELS = named('MODELS', undefined, 'models');
const CAUSE = { type: 'MODELS', text: 'Unsure.' };

/** `atVote: null`: the log of votes lacks this member's opinion. */
function factsOf({ atVote = [], verdict = VERDICT.ABSTAIN, rules = [], asked, source = 'PERSON', seen }) {
  return { start: { verdict, cause: CAUSE, objections: atVote ?? undefined }, rules, asked, finding: { source, seen } };
}

test.for([
  ['nothing objects', {}, []],
  ['an objection of the vote has ended', { atVote: [RULE] }, []],
  ['a rule and a check are new', { rules: [RULE], asked: [HIT] }, [RULE, HIT]],
  ['the vote had both objections', { atVote: [RULE, HIT], rules: [RULE], asked: [HIT] }, []],
  ['a person has seen one of two', { rules: [RULE], asked: [HIT], seen: [RULE.id] }, [HIT]],
  ['a rule that asks for a person has another condition', { atVote: [LARGE], rules: [LARGER] }, []],
  ['a check has another text than at the vote', { atVote: [HIT], asked: [OTHER_HIT] }, [OTHER_HIT]],
  ['a person has seen another text', { asked: [CHANGING], seen: [HIT.id] }, [CHANGING]],
  ['a person has overruled all texts', { asked: [CHANGING], seen: [HIT.wideId] }, []],
  ['a person has overruled all doubts of a check that now rejects', { asked: [HIT], seen: [DOUBT.wideId] }, [HIT]],
  ['a failure is new', { asked: [FAILED] }, [FAILED]],
  ['another check fails than at the vote', { atVote: [NAMES_DOWN], asked: [NAMES_DOWN, CREDIT_DOWN] }, [CREDIT_DOWN]],
  ['a person has seen the failure of another check', { asked: [CREDIT_DOWN], seen: [NAMES_DOWN.id] }, [CREDIT_DOWN]],
  ['a person has overruled all failures under release 0.9.0', { asked: [CREDIT_DOWN], seen: [FAILED.id] }, []],
  ['the models object to a person', { asked: [MODELS] }, []],
  ['the models object to an old vote', { source: 'VOTE', asked: [MODELS] }, [MODELS]],
  ["a slow model's approval meets an objection of the vote", { source: 'MODEL', atVote: [HIT], asked: [HIT] }, [HIT]],
  ['the vote is unknown', { atVote: null, rules: [LARGE, RULE] }, [RULE]],
  ['the vote is unknown, but approved', { atVote: null, verdict: VERDICT.APPROVE, rules: [LARGE] }, [LARGE]],
  ['the vote is unknown, and a doubt came after the approval', { atVote: null, rules: [LARGE], seen: [] }, [LARGE]],
])('the law names the objections that stop an approval if %s', ([, facts, stopping]) => {
  expect(stoppingIn(factsOf(facts))).toEqual(stopping);
});

test.for([
  ['the check passes', [HIT], [], []],
  ['the text stays', [HIT], [HIT], [HIT]],
  ['the text changes', [HIT], [OTHER_HIT], [CHANGING]],
  ['a changed text stays', [CHANGING], [OTHER_HIT], [CHANGING]],
  ['a doubt becomes a rejection', [DOUBT], [HIT], [HIT]],
  ['the check fails', [HIT], [NAMES_DOWN], [HIT, NAMES_DOWN]],
  ['the check passes, and another one fails', [HIT], [CREDIT_DOWN], [CREDIT_DOWN]],
  ['no check could be asked', [OTHER_HIT, HIT, MODELS, FAILED], [FAILED], [OTHER_HIT, FAILED]],
])("the checks' objections follow from the earlier ones and the new answer if %s", ([, before, answer, after]) => {
  expect(afterAnswer(before, answer)).toEqual(after);
});

test('an approval covers all texts of a check only if the person has named that id', () => {
  const facts = factsOf({ rules: [RULE], asked: [CHANGING], seen: ['earlier'] });
  expect(seenAfter(facts, [CHANGING.id])).toEqual([RULE.id, CHANGING.id, 'earlier']);
  expect(seenAfter(facts, [CHANGING.wideId])).toEqual([RULE.id, CHANGING.wideId, 'earlier']);
});

test('the causes name new objections first, and call one of a check past only after its answer', () => {
  const facts = { atVote: [LARGE, HIT], rules: [LARGE, RULE] };
  const marksOf = (given) => causesIn(factsOf(given)).map(({ name, newId, isPast }) => [name, newId ?? isPast]);
  const first = [
    ['listed', RULE.id],
    ['large', undefined],
  ];
  expect(marksOf(facts)).toEqual([...first, ['names', undefined]]);
  expect(marksOf({ ...facts, asked: [] })).toEqual([...first, ['names', true]]);
  expect(causesIn(factsOf({}))).toEqual([CAUSE]);
});
