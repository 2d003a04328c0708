/** Draws valid DAGs in which liars sign several blocks of a slot, and compares what different parts of one DAG decide under rules 3. */
import { expect, test } from 'vitest';
import type { DagOptions, Kernels } from '../../../src/kernels/kernels.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { SeededRandom } from '../../../src/sim/random.ts';

/** Set PQ_DAGS for a longer search. */
const DAGS = Number(process.env.PQ_DAGS ?? 600);
const VIEWS = 5;
const ROUNDS = 9;
/** Later rounds are mostly calm, so that they have anchors. */
const ROUGH_ROUNDS = 4;
/** The first `liars` authors have at most f of the stake. */
const COMMITTEES = [
  { stakes: [1, 1, 1, 1], liars: 1 },
  { stakes: [1, 1, 1, 1], liars: 1 },
  { stakes: [1, 1, 1, 1, 1], liars: 1 },
  { stakes: [2, 2, 1, 1, 1], liars: 1 },
  { stakes: [1, 1, 1, 1, 1, 1, 1], liars: 2 },
];
const KERNELS = [loadKernels({ kind: 'twin' }), loadKernels({ kind: 'wasm' })];

interface Drawn {
  readonly id: number;
  readonly round: number;
  readonly author: number;
  readonly parents: readonly Drawn[];
}

function shuffled<Item>(random: SeededRandom, items: readonly Item[]): Item[] {
  return items
    .map((item) => ({ item, place: random.next() }))
    .sort((a, b) => a.place - b.place)
    .map(({ item }) => item);
}

/** A block links its author's newest one and a quorum of the round before. It may link older blocks of the other authors. */
function parentsOf(
  random: SeededRandom,
  options: DagOptions,
  before: readonly Drawn[],
  order: readonly number[],
  calm: number,
): Drawn[] {
  const round = before.at(-1)?.round;
  const parents: Drawn[] = [];
  let stake = 0;
  for (const author of order) {
    const own = before.filter((block) => block.author === author);
    const slot = own.filter((block) => block.round === round);
    if (slot.length > 0 && (stake < options.quorum || random.chance(calm))) {
      parents.push(random.chance(0.7) ? slot[0]! : random.pick(slot));
      stake += options.stakes[author]!;
      continue;
    }
    const older = own.findLast((block) => block.round !== round);
    if (older && (author === order[0] || random.chance(0.3))) parents.push(older);
  }
  return parents;
}

function draw(random: SeededRandom, options: DagOptions, liars: number): Drawn[] {
  const authors = [...options.stakes.keys()];
  const all: Drawn[] = [];
  let shunned = 0;
  for (let round = 1; round <= ROUNDS; round++) {
    const isRough = round <= ROUGH_ROUNDS;
    const calm = random.pick(isRough ? [0, 0, 0.5, 0.9] : [0, 1, 1]);
    // Blocks that prefer the same parents make near misses: most of them shun one author, or seek the liars and the author shunned before.
    const sought = random.chance(0.5) ? [...authors.slice(0, liars), shunned] : [];
    shunned = random.pick(authors);
    const before = [...all];
    for (const author of authors) {
      const count = author < liars ? random.pick(isRough ? [0, 1, 1, 2, 2, 2, 2, 3] : [1, 1, 1, 2]) : 1;
      for (let i = 0; i < count; i++) {
        const others = shuffled(random, authors).filter((each) => each !== author);
        if (random.chance(0.6)) others.sort((a, b) => Number(a === shunned) - Number(b === shunned));
        others.sort((a, b) => Number(sought.includes(b)) - Number(sought.includes(a)));
        all.push({
          id: all.length,
          round,
          author,
          parents: parentsOf(random, options, before, [author, ...others], calm),
        });
      }
    }
  }
  return all;
}

/** An order in which one validator accepts the blocks. If it first gets the history of a late block, it lacks some blocks of every round. */
function arrivals(random: SeededRandom, all: readonly Drawn[]): Drawn[] {
  const held = new Set<Drawn>();
  const take = (block: Drawn): void => {
    if (held.has(block)) return;
    for (const parent of shuffled(random, block.parents)) take(parent);
    held.add(block);
  };
  const late = random.pick(all.filter(({ round }) => round === ROUNDS));
  for (const block of random.chance(0.7) ? [late, ...shuffled(random, all)] : all) take(block);
  return [...held];
}

/** Applies the rule after each block, from each of the first rounds on. Returns every decision as [slot, block, how]; −1 is a skip. */
function decisions(kernels: Kernels, options: DagOptions, leaders: readonly number[], blocks: readonly Drawn[]) {
  const dag = kernels.createDag(options);
  const size = options.stakes.length;
  const handles = new Map<Drawn, number>();
  const ids = new Map<number, number>();
  const found = new Map<string, readonly [slot: number, block: number, how: string]>();
  for (const block of blocks) {
    const parents = block.parents.map((parent) => handles.get(parent)!);
    const handle = dag.insert(block.round, block.author, new Uint8Array(32).fill(block.id), parents);
    handles.set(block, handle);
    ids.set(handle, block.id);
    for (let from = 1; from <= ROUGH_ROUNDS; from++) {
      for (const slot of dag.decide(from, 0, leaders.slice((from - 1) * size), size)) {
        const how = `${slot.status} ${slot.direct ? 'direct' : 'indirect'}`;
        const decision = [slot.round * size + slot.offset, ids.get(slot.block) ?? -1, how] as const;
        found.set(decision.join(), decision);
      }
    }
  }
  return [...found.values()];
}

test('under rules 3, all views of a DAG with twins decide each slot alike, in the kernel and in its twin', {
  timeout: 150 * DAGS,
}, () => {
  const kinds = new Map<string, number>();
  for (let seed = 1; seed <= DAGS; seed++) {
    const random = new SeededRandom(seed);
    const { stakes, liars } = random.pick(COMMITTEES);
    const total = stakes.reduce((sum, stake) => sum + stake, 0);
    const options = { stakes, quorum: total - Math.floor((total - 1) / 3), maxBlocks: 256, rules: 3 } as const;
    const leaders = Array.from({ length: ROUNDS }, () => shuffled(random, [...stakes.keys()])).flat();
    const all = draw(random, options, liars);
    const agreed = new Map<number, number>();
    for (let view = 0; view < VIEWS; view++) {
      const blocks = arrivals(random, all);
      const decided = decisions(KERNELS[1]!, options, leaders, blocks);
      if (view === 0) expect(decisions(KERNELS[0]!, options, leaders, blocks), `seed ${seed}`).toEqual(decided);
      for (const [slot, block, how] of decided) {
        if ((agreed.get(slot) ?? block) !== block)
          expect.fail(`seed ${seed}, slot ${slot}: ${agreed.get(slot)} against ${block}`);
        agreed.set(slot, block);
        kinds.set(how, (kinds.get(how) ?? 0) + 1);
      }
    }
  }
  expect(kinds.size).toBe(4);
  for (const count of kinds.values()) expect(count).toBeGreaterThan(DAGS);
});
