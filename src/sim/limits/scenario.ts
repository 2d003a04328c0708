import type { Scenario } from '../conditions.ts';
import { CALM, type Settings } from '../settings.ts';
import { drawHistory, type History, withDeclaredLimit } from './history.ts';
import { playMsOf } from './play.ts';

export const LIMIT_SCENARIO: Scenario = {
  about:
    'cards pay against a limit in crowds, twice or after a review, while members reload, die or are cut off, and some may approve everything',
  settings: (random) => {
    const validators = random.chance(0.15) ? 7 : 4;
    return { ...settingsOf(drawHistory(random, validators)), validators };
  },
};

export const DECLARED_LIMIT_SCENARIO: Scenario = {
  about: 'the same against a declared limit, with refunds, a midnight, a changed maximum and a conversion from a rule',
  settings: (random) => {
    const validators = random.chance(0.15) ? 7 : 4;
    return { ...settingsOf(withDeclaredLimit(random, drawHistory(random, validators), validators)), validators };
  },
};

export function settingsOf(limits: History): Settings {
  return {
    ...CALM,
    limits,
    hostileMs: playMsOf(limits),
    switchesUntilMs: limits.steps.at(-1)!.atMs,
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [1, 4] },
  };
}
