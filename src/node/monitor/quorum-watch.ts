import type { PqError } from '../../common/errors.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { AuthorIndex } from '../../protocol/types.ts';
import type { Clock } from '../clock.ts';
import type { Log } from '../log.ts';
import type { Reporter } from './reporter.ts';

/** After a start, members replace the sessions that both sides have dialled. A loss is logged only after this time. Milliseconds. */
const SETTLING_MS = 2000;

/** The stake of this node and of the validators that it is connected with. */
export function connectedStake(
  { stakes }: Pick<Committee, 'stakes'>,
  self: AuthorIndex | null,
  peers: readonly AuthorIndex[],
): number {
  return [...(self === null ? [] : [self]), ...peers].reduce((sum, index) => sum + stakes[index]!, 0);
}

/** Reports when this node loses the quorum of signing members that decisions need, and when it has one again. */
export class QuorumWatch {
  readonly #log: Log;
  readonly #reporter: Pick<Reporter, 'quorum'>;
  readonly #clock: Pick<Clock, 'now'>;
  #isReached = false;
  #firstReachedMs: number | undefined;
  /** The state that the log has told last. */
  #isLoggedAsReached = false;
  /** True while all members are connected. */
  #isWhole = false;
  #wasLost = false;

  constructor(log: Log, reporter: Pick<Reporter, 'quorum'>, clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#log = log;
    this.#reporter = reporter;
  }

  /** Call it each second, and after every change of the committee, of the `stake` that signs, or of the stake that is `connected`. */
  look({ quorum, total }: Pick<Committee, 'quorum' | 'total'>, stake: number, connected = stake): void {
    this.#isWhole = connected === total;
    const isReached = stake >= quorum;
    if (isReached !== this.#isReached) {
      this.#isReached = isReached;
      this.#firstReachedMs ??= this.#clock.now();
      this.#reporter.quorum(isReached, stake, quorum);
    }
    if (isReached === this.#isLoggedAsReached) return;
    if (!isReached && this.#clock.now() < this.#firstReachedMs! + SETTLING_MS) return;
    this.#isLoggedAsReached = isReached;
    const counts = `validators with ${stake} of ${total} stake are connected and sign, and decisions need ${quorum}`;
    if (isReached) {
      // Logged as a warning too, so that everybody who saw the loss also sees its end.
      const [level, again] = this.#wasLost ? (['warn', ' again'] as const) : (['info', ''] as const);
      return this.#log({ level, code: 'QUORUM', message: `There is a quorum${again}: ${counts}.` });
    }
    this.#wasLost = true;
    const message = `The quorum is lost: ${counts}. This validator decides nothing until it reaches more of the others: pq status names them.`;
    this.#log({ level: 'warn', code: 'QUORUM_LOST', message });
  }

  /**
   * Logs a problem of the transport. It also looks for former keys, whose addresses may belong to others now. Nobody needs to know that
   * these do not answer. `name`: the member that the problem is about.
   */
  notice({ code, message, data }: PqError, name?: string, isFormer = false): void {
    if ((code === 'QZMQ_NO_ANSWER' || code === 'QZMQ_UNREACHABLE') && (this.#isWhole || isFormer)) return;
    this.#log({ level: 'warn', code, message: name === undefined ? message : `Validator ${name}: ${message}`, data });
  }
}
