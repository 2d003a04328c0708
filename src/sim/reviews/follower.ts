/** A program that follows the loans with the library's own reader and verifier. It begins at the lying member, if there is one. */
import { create, type DescMessage, fromJson, type JsonValue, type MessageShape, toJson } from '@bufbuild/protobuf';
import { GetRequestSchema, ListRequestSchema, ListResponseSchema, ProposalSchema } from '../../api/gen/pq/v1/pq_pb.ts';
import { proposalOf, queryOf } from '../../api/messages.ts';
import { AnswerVerifier } from '../../client/http/answer-verifier.ts';
import { followNodes } from '../../client/http/decision-stream.ts';
import { HttpSource, type SourceNode } from '../../client/http/http-source.ts';
import { type JsonProposal, toBase64 } from '../../client/http/json-outcome.ts';
import { listedOutcome } from '../../client/http/listed-outcome.ts';
import { OutcomeChecker } from '../../client/http/outcome-checker.ts';
import type { FinalOutcome, Outcome } from '../../client/outcome.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { BEGINNING } from '../../protocol/cursor.ts';
import type { NodeService } from '../../service/service.ts';
import type { Invariants } from '../rules/invariants.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';

const QUERY = { kind: 'loan', votes: true, proof: true };
/** Milliseconds between two reads of a stream, and until a call is given up. */
const READ_MS = 250;
const TIMEOUT_MS = 5_000;

export class Follower {
  readonly rows: FinalOutcome[] = [];
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  /** The process of each member. The list changes when a member gets new keys. */
  readonly #members: readonly SimValidator[];
  readonly #liar: number | undefined;
  /** The ids of the rows that a member gave as `NOT_YET` while its archive had a gap. */
  readonly #toldInGap = new Set<string>();
  readonly #stop = new AbortController();

  constructor(world: SimWorld, invariants: Invariants, members: readonly SimValidator[], liar: number | undefined) {
    this.#world = world;
    this.#invariants = invariants;
    this.#members = members;
    this.#liar = liar;
  }

