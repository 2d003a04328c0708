/** The report of a reload that changes nothing. Twins of the agent stand for the present policy and the new one. */
import type { Agent } from '../../agent/agent.ts';
import type { Settings } from '../settings.ts';
import { changeLines, partsChangedBetween } from './changed-parts.ts';
import type { ReloadResult } from './reload.ts';

export const FORESTS_WAIT = 'The setting forests names other kinds than at the start. That change needs a restart.';

export class DryRun {
  readonly present: Agent;
  readonly #agent: Agent;
  readonly #forests: NonNullable<Settings['forests']>;
  #lines: readonly string[] = [];
  #needsRestart = false;
  #effect = ['The policy of its votes would stay the same.'];

  constructor(agent: Agent, forests: NonNullable<Settings['forests']>) {
    this.present = agent.twin();
    this.#agent = agent;
    this.#forests = forests;
  }

  compare(next: Agent, forests: NonNullable<Settings['forests']>): void {
    const present = { agent: this.present, settings: { forests: this.#forests } };
    this.#lines = changeLines(partsChangedBetween(present, { agent: next, settings: { forests } }));
    this.#needsRestart = Object.keys(forests).sort().join() !== Object.keys(this.#forests).sort().join();
  }

  /** `votes`: the sentences of `compareVotes`. */
  noteVotes(votes: readonly string[]): void {
    if (this.#lines.length === 0) return;
    const compared = votes.length === 0 ? ['No recent record was compared.'] : [...votes, ...blindSpotsOf(this.#agent)];
    this.#effect = ['A reload would take these changes.', ...compared];
  }

  /** `faults` and `held`: the texts on failed tests and on held lists. `kept`: the reasons why models of reviews would stay. */
  taken([faults, held]: readonly [string, string], kept: readonly string[], notes: readonly string[]): ReloadResult {
    const stays = kept.map((reason) => `The previous models of a review would stay. ${reason}`);
    const code = kept.length > 0 ? 'MODEL_KEPT' : faults ? 'TESTS_FAILED' : 'MODEL_RELOADED';
    return this.#result(code, [
      faults,
      held,
      ...stays,
      ...this.#effect,
      ...notes,
      this.#needsRestart ? FORESTS_WAIT : '',
    ]);
  }

  refused(reason: string): ReloadResult {
    return this.#result('MODEL_KEPT', ['A reload would be refused.', reason]);
  }

  #result(code: ReloadResult['code'], sentences: readonly string[]): ReloadResult {
    const message = ['This dry run has changed nothing.', ...sentences.filter(Boolean)].join(' ');
    return { code, message, isReplaced: false, lines: this.#lines };
  }
}

function blindSpotsOf(agent: Agent): string[] {
  const { rulebook, schemas } = agent.parts;
  const kinds = agent.models().map(({ kind }) => kind);
  const isShared = [...agent.judgedKinds().keys()].some((kind) => agent.isSharing(kind));
  const hasLearned = isShared || agent.forestReaders().length > 0 || new Set(kinds).size < kinds.length;
  return [
    rulebook.vetoes.size + schemas.size > 0 && 'Records that a veto or a schema has refused are not among them.',
    hasLearned && 'The comparison leaves out forests, shared models and weights from labels.',
  ].filter((text) => text !== false);
}
