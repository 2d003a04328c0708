import { expect, test } from 'vitest';
import { Senders } from '../../../src/member/review/senders.ts';

const validators = ['alice', 'bob'].map((name, index) => ({ name, index }));

function sendersOfAlice(terms, stored = new Map()) {
  const store = { getMeta: (name) => stored.get(name), setMeta: (name, bytes) => stored.set(name, bytes) };
  const consensus = { committee: { validators }, self: 0, authorsOf: (peers) => peers };
  return new Senders({ store, consensus, terms: () => ({ loan: terms }) });
}

test.for([undefined, true, false])(
  "with `sender: %s`, another member's case needs its sender until that sender has said otherwise",
  (needsSender) => {
    const senders = sendersOfAlice({ needsSender });
    const isNeeded = () => senders.isNeededFor({ kind: 'loan', proposer: 'bob' }, { needsSender });
    expect(isNeeded()).toBe(true);
    senders.note(1, ['loan', 'order:any']);
    expect(isNeeded()).toBe(true);
    senders.note(1, ['loan', 'loan:any']);
    expect(isNeeded()).toBe(false);
    senders.note(1, ['loan', 'loan:sender']);
    expect(isNeeded()).toBe(true);
  },
);

test.for([undefined, true])('with `sender: %s`, a case needs no sender that has left the committee', (needsSender) => {
  const open = { kind: 'loan', proposer: 'carol' };
  expect(sendersOfAlice({ needsSender }).isNeededFor(open, { needsSender })).toBe(false);
});

test('a restart remembers that a member has given up its say', () => {
  const stored = new Map();
  sendersOfAlice({}, stored).note(1, ['loan', 'loan:any']);
  expect(sendersOfAlice({}, stored).isNeededFor({ kind: 'loan', proposer: 'bob' }, {})).toBe(false);
});
