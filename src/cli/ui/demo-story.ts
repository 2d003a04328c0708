/** The text of `pq demo`: numbered steps, in lines that fit into 80 columns. */

import type { LearningTask } from '../../backtest/learning/task.ts';
import { percentiles } from '../../backtest/statistics.ts';
import { bytes, duration, harmless, plural, shorten } from '../../common/format.ts';
import type { Outcome } from '../../devnet/replay.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { DecisionName } from '../../protocol/types.ts';
import { countDecisions, latenciesOf } from '../client-report.ts';
import type { OfflineCheck } from '../devnet/offline-check.ts';
import { DECISION_STYLES } from './phases.ts';
import { table } from './table.ts';
import type { Terminal } from './terminal.ts';

/** Characters of a web address that are printed. */
const MAX_ORIGIN = 40;
/** Digits of a proposal's id that are printed. */
const ID_DIGITS = 8;
const LABELS = [
  ['harmless', false],
  ['phishing', true],
  ['without a label', undefined],
] as const;

export class DemoStory {
  readonly #terminal: Terminal;
  #step = 0;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  begin({ size, quorum, faulty }: Committee): void {
    const name = this.#terminal.paint('bold', 'photon-quasar');
    this.#terminal.line(`${name}: models vote, a quorum decides, and anyone can check the proof`);
    this.#terminal.line();
    this.#terminal.line('In this example, web sites ask for payments, and some are phishing sites.');
    this.#terminal.line("Each validator stands for one organisation, and judges the site's address with");
    this.#terminal.line('its own model. A payment is approved only if enough of them agree: a quorum.');
    this.#terminal.line();
    const tolerance = faulty === 0 ? '' : `, so ${faulty} may fail or lie`;
    this.#terminal.line(`Starting ${plural(size, 'validator')} on this machine. A quorum is ${quorum}${tolerance}.`);
  }

  learning({ members, liars, heldOut }: LearningTask): void {
    const [least, most] = [Math.min, Math.max].map((of) => of(...members.map(({ length }) => length)));
    const rows = `${least === most ? most : `${least} to ${most}`} labelled web addresses`;
    this.#heading('The members learn to recognise phishing');
    this.#say(
      members.length === 1
        ? `One member has ${rows}.`
        : `${members.length} members have ${rows} each. They exchange gradients.`,
    );
    if (liars > 0) this.#say(`Node ${members.length + 1} lies: it sends −10 times its gradient.`);
    this.#say(`Quality (AUC) on ${heldOut.length} other addresses; 0.5 is guessing, 1 is perfect:\n`);
  }

  firstRecord({ origin }: Outcome['record'], id: string): void {
    this.#heading('One payment passes the five phases');
    const site = this.#terminal.paint('bold', shorten(harmless(origin), MAX_ORIGIN));
    this.#say(`The site ${site} asks for payment ${id.slice(0, ID_DIGITS)}.`);
    this.#say('Each validator judges it with its own model, which was trained beforehand.\n');
  }

  otherRecords(count: number, perSecond: number): void {
    const pace = perSecond === 0 ? 'at full speed' : `${perSecond} a second`;
    this.#heading(count === 1 ? 'One more payment' : `${count} more payments, ${pace}`);
  }

  /** Prints the decisions by label, and the time to finality. */
  decisions(outcomes: readonly Outcome[]): void {
    const all = countDecisions(outcomes);
    const names: DecisionName[] = ['APPROVED', 'REJECTED', 'EXPIRED'];
    if (all.CONFLICT > 0) names.push('CONFLICT');
    const rows = LABELS.flatMap(([label, positive]) => {
      const among = outcomes.filter(({ record }) => record.positive === positive);
      const size = String(among.length).padStart(String(outcomes.length).length);
      return among.length === 0 ? [] : [[`${size} ${label}`, ...names.map((name) => `${countDecisions(among)[name]}`)]];
    });
    const [header, ...lines] = table(['', ...names], rows);
    const paint = (name: string): string => this.#terminal.paint(DECISION_STYLES[name as DecisionName], name);
    this.#terminal.line();
    for (const line of [header!.replace(/\w+/g, paint), ...lines]) this.#say(line);
    this.#terminal.line();
    if (all.EXPIRED > 0) this.#say('A payment expires if the models are unsure, disagree or are late.');
    const latencies = latenciesOf(outcomes);
    if (latencies.length === 0) return;
    const { p50, p99 } = percentiles(latencies);
    this.#say(`Half were final within ${duration(p50)}, and 99 % within ${duration(p99)}.`);
  }

  proof(check: OfflineCheck | null): void {
    const terminal = this.#terminal;
    this.#heading('Anyone can check a decision, without the network');
    if (check === null) return this.#say('The first payment has no proof, because no commit holds a decision on it.');
    const { report, command } = check;
    if (!report.verified) this.#say(`${terminal.paint('red', 'REFUSED')}  ${harmless(report.reason)}`);
    else if ('decision' in report) {
      const { id, decision } = report.decision;
      const signatures = plural(report.signers.length, 'post-quantum signature');
      this.#say(`${terminal.paint('green', 'VERIFIED')}  payment ${id.slice(0, ID_DIGITS)} is ${decision}`);
      this.#say(`The proof has ${bytes(report.bytes)}, with ${signatures} (ML-DSA-65).`);
    }
    this.#say('Check it yourself:');
    terminal.command(command);
  }

  next(isVerbose: boolean): void {
    this.#terminal.line(`\n${this.#terminal.paint('bold', 'Next')}`);
    this.#say('Start a network that keeps running, watch it in a browser, and send records:');
    this.#terminal.command('pq testnet start');
    if (isVerbose) return;
    this.#say('Or run this again, with all figures:');
    this.#terminal.command('pq demo --verbose');
  }

  #heading(text: string): void {
    this.#step += 1;
    this.#terminal.line(`\n${this.#terminal.paint('bold', `${this.#step}. ${text}`)}`);
  }

  #say(text: string): void {
    this.#terminal.line(`  ${text}`);
  }
}
