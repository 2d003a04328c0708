/** A member that keeps to the consensus, and abuses reviews. It votes on rulings at random, and proposes whatever might end a case. */
import { type JsonRecord, RULING_KIND, recordProposal, SALT_BYTES } from '../../app/record-format.ts';
import { CLIENT_OVERFLOW, rulingRecord } from '../../app/ruling-format.ts';
import { fromHex, utf8 } from '../../common/bytes.ts';
import { NOTICE_FEATURES } from '../../member/review/notices.ts';
import { ABSTAIN, AGAINST, FOR } from '../../member/review/votes.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import { encodeChannelMessage } from '../../protocol/channel-messages.ts';
import { parseCursor } from '../../protocol/cursor.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import { queueAt } from './queue.ts';

/** Tells all members before the liar that people have approved each open case, and that it is ready for their rulings. */
export function sendFalseNotices(liar: SimValidator): void {
  const ids = queueAt(liar)?.cases.map(({ id }) => id) ?? [];
  if (ids.length === 0) return;
  for (const feature of Object.values(NOTICE_FEATURES)) {
    const bytes = encodeChannelMessage({ type: 'request', id: 0xffff_ffff, feature, body: fromHex(ids.join('')) });
    for (let to = 0; to < liar.index; to++) liar.whisper(to, bytes);
  }
}

export class LyingMember {
  readonly #world: SimWorld;
  readonly #validator: SimValidator;
  readonly #nextExpiryMs: () => number;
  #copies = 0.3;

  constructor(world: SimWorld, validator: SimValidator, nextExpiryMs: () => number) {
    this.#world = world;
    this.#validator = validator;
    this.#nextExpiryMs = nextExpiryMs;
    validator.reviewVoter = (honest) => ({
      problemOf: () => null,
      ruleOn: (payload, position) => {
        const isRuling = payload.statedKindOf(position) === RULING_KIND;
        return isRuling ? world.streams.byzantine.pick([FOR, FOR, ABSTAIN, AGAINST]) : honest.ruleOn(payload, position);
      },
    });
  }

  /** Fills its share of the queue with undecided records, and copies most records of others from then on. */
  fill(count: number, record: () => JsonRecord): void {
    this.#copies = 0.8;
    for (let i = 0; i < count; i++) this.#propose(record());
  }

  /** May put the proposal that a client is sending to another member into its own block first. */
  copy(record: JsonRecord, { salt, expiryMs }: { readonly salt: Uint8Array; readonly expiryMs: number }): void {
    const { isHostile, streams } = this.#world;
    if (isHostile && streams.byzantine.chance(this.#copies)) this.#propose(record, salt, expiryMs);
  }

  /** Tries to end one of the open cases, or to confuse it. */
  act(): void {
    const { kernels, streams } = this.#world;
    const random = streams.byzantine;
    const cases = queueAt(this.#validator)?.cases ?? [];
    if (cases.length === 0 || random.chance(0.5)) return;
    const { id: of, record, cursor, decidedMs } = random.pick(cases);
    const { commit, position } = parseCursor(cursor!);
    const salt = kernels.sha3_256(utf8(`pq/ruling/1 ${of} ${commit} ${position} ${decidedMs}`)).subarray(0, SALT_BYTES);
    random.pick([
      () => this.#propose(rulingRecord({ of, answer: 'reject', attempt: CLIENT_OVERFLOW }), salt),
      () => this.#propose(rulingRecord({ of, answer: 'reject', attempt: 0 }), salt),
      () => this.#propose(rulingRecord({ of, answer: 'approve', attempt: 0 }), salt),
      // Such a ruling could not be read once its body is deleted.
      () => this.#propose(rulingRecord({ of, answer: random.pick(['approve', 'reject']), attempt: 0 })),
      () => record!.key && this.#propose({ ...record!, data: { ...record!.data, votes: 'rrrrr' } }),
      () => record!.key && this.#propose(record!),
    ])();
  }

  #propose(record: JsonRecord, salt?: Uint8Array, expiryMs = this.#nextExpiryMs()): void {
    const { kernels, genesis, streams, counters } = this.#world;
    const { node, life } = this.#validator;
    const made = salt ?? Uint8Array.from({ length: SALT_BYTES }, () => streams.byzantine.below(256));
    const bytes = encodeProposal(recordProposal(kernels, record, made, expiryMs, genesis.application.decide));
    counters.reviewLies += 1;
    // The liar does not care whether its node takes it.
    life.do(() => void node?.service.proposals.submit([bytes]).catch(() => undefined));
  }
}