  start(): void {
    const { kernels, genesis, clock, streams, counters } = this.#world;
    const checker = new OutcomeChecker(new AnswerVerifier(kernels, genesis), () => clock.nowMs);
    const sources = [...this.#members.keys()].reverse().map((member) => {
      const node = this.#apiOf(member);
      return new HttpSource(node, QUERY, async (answer) => {
        const outcome = await checker.check(node, answer, answer.id, { hasAskedVotes: true });
        return listedOutcome(node.url, answer, outcome, QUERY, checker);
      });
    });
    const time = {
      now: () => clock.nowMs,
      after: clock.after.bind(clock),
      random: () => streams.callers.between(0, 1),
    };
    const follow = async (): Promise<void> => {
      const options = { after: BEGINNING, signal: this.#stop.signal };
      for await (const row of followNodes(sources, options, { witnesses: sources, clock: time })) {
        counters.followed = this.rows.push(row);
      }
    };
    follow().catch((error: unknown) => this.#fail('has failed', `${error}`));
  }

  hasAllOf({ node }: SimValidator): boolean {
    return node !== null && (this.rows.at(-1)?.cursor ?? '') >= (streamOf(node.service).at(-1)?.cursor ?? '');
  }

  /** Stops, and compares its rows with the stream of an honest member. Each yes must have come once, verified, and with its true key. */
  check({ node }: SimValidator): void {
    this.#stop.abort();
    const spelled = (rows: readonly Outcome[]): string[] =>
      rows.map(({ cursor, id, key, act, verified = true }) => `${cursor} ${id} ${key} ${act === 'YES' && verified}`);
    const stream = streamOf(node!.service);
    const ids = new Set(stream.map(({ id }) => id));
    // While its archive has a gap, a member may list a failed claim of a key as a record that waits for its review.
    const got = spelled(
      this.rows.filter(({ id, act }) => act !== 'NOT_YET' || ids.has(id) || !this.#toldInGap.has(id)),
    );
    // The witness lists a record that has its ruling only once, with the answer. So a liar can leave out the earlier row, which says to wait.
    const isOutdated = (row: FinalOutcome): boolean =>
      row.act === 'NOT_YET' && stream.some(({ id, cursor }) => id === row.id && cursor > row.cursor);
    const cursors = new Set(this.rows.map(({ cursor }) => cursor));
    const expected = spelled(
      stream.filter((row) => cursors.has(row.cursor) || this.#liar === undefined || !isOutdated(row)),
    );
    const wrong = expected.findIndex((row, i) => row !== got[i]);
    if (wrong >= 0 || got.length > expected.length)
      this.#fail('has other rows', { got: got[wrong], expected: expected[wrong] });
    const yes = this.rows.flatMap(({ act, key, id }) => (act === 'YES' ? (key ?? id) : []));
    if (new Set(yes).size < yes.length) this.#fail('has got a yes twice', yes);
  }

  /** The API of a member, as JSON. */
  #apiOf(member: number): SourceNode {
    const { clock } = this.#world;
    const told = (outcomes: readonly Outcome[]): JsonProposal[] => {
      const waiting = outcomes.filter(({ act }) => act === 'NOT_YET');
      if (waiting.length > 0 && this.#members[member]!.node?.status().history?.wanted?.length)
        for (const { id } of waiting) this.#toldInGap.add(id);
      const rows = outcomes.map((outcome) => toJson(ProposalSchema, create(ProposalSchema, proposalOf(outcome))));
      return member === this.#liar
        ? this.#falsified(rows as unknown as JsonProposal[])
        : (rows as unknown as JsonProposal[]);
    };
    const ask = <Answer>(work: (service: NodeService) => Answer | Promise<Answer>, delayMs = 1): Promise<Answer> =>
      new Promise((resolve, reject) => {
        const gone = (): void => reject(new PqError('API_UNREACHABLE', `v${member} does not answer.`));
        const cancel = clock.after(delayMs + TIMEOUT_MS, gone);
        clock.after(delayMs, () => {
          const { node, life } = this.#members[member]!;
          if (node === null) return gone();
          life.do(() => void (async () => work(node.service))().then(resolve, reject).finally(cancel));
        });
      });
    const calls: Readonly<Record<string, (service: NodeService, request: object) => Promise<object> | object>> = {
      Epochs: (service, request) => ({
        chain: toBase64(service.epochs.chainFrom((request as { epoch: number }).epoch)),
      }),
      Get: async (service, request) => {
        const { id, votes, proof, sealed } = parsed(GetRequestSchema, request);
        return told([await service.records.get(id, { votes, proof, sealed })])[0] ?? {};
      },
      List: async (service, request) => {
        const asked = parsed(ListRequestSchema, request);
        const { outcomes, ...page } = await service.list(queryOf(asked), asked.pageSize, asked.pageToken);
        return {
          ...(toJson(ListResponseSchema, create(ListResponseSchema, page)) as object),
          proposals: told(outcomes),
        };
      },
    };
    return {
      url: `v${member}`,
      call: <Answer>(method: string, request: object) =>
        ask((service) => calls[method]!(service, request)) as Promise<Answer>,
      async *events({ after = BEGINNING }, signal) {
        const event = (type: string, data: object): string => `event: ${type}\ndata: ${JSON.stringify(data)}\n\n`;
        for (let cursor = after; !signal?.aborted;) {
          const read = await ask(
            (service) => ({ ...service.finder.read(QUERY, cursor), ...service.networkStatus() }),
            READ_MS,
          );
          cursor = read.cursor;
          yield told(read.outcomes)
            .map((row) => event('decision', row))
            .join('');
          yield event('heartbeat', { cursor, ...(read.problem && { problem: read.problem }) });
        }
      },
    };
  }

  /** Leaves rows out, repeats them, or shows them with the cursor, the key or the answer of others. */
  #falsified(rows: readonly JsonProposal[]): JsonProposal[] {
    const random = this.#world.streams.byzantine;
    return rows.flatMap((row) => {
      if (!random.chance(0.3)) return [row];
      const { record: _, evidence: __, ...bare } = row;
      const { cursor = row.cursor! } = random.pick(rows);
      return random.pick<JsonProposal[]>([
        [],
        [row, row],
        [{ ...row, cursor }],
        [{ ...bare, key: 'loan 0' }],
        [{ ...row, act: 'YES' }],
      ]);
    });
  }

  #fail(what: string, said: unknown): void {
    this.#invariants.fail('SIM_FOLLOWER', { what, said });
  }
}

/** The whole stream of a node, as far as it can read it now. */
function streamOf({ finder }: NodeService): FinalOutcome[] {
  const rows: FinalOutcome[] = [];
  try {
    for (let read = { hasMore: true, cursor: BEGINNING }; read.hasMore;) {
      const next = finder.read({ kind: QUERY.kind }, read.cursor);
      rows.push(...next.outcomes);
      read = next;
    }
  } catch (error) {
    if (!isPqError(error, 'NODE_STARTING')) throw error;
  }
  return rows;
}

function parsed<Schema extends DescMessage>(schema: Schema, request: object): MessageShape<Schema> {
  return fromJson(schema, parseJson(JSON.stringify(request)) as JsonValue);
}
