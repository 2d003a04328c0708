/** A rehearsal as tables for the terminal, and as a picture. */

import type { Agent } from '../../agent/agent.ts';
import { letsMostThrough, type Outcomes } from '../../agent/training/alarm-budget.ts';
import { type Amounts, sumText } from '../../backtest/rehearsal/amounts.ts';
import type { Rehearsal } from '../../backtest/rehearsal/rehearsal.ts';
import { harmless, percent, plural, shorten } from '../../common/format.ts';
import { ANY_KIND, judgesOf } from '../../records/proposals.ts';
import { type NamedOutcomes, printThresholds, showBudgets, showOutcomes, warnOfBadApproved } from '../ui/budgets.ts';
import { escaped } from '../ui/svg.ts';
import type { Terminal } from '../ui/terminal.ts';
import { showCauses } from './counts.ts';
import { showRules } from './rule-table.ts';

const RULE_NAMES = { quorum: 'quorum', pooled: 'pooled score' } as const;

type Row = NamedOutcomes & { readonly amounts?: Amounts };

function rowsOf(figures: Rehearsal): Row[] {
  const { members, rule, unchanged, budgets } = figures;
  const network = (['quorum', 'pooled'] as const).flatMap((each) => {
    const { oneDown } = figures[each];
    const name = `network, ${RULE_NAMES[each]}`;
    return [
      { ...figures[each], name },
      ...(oneDown === null ? [] : [{ ...oneDown, name: `${name}, one member down` }]),
    ];
  });
  const before = { ...unchanged, name: `network, ${RULE_NAMES[rule]}, without these thresholds` };
  const alone = members.map((member) => ({ ...member, name: harmless(member.name) }));
  return [...alone, ...network, ...(budgets.length === 0 ? [] : [before])];
}

function titleOf({ kind, records, bad, time }: Rehearsal): string {
  return `${plural(records, 'record')}${kind === ANY_KIND ? '' : ` of kind ${kind}`}${time ? ` from ${time.from} on` : ''}, ${bad} of them bad (${percent(bad / records)})`;
}

function independenceText(members: number, independent: number): string {
  const count = Number(independent.toFixed(1));
  const errors = count === members ? 'err on different records' : 'err together';
  return `These ${members} members ${errors}, and count as ${count.toFixed(1)} independent ones.`;
}

/** Shows nothing without `--amount`. */
function showAmounts(terminal: Terminal, heading: string, rows: readonly Row[]): void {
  const cells = rows.flatMap(({ name, amounts: a }) =>
    a === undefined ? [] : [[name, ...[a.caught, a.lost, a.wronglyBlocked, a.undecided].map(sumText)]],
  );
  if (cells.length === 0) return;
  terminal.line();
  terminal.table([heading, 'caught', 'lost', 'wrongly blocked', 'undecided'], cells);
}

