import type { Figures } from '../../../src/node/metrics/definitions.ts';

/** The figures of alice, who is connected with the second member and not with carol. Every other number of `stats` is 1. */
export function figuresOf(second = 'bob'): Figures {
  const members = ['alice', second, 'carol'].map((name, i) => ({ name, stake: 2 ** i }));
  const ones = (given: object) => new Proxy(given, { get: (own, name) => Reflect.get(own, name) ?? 1 });
  return {
    stats: ones({ proposalsDecided: { APPROVED: 1 }, opinions: ones({}) }),
    status: {
      version: '1',
      problem: null,
      validator: 0,
      peers: [1],
      signers: [0, 1],
      members,
      quorum: 5,
      requiredVotes: 6,
      memberVotes: [],
      modelProblems: [],
    },
    models: [{ kind: 'loan', name: second, sha256: 'ab' }],
    waitingCalls: 0,
    reviews: {
      ...{ open: 0, unanswered: 0, overdue: 0 },
      missed: { deadline: 0, overflow: 0, dropped: 0 },
      rulings: { EXPIRED: 0 },
    },
    oldestUndecidedMs: 0,
    clockOffsetsMs: new Map([
      [1, -2500],
      [2, 9000],
    ]),
  } as unknown as Figures;
}

/** The value of a series in the text of a scrape. */
export function sampleOf(text: string, series: string): number | undefined {
  const line = text.split('\n').find((each) => each.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length));
}
