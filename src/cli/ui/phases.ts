/** The colours of the five phases, and the lines that belong to no record: learning, peers, epochs and alarms. */

import type { DecisionReport, NodeEvent } from '../../client/events.ts';
import { harmless } from '../../common/format.ts';
import type { Style, Terminal } from './terminal.ts';

export const PHASE_STYLES = {
  PHOTON: 'magenta',
  WAVE: 'cyan',
  FOCUS: 'yellow',
  PRISM: 'blue',
  HORIZON: 'green',
} as const satisfies Readonly<Record<string, Style>>;
export type Phase = keyof typeof PHASE_STYLES;

export const DECISION_STYLES = {
  APPROVED: 'green',
  REJECTED: 'red',
  CONFLICT: 'yellow',
  EXPIRED: 'grey',
} as const satisfies Readonly<Record<DecisionReport['decision'], Style>>;

export const VERDICT_STYLES = { APPROVE: 'green', REJECT: 'red', ABSTAIN: 'grey' } as const;

export function learnLine(terminal: Terminal, text: string): string {
  return `${terminal.paint('bold', 'LEARN')}  ${harmless(text)}`;
}

/** Prints an event about the network, and ignores all others. `nameOf` names a place in the committee. */
export function printNews(terminal: Terminal, event: NodeEvent, nameOf: (validator: number) => string): void {
  const say = (style: Style, text: string): void => terminal.line(terminal.paint(style, harmless(text)));
  if (event.type === 'peer') say('grey', `${nameOf(event.validator)} ${event.up ? 'connected' : 'is gone'}`);
  else if (event.type === 'quorum') say(event.isReached ? 'green' : 'red', quorumText(event));
  else if (event.type === 'evidence')
    say('red', `EQUIVOCATION: ${nameOf(event.author)} signed two blocks of round ${event.round}`);
  else if (event.type === 'epoch') {
    const committee = event.validators.map(({ name, stake }) => `${name} (${stake})`).join(', ');
    say('magenta', `EPOCH ${event.epoch} begins behind commit ${event.index}, by stake: ${committee}`);
  } else if (event.type === 'alarm') say('red', `${event.fatal ? 'FATAL' : 'ALARM'} ${event.code}: ${event.message}`);
}

function quorumText({ isReached, connectedStake, quorum }: Extract<NodeEvent, { type: 'quorum' }>): string {
  const stake = `stake ${connectedStake} is connected, decisions need ${quorum}`;
  return isReached ? `QUORUM: ${stake}` : `QUORUM LOST: ${stake}. Nothing is decided until more validators are back`;
}