export function showRehearsal(
  terminal: Terminal,
  figures: Rehearsal,
  hasModels: boolean,
  agents: readonly Agent[],
  saved?: readonly string[],
): void {
  const { kind, members, rule, budgets, quorum, pooled, time } = figures;
  terminal.line(`${titleOf(figures)}.\n`);
  if (figures.rules !== undefined) showRules(terminal, figures.rules, figures.records);
  showOutcomes(terminal, 'judge', rowsOf(figures));
  showAmounts(terminal, 'amounts', rowsOf(figures));
  terminal.line();
  showCauses(terminal, figures.causes);
  if (quorum.oneDown === null) terminal.line('With one member down, this network decides nothing.');
  if (members.length > 1)
    terminal.line(
      `Bad records that one member alone rejects, and that the network approves: ${quorum.overruled} by quorum, ${pooled.overruled} by pooled score.`,
    );
  if (members.length > 1 && figures.independentMembers !== null)
    terminal.line(independenceText(members.length, figures.independentMembers));
  if (budgets.length === 0) {
    const advice = 'Leave out --keep-thresholds to see budgets that stop more.';
    if (letsMostThrough(figures[rule]) && hasModels)
      warnOfBadApproved(terminal, 'These thresholds let', figures[rule], advice);
    return;
  }
  terminal.line(`\nThe network by ${RULE_NAMES[rule]}, for each member's budget:`);
  showBudgets(terminal, budgets);
  showAmounts(
    terminal,
    'amounts',
    budgets.map((row) => ({ ...row, name: `${row.falseAlarms} %, ${row.reviews} %` })),
  );
  const fit =
    time === undefined
      ? 'fit this table, so expect slightly worse figures on new records'
      : `were chosen on the ${plural(time.earlier, 'record')} before ${time.from}`;
  if (saved !== undefined) {
    for (const line of [`\nThe thresholds ${fit}.`, ...saved.map(harmless)]) terminal.line(line);
    return;
  }
  const how = agents.every((agent) => takesCard(agent, kind)) ? 'Add --save, or write' : 'Write';
  terminal.line(`\nThe thresholds ${fit}. ${how} each line in one place:`);
  for (const [i, { name, thresholds }] of members.entries()) {
    const isForCard = takesCard(agents[i]!, kind);
    const place = isForCard ? "in the model's card" : "in config.yaml, with no thresholds in the models' cards";
    terminal.line(`  # ${harmless(name)}, ${place}`);
    const { approveBelow, rejectAbove } = thresholds!;
    if (isForCard)
      terminal.unwrapped(`  "thresholds": {"approveBelow": ${approveBelow}, "rejectAbove": ${rejectAbove}}`);
    else printThresholds(terminal, { [kind]: thresholds! });
  }
}

/** No card can hold the thresholds of a mean, of a program's own model, or of one among several kinds. */
function takesCard(agent: Agent, kind: string): boolean {
  const [model, other] = judgesOf(agent.models(), kind);
  return other === undefined && model?.source !== undefined && (model.kind === kind || model.thresholds !== undefined);
}

const [NAME_WIDTH, BAR_WIDTH, GAP, ROW_HEIGHT, TOP] = [330, 120, 80, 22, 70];
const MAX_NAME_LENGTH = 48;
const COLUMNS: readonly (readonly [keyof Outcomes, title: string, colour: string])[] = [
  ['badRejected', 'bad rejected', '#1f6feb'],
  ['badApproved', 'bad approved', '#cf222e'],
  ['goodRejected', 'good rejected', '#cf222e'],
  ['undecided', 'undecided', '#bf8700'],
];

/** One row of bars for each row of the tables. */
export function rehearsalSvg(figures: Rehearsal): string {
  const budgets = figures.budgets.map((row) => ({
    ...row,
    name: `network, ${row.falseAlarms} % false alarms, ${row.reviews} % reviews`,
  }));
  const rows = [...rowsOf(figures), ...(budgets.length === 0 ? [] : [null, ...budgets])];
  const xOf = (column: number): number => NAME_WIDTH + column * (BAR_WIDTH + GAP);
  const titles = COLUMNS.map(
    ([, title], i) => `<text x="${xOf(i)}" y="${TOP - 12}" font-weight="bold">${title}</text>`,
  );
  const lines = rows.flatMap((row, place) => {
    if (row === null) return [];
    const y = TOP + place * ROW_HEIGHT;
    const bars = COLUMNS.map(([field, , colour], i) => {
      const bar = (width: number, fill: string): string =>
        `<rect x="${xOf(i)}" y="${y}" width="${width.toFixed(1)}" height="14" fill="${fill}"/>`;
      const label = `<text x="${xOf(i) + BAR_WIDTH + 5}" y="${y + 11}">${percent(row[field])}</text>`;
      return `${bar(BAR_WIDTH, '#eaeef2')}${bar(BAR_WIDTH * row[field], colour)}${label}`;
    });
    return [`<text x="12" y="${y + 11}">${escaped(shorten(row.name, MAX_NAME_LENGTH))}</text>`, ...bars];
  });
  const title = escaped(titleOf(figures));
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${xOf(COLUMNS.length)} ${TOP + rows.length * ROW_HEIGHT + 8}" font-family="sans-serif" font-size="12" fill="#24292f">
<title>${title}</title>
<rect width="100%" height="100%" fill="white"/>
<text x="12" y="26" font-size="15">${title}</text>
${[...titles, ...lines].join('\n')}
</svg>
`;
}
