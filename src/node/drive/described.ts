/** Proposals as models and modules see them. */

import type { Explained } from '../../agent/reasons/explanation.ts';
import type { DescribedTransfer, ProposalDescription } from '../../app/application.ts';
import { ROLLBACK_KIND } from '../../app/learning/learning-format.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import { type JsonRecord, recordText } from '../../app/record-format.ts';
import { toHex } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import { LazyData, PROTOCOL_DATA, type ProposalData } from '../../records/proposals.ts';

/** A record as models see it, also outside of a network. */
export function recordData(record: JsonRecord): ProposalData {
  return new LazyData(record.kind, record.data, () => recordText(record));
}

/** A record as an agent needs it for an explanation. */
export function explainedOf(record: JsonRecord, references: Explained['references']): Explained {
  const withData: Explained['withData'] = (data) => recordData({ ...record, data: data as JsonRecord['data'] });
  return { item: recordData(record), references, withData };
}

/** A record that has passed the application's check while it was read, so that nobody needs to read it again. */
export class CheckedRecord extends LazyData {
  constructor(record: JsonRecord) {
    super(record.kind, record.data, () => recordText(record));
  }
}

/**
 * The proposal's own data, without the behaviour of its accounts. That behaviour differs between nodes until they have executed the same
 * commits, so other members could not check it.
 */
export function ownData({ text }: Pick<ProposalData, 'text'>): JsonRecord['data'] {
  return (parseJson(text) as JsonRecord).data;
}

/** Data of the protocol itself, not of a client's record. The names in `data` must be in alphabetical order, so that the text is canonical. */
export function protocolData(kind: string, data: Readonly<Record<string, string>>): ProposalData {
  return new LazyData(kind, data, () => JSON.stringify({ data, kind }));
}

/** How an account has behaved, by its id in hex; undefined if there is none. */
type BehaviourOf = (account: string) => Readonly<Record<string, number>> | undefined;

/**
 * The proposal as models see it. A payment looks like a record of kind `transaction`. Models can also read how its accounts behave at the
 * moment. This is not part of the text, because it changes with every commit.
 */
export function proposalData(
  description: ProposalDescription,
  behaviourOf: BehaviourOf = () => undefined,
): ProposalData {
  if (description.kind === 'record') {
    return description.isValid ? new CheckedRecord(description.record) : recordData(description.record);
  }
  if (description.kind === 'other') return new OpaqueData(description.body);
  if (description.kind === 'learning') {
    const { model, body } = description;
    const isRollback = body.kind === ROLLBACK_KIND;
    return protocolData(isRollback ? PROTOCOL_DATA.ROLLBACK : PROTOCOL_DATA.LEARNING, {
      model,
      ...(isRollback && { state: toHex(body.state) }),
    });
  }
  return new DescribedPayment(description.read, behaviourOf);
}

/** A body that the application does not describe. Most models read neither its data nor its text, which are twice as long as the body. */
class OpaqueData implements ProposalData {
  readonly kind = PROTOCOL_DATA.OTHER;
  readonly #body: Uint8Array;
  #data: Readonly<Record<string, string>> | undefined;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  get data(): Readonly<Record<string, string>> {
    this.#data ??= { body: toHex(this.#body) };
    return this.#data;
  }
  get text(): string {
    return protocolData(this.kind, this.data).text;
  }
}

/** A payment, whose values are read when a model asks for them. */
class DescribedPayment implements ProposalData {
  readonly kind = PAYMENT_DATA;
  readonly #read: () => DescribedTransfer;
  readonly #behaviourOf: BehaviourOf;
  #data: PaymentData | undefined;

  constructor(read: () => DescribedTransfer, behaviourOf: BehaviourOf) {
    this.#read = read;
    this.#behaviourOf = behaviourOf;
  }

  get data(): PaymentData {
    this.#data ??= new PaymentData(this.#read(), this.#behaviourOf);
    return this.#data;
  }
  get text(): string {
    const { origin, amount, fee, from, to } = this.data;
    return recordText({ kind: this.kind, data: { origin, amount, fee, from, to } });
  }
}

/**
 * The values of a payment. How its accounts behave is computed when a model reads it, which most models do not. Getters of a class cost
 * nothing until then; getters of each object would take microseconds.
 */
class PaymentData {
  readonly [name: string]: unknown;
  readonly origin: string;
  readonly amount: number;
  readonly fee: number;
  readonly from: string;
  readonly to: string;
  readonly #behaviourOf: BehaviourOf;
  #sender: ReturnType<BehaviourOf>;
  #recipient: ReturnType<BehaviourOf>;

  constructor({ origin, amount, fee, from, to }: DescribedTransfer, behaviourOf: BehaviourOf) {
    this.origin = origin;
    this.amount = amount;
    this.fee = fee;
    this.from = from;
    this.to = to;
    this.#behaviourOf = behaviourOf;
  }

  /** Behaviour of the sender's account. */
  get behaviour(): ReturnType<BehaviourOf> {
    this.#sender ??= this.#behaviourOf(this.from);
    return this.#sender;
  }

  get recipient(): ReturnType<BehaviourOf> {
    this.#recipient ??= this.#behaviourOf(this.to);
    return this.#recipient;
  }
}
