/** `pq hallucinations`: shows how the shared models, which the members train together, have developed. */
import type { Command } from 'commander';
import type { LearnedState } from '../../client/learning.ts';
import { harmless, percent, plural } from '../../common/format.ts';
import { integer } from '../options.ts';
import { addNodeChoice, type NodeChoice, withClient } from '../reach.ts';
import { Terminal } from '../ui/terminal.ts';

interface HallucinationsOptions extends NodeChoice {
  readonly last: number;
  readonly json?: boolean;
}

const HEADER = ['round', 'hash', 'parent', 'time', 'role', 'evidence', 'held-out labels right', 'contributors'];
const SHORT_HEX = 8;

export function addHallucinationsCommand(program: Command): void {
  addNodeChoice(program.command('hallucinations'))
    .description(
      'show the states of the models that the members train together: parents, contributors, evidence and effect',
    )
    .option(
      '--last <n>',
      'rounds to show of each model; states that are or were in force come in addition',
      integer('last', 1, 100),
      10,
    )
    .option('--json', 'print all that the node tells, as a JSON array')
    .action(showHallucinations);
}

async function showHallucinations(options: HallucinationsOptions): Promise<void> {
  const states = await withClient(options, (client) => client.hallucinations());
  const terminal = new Terminal(process.stdout, process.env);
  if (options.json === true) return terminal.line(JSON.stringify(states, null, 2));
  if (states.length === 0)
    return terminal.line('This network trains no shared model. An amendment can add one (docs/members.md).');
  for (const model of new Set(states.map((state) => state.model))) {
    printModel(
      terminal,
      model,
      states.filter((state) => state.model === model),
      options.last,
    );
  }
}

/** `states`: newest first. */
function printModel(terminal: Terminal, model: string, states: readonly LearnedState[], last: number): void {
  const inForce = states.find(({ role }) => role === 'in force');
  terminal.line(
    `${harmless(model)}: learned in ${plural(states[0]!.round, 'round')}; round ${inForce?.round} is in force`,
  );
  const shown = states.filter(({ role }, i) => i < last || role !== null);
  terminal.table(HEADER, shown.map(cellsOf));
  if (states.every(({ heldOut }) => heldOut === null)) {
    terminal.line('This node has too few labels to say which share of them each state judges right.');
  }
}

function cellsOf({ round, hash, parent, timeMs, role, evidence, heldOut, contributors }: LearnedState): string[] {
  return [
    String(round),
    hash.slice(0, SHORT_HEX),
    round === 0 ? '–' : parent.slice(0, SHORT_HEX),
    timeMs === 0 ? '–' : new Date(timeMs).toISOString().slice(11, 19),
    role ?? '',
    String(evidence),
    heldOut === null ? '–' : percent(heldOut),
    harmless(contributors.join(', ')) || '–',
  ];
}
