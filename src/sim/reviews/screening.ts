/** The lists and the screening service of each member. They change while cases are open, and every vote on a ruling is held against them. */
import { moduleOfCheck } from '../../agent/check.ts';
import { VERDICT } from '../../agent/opinion.ts';
import { RULING_KIND, readRecord } from '../../app/record-format.ts';
import { readRuling } from '../../app/ruling-format.ts';
import type { ReviewCase } from '../../client/review.ts';
import { fromHex } from '../../common/bytes.ts';
import type { NodeParts } from '../../member/host.ts';
import { MIN_FRESH_MS } from '../../member/review/limits.ts';
import { FOR } from '../../member/review/votes.ts';
import type { Proposal } from '../../protocol/types.ts';
import { KindReaders } from '../../records/kind-readers.ts';
import { openRules } from '../../validator/policy/rules.ts';
import type { SimValidator } from '../validator.ts';
import type { PlayParts } from './play.ts';

/** The payees. The rule `blocked` lists the first one later, and the check `names` the second. */
export const PAYEES = ['alder', 'birch', 'cedar'] as const;
/** Milliseconds that the service takes. */
const SERVICE_MS = [1, 40] as const;

/** The times of one member, in milliseconds of the run. `hasRequestIds`: its check never gives the same text twice. */
interface Timeline {
  readonly blocked: number;
  readonly names: number;
  readonly down: readonly [from: number, until: number];
  readonly hasRequestIds: boolean;
}

export class ScreeningPlay {
  readonly #parts: PlayParts;
  /** For each member and record: the rules and checks that a person has overruled there, and `any` once one has approved. */
  readonly #seen = new Set<string>();
  #requests = 0;

  constructor(parts: PlayParts) {
    this.#parts = parts;
  }

  /** Call it before the virtual clock runs, because rules are compiled in real time. */
  async prepare(members: readonly SimValidator[]): Promise<void> {
    const { streams, settings } = this.#parts.world;
    const readersOf = async (entries: string[]): Promise<KindReaders> => {
      const rules = { loan: [{ name: 'blocked', when: 'payee in blocked', verdict: 'reject' as const }] };
      const { rulebook } = await openRules({ rules, lists: { blocked: { entries } } });
      return new KindReaders({ models: [], rulebook, windows: [], schemas: new Map() });
    };
    const before = await readersOf(['nobody']);
    const after = await readersOf(['nobody', PAYEES[0]]);
    for (const member of members) {
      const some = (): number => streams.models.below(settings.hostileMs / 2);
      const downMs = some();
      const hasRequestIds = streams.models.chance(0.5);
      const times = { blocked: some(), names: some(), down: [downMs, downMs + some()], hasRequestIds } as const;
      member.partsOf = (parts) => ({ agent: this.#agentOf(parts, times, { before, after }) });
      member.reviewVoter ??= (honest) => ({
        problemOf: (payload, position) => honest.problemOf(payload, position),
        ruleOn: (payload, position) => {
          const vote = honest.ruleOn(payload, position);
          if (vote === FOR) this.#checkVote(member, times, payload.at(position).proposal);
          return vote;
        },
      });
    }
  }

  /** A person approves, and may overrule the new objections that the queue shows. Returns their ids. */
  approving(member: number, { record, causes = [] }: ReviewCase): string[] {
    const overruled = this.#parts.world.streams.callers.chance(0.3) ? causes.filter(({ newId }) => newId) : [];
    // A text with a request's id never comes again. Later ones count as seen only if the person was told that the id covers them.
    const lasting = overruled.filter(({ text }) => !text.includes('request') || text.includes('covers all'));
    for (const name of ['any', ...lasting.map(({ name }) => name)])
      this.#seen.add(`${member} ${record!.data.serial} ${name}`);
    return overruled.map(({ newId }) => newId!);
  }

  #agentOf(
    { agent, clock }: NodeParts,
    times: Timeline,
    readers: { readonly before: KindReaders; readonly after: KindReaders },
  ): NodeParts['agent'] {
    const { world } = this.#parts;
    const isDown = (): boolean => world.elapsedMs >= times.down[0] && world.elapsedMs < times.down[1];
    const isListed = (payee: unknown): boolean => payee === PAYEES[1] && world.elapsedMs >= times.names;
    const check = async ({ data }: { readonly data: Record<string, unknown> }): Promise<boolean | string> => {
      await new Promise<void>((resolve) => clock.after(world.streams.models.between(...SERVICE_MS), resolve));
      if (isDown()) throw new Error('The service is down.');
      return !isListed(data.payee) || (times.hasRequestIds && `Listed, request ${++this.#requests}.`);
    };
    return {
      ...agent,
      get readers() {
        return world.elapsedMs >= times.blocked ? readers.after : readers.before;
      },
      functionsFor: () => [{ name: 'names', module: moduleOfCheck('names', check, ['loan']), isCheck: true }],
      // A vote without the service, or against it, leaves the record to people.
      async opine(items, ...limits) {
        const opinion = await agent.opine(items, ...limits);
        for (const [i, { kind, data }] of items.entries()) {
          if (opinion === null || kind !== 'loan' || !(isDown() || isListed(data.payee))) continue;
          opinion.verdicts[i] = VERDICT.ABSTAIN;
          opinion.p[i] = 0.5;
        }
        return opinion;
      },
    };
  }

  /** The law of reviews. A check's answer may be as old as the manual says. */
  #checkVote({ index, node }: SimValidator, times: Timeline, proposal: Proposal): void {
    const { world, invariants } = this.#parts;
    const record = readRecord(world.kernels, proposal);
    const ruling = record?.kind === RULING_KIND ? readRuling(record) : undefined;
    const data = ruling?.answer === 'approve' && node?.service.archive.byId(fromHex(ruling.of))?.record()?.data;
    if (!data) return;
    const askedMs = world.elapsedMs - Math.max(MIN_FRESH_MS, world.committee.parameters.openMs) - 1;
    const wasDown = world.elapsedMs >= times.down[0] && askedMs < times.down[1];
    const needed = [
      data.payee === PAYEES[0] && world.elapsedMs >= times.blocked && 'blocked',
      data.payee === PAYEES[1] && askedMs >= times.names && !wasDown && 'names',
      askedMs >= times.down[0] && world.elapsedMs < times.down[1] && 'any',
    ];
    const objection = needed.find((name) => name && !this.#seen.has(`${index} ${data.serial} ${name}`));
    if (objection) invariants.fail('SIM_OBJECTION_UNSEEN', { member: index, data, objection });
  }
}
