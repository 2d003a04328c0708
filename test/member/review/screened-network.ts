/** Four real validators that review payments. Each has its own rules, and its own check `names`, which a test changes at any time. */
import { expect, onTestFinished } from 'vitest';
import { Agent, SimpleModel } from '../../../src/index.ts';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { startTestNetwork } from '../../../src/testing.ts';

export const SOON = { timeout: 60_000, interval: 50 };
export const ALL = [0, 1, 2, 3];
export const LARGE = { name: 'large', when: 'amount > 5000', verdict: 'review' };
export const listing = (payee, verdict = 'reject') => ({ name: 'listed', when: `payee == "${payee}"`, verdict });
export const modelWith = (bias) => SimpleModel.of({ kind: 'payment', input: ['amount'], weights: [0], bias });

/** `rules(i)`: the first rules of validator i. With `hasChecks: false`, there is no check. */
export async function screenedNetwork({ rules = () => [LARGE], terms = {}, hasChecks = true, ...options } = {}) {
  const bookOf = (given) =>
    Rulebook.of(
      given.map((rule) => ({ kind: 'payment', ...rule })),
      new Map(),
      net.agents[0].policy.windows,
    );
  const net = { agents: [], logs: [], lines: [], check: (_data, _member) => true };
  const agent = (i) => {
    const made = new Agent();
    made.addModel(modelWith(-5));
    const check = ({ data }) => net.check(data, i);
    if (hasChecks) made.addCheck('names', check, ['payment'], { windows: [] });
    net.agents[i] = made;
    return made;
  };
  const log = (line) => {
    net.logs.push(line.code);
    net.lines.push(line);
  };
  // Otherwise a case could stay open only because its sender has not answered.
  const review = { payment: { sender: false, ...terms } };
  const network = await startTestNetwork({ consensus: 3, api: true, agent, review, log, ...options });
  onTestFinished(() => network.stop());
  for (const i of ALL) net.agents[i].use({ rulebook: await bookOf(rules(i)) });
  const shown = (i, id) => network.node(i).getReview(id);
  return Object.assign(net, {
    network,
    shown,
    async useRules(members, given) {
      const book = await bookOf(given);
      for (const i of members) net.agents[i].use({ rulebook: book });
    },
    /** Sends a payment through validator 0, and waits until every member has its case. */
    async open(payee, amount = 50) {
      const { id, act } = await network.node(0).propose({ kind: 'payment', data: { payee, amount } });
      expect(act).toBe('NOT_YET');
      const ids = async (i) => (await network.node(i).listReviews()).cases.map((each) => each.id);
      for (const i of ALL) await expect.poll(() => ids(i), SOON).toContain(id);
      return id;
    },
    /** Returns the code of the refusal, or `given`. */
    answer: (i, id, answer = 'APPROVE', more = {}) =>
      network
        .node(i)
        .answerReview(id, answer, more)
        .then(
          () => 'given',
          ({ code }) => code,
        ),
    async overrule(i, id) {
      const overrule = (await shown(i, id)).causes.flatMap(({ newId }) => newId ?? []);
      return net.answer(i, id, 'APPROVE', { overrule });
    },
    act: async (id) => (await network.node(0).get(id)).act,
    /** Lets another case get its ruling. A ruling that earlier answers allowed would have come by then. */
    async letRulingsPass() {
      for (const round of [1, 2]) {
        const id = await net.open(`Other ${round}`, 9000);
        for (const i of ALL) expect(await net.answer(i, id)).toMatch(/given|REVIEW_ENDED/);
        await expect.poll(() => net.act(id), SOON).toBe('YES');
      }
    },
  });
}
