/** Scenarios in which validators keep windows. They add cards and labels to those of reviews, so that rulings repeat records too. */
import type { Scenario } from './conditions.ts';
import { REVIEW_SCENARIOS } from './review-scenarios.ts';
import { CALM } from './settings.ts';

export const WINDOW_SCENARIOS: Readonly<Record<string, Scenario>> = {
  windows: {
    about:
      'validators count repeated and ruled records, and corrected labels, while the power fails, windows are added, a file of windows may be damaged, and one member lies',
    settings: (random) => {
      const cutMs = random.between(5_200, 7_000);
      return {
        ...REVIEW_SCENARIOS.reviews!.settings(random),
        ...{ windows: { cards: 30, isDamaged: random.chance(0.5) }, keepBodiesMs: null, hostileMs: 8_000 },
        script: (stage) => stage.at(cutMs, () => stage.cutPower(() => stage.random.between(50, 600))),
      };
    },
  },
  'windows-return': {
    about:
      'as windows, while one member gets new keys and an empty home; in most runs, another one returns by a snapshot',
    settings: (random) => {
      const settings = {
        ...REVIEW_SCENARIOS['reviews-return']!.settings(random),
        windows: { cards: 30 },
        keepBodiesMs: null,
      };
      if (random.chance(0.6)) return settings;
      // With a long history and no snapshot, the new home reads many decisions before it knows that it is a member.
      const newKeys = { ...settings.review!.newKeys!, atMs: random.between(7_000, 9_000) };
      return { ...settings, review: { ...settings.review!, newKeys }, history: CALM.history, script: () => undefined };
    },
  },
};
