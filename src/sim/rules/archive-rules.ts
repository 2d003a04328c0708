import type { WantedHistory } from '../../client/messages.ts';
import type { DecisionQuery, FinalOutcome } from '../../client/outcome.ts';
import { toHex } from '../../common/bytes.ts';
import { BEGINNING } from '../../protocol/cursor.ts';
import { isArchiveProof } from '../../protocol/proofs/seal.ts';
import type { NodeService } from '../../service/service.ts';
import type { Settings } from '../settings.ts';
import { SEGMENT_COMMITS, type SimValidator } from '../validator.ts';
import type { Invariants } from './invariants.ts';

/** All answers of a list with votes, the oldest first. */
export function listedBy({ finder }: NodeService, query: DecisionQuery): FinalOutcome[] {
  const outcomes: FinalOutcome[] = [];
  let token = '';
  do {
    const page = finder.page({ ...query, after: BEGINNING, votes: true }, 0, token);
    outcomes.push(...page.outcomes);
    token = page.nextPageToken;
  } while (token !== '');
  return outcomes;
}

/** The part of an answer that all validators share. In the `lost` commits, validators differ in which votes have details. */
function commonPartOf(
  { client: _, plain: __, plainKey: ___, ...outcome }: FinalOutcome,
  lost: readonly WantedHistory[],
): object {
  if (!lost.some(({ first, last }) => first <= outcome.commit && outcome.commit <= last)) return outcome;
  // Under pooled score, the entry itself has the confidence of each vote.
  const votes = outcome.votes?.map(({ model: _, confidence, ...vote }) =>
    outcome.reason === 'POOLED' ? { ...vote, confidence } : vote,
  );
  return { ...outcome, votes, recordConfidence: undefined };
}

/**
 * Checks the archives when the network is quiet. None may want anything. Each must have every decision that it keeps once, in order, and
 * prove the first and the last one. All must give the same answers, except for the names of their clients and their plain records.
 */
export function checkArchives(invariants: Invariants, validators: readonly SimValidator[], settings: Settings): void {
  const answers = new Map<string, string>();
  // In a recovery, all survivors start from snapshots. A short log may then lack the votes on a proposal that was open for long.
  const isLostEverywhere = ({ what, first }: WantedHistory): boolean =>
    what === 'details' &&
    invariants.recoveredEpoch >= 0 &&
    validators.every(({ node }) =>
      node?.status().history?.wanted?.some((each) => each.what === what && each.first === first),
    );
  for (const { index: validator, node } of validators) {
    const fail = (what: string): void => invariants.fail('SIM_ARCHIVE', { validator, what });
    if (node === null) continue;
    const { service }: { readonly service: NodeService } = node;
    const { history, commitIndex, epoch, terms } = node.status();
    const { decisionsFrom } = history!;
    const lost = (history!.wanted ?? []).filter(isLostEverywhere);
    const wanted = (history!.wanted ?? []).filter((each) => !lost.includes(each));
    if (wanted.length > 0 && settings.damage !== undefined && settings.validators === 1) continue;
    if (wanted.length > 0) return fail(`wants ${JSON.stringify(wanted)}`);
    if (decisionsFrom > 1 && settings.history.keepDecisions === undefined) return fail('has deleted decisions');
    const kept = invariants.decided.filter(({ id }) => invariants.decisionOn(id)!.index >= decisionsFrom);
    const decisions = [...service.archive.after({ commit: 0, position: 0 })];
    if (decisions.map(({ decided }) => toHex(decided.id)).join() !== kept.map(({ id }) => toHex(id)).join())
      return fail('has other decisions');
    const expected = invariants.terms.of(epoch);
    const isExpected =
      (terms!.keepRecordsMs ?? Number.POSITIVE_INFINITY) === expected.keepMs &&
      terms!.sharedModels.map(({ name }) => name).join() === expected.models.map(({ name }) => name).join();
    if (!isExpected) return invariants.fail('SIM_TERMS', { validator, terms });
    const dueMs = invariants.terms.dueAt(decisions.at(-1)?.entry.timeMs ?? 0);
    const isLost = (each: (typeof decisions)[number]): boolean =>
      each.entry.timeMs > dueMs && each.kind === 'loan' && each.record() === undefined;
    if (expected.firstEpoch > 0 && decisions.some(isLost)) return fail('has deleted a record too early');
    // A member that has left has an earlier time, and so has more records.
    const time = settings.keepBodiesMs === null ? '' : ` in commit ${commitIndex}`;
    const shown = [
      ...decisions.map(({ cursor, entry }) => [`the entry ${cursor.commit} ${cursor.position}`, entry] as const),
      ...listedBy(service, { attempts: true }).map((each) => [`${each.id}${time}`, commonPartOf(each, lost)] as const),
    ];
    for (const [name, value] of shown) {
      const text = JSON.stringify(value);
      if ((answers.get(name) ?? text) !== text) return fail(`shows ${name} as ${text}, not ${answers.get(name)}`);
      answers.set(name, text);
    }
    const due = settings.sealsAll
      ? decisions.filter(({ cursor }) => cursor.commit + SEGMENT_COMMITS < commitIndex)
      : [];
    const unsealed = due.find(({ decided }) => !isArchiveProof(service.proposals.proof(decided.id, true)));
    if (unsealed !== undefined) fail(`has no seal for commit ${unsealed.cursor.commit}`);
    for (const each of [decisions[0], decisions.at(-1)]) {
      if (each !== undefined && service.proposals.proof(each.decided.id).length === 0)
        fail(`cannot prove commit ${each.cursor.commit}`);
    }
  }
}
