/** Scenarios in which no validator keeps the whole history, so that others need snapshots from their peers. */
import { CHANNEL_KIND, decodeChannelMessage } from '../protocol/channel-messages.ts';
import { DEFAULT_PARAMETERS } from '../protocol/committee/genesis.ts';
import { ROUGH, type Scenario } from './conditions.ts';
import { CALM, type Settings } from './settings.ts';
import type { Stage } from './stage.ts';
import type { SimValidator } from './validator.ts';

/** The time at which the sleeper returns. By then, the others have deleted the commits that it lacks. */
const RETURN_MS = 5_000;

/** The longest answer with offers. */
const OFFERS_BYTES = 3 * 48;

const FORGETFUL: Settings = {
  ...CALM,
  hostileMs: RETURN_MS + 1_000,
  settleMs: 120_000,
  network: { ...CALM.network, delayMs: [20, 30] },
  // Some proposals that the sleeper owes expire while it is away.
  clients: { ...CALM.clients, proposals: 0, keys: 3, expiryMs: [1_000, 12_000] },
  history: { retain: 20, snapshotEvery: 20 },
};

/** The ways in which one peer hinders a node that fetches a snapshot. */
export const HINDRANCES = {
  /** It offers and delivers a snapshot that has the right commit and state root, and a wrong number that no digest covers. */
  'false snapshot': (_stage: Stage, peer: SimValidator): void => {
    peer.snapshots.falsify = (pieces) => pieces.with(0, pieces[0]!.with(-8, pieces[0]!.at(-8)! ^ 1));
  },
  /** It makes the right offer, and then changes a bit in each answer. */
  'wrong answers': (stage: Stage, peer: SimValidator): void => {
    tamperAfterOffers(stage, peer, (bytes) => {
      const at = bytes.length - 1 - stage.random.below(bytes.length - 6);
      return bytes.with(at, bytes[at]! ^ 1);
    });
  },
  /** It makes the right offer, and then answers nothing. */
  stall: (stage: Stage, peer: SimValidator): void => tamperAfterOffers(stage, peer, () => null),
} as const;

/**
 * The steps of an install at which the process is killed: the line of its log or the write that begins the step, and how many of the
 * writes that are not synced survive.
 */
export const INSTALL_STEPS = {
  download: { at: 'SNAPSHOT_FETCHING', kept: () => 0 },
  'file written': { at: 'fetched', kept: () => 0 },
  'half of the blocks': { at: 'fetched', kept: (writes: number) => writes >> 1 },
  'all blocks': { at: 'fetched', kept: (writes: number) => writes - 1 },
  'commit written': { at: 'fetched', kept: (writes: number) => writes },
  recovered: { at: 'SNAPSHOT_INSTALLED', kept: () => 0 },
} as const;

/** The last validator is away, or cut off, until the others have deleted what it lacks. `more`: further events. */
export function longAbsence(how: 'crash' | 'cut', more?: (stage: Stage, sleeper: SimValidator) => void): Settings {
  return {
    ...FORGETFUL,
    script: (stage) => {
      const sleeper = stage.validators.at(-1)!;
      stage.every(120, () => (stage.random.chance(0.5) ? stage.submit() : stage.submitRecord()));
      // It owes decisions when it goes away.
      for (const ms of [120, 170, 195]) stage.at(ms, () => stage.submit(sleeper));
      stage.at(200, () => {
        if (how === 'cut') stage.cut([sleeper.index], RETURN_MS - 200, stage.random.chance(0.5));
        else stage.crash(sleeper, stage.random.pick(['kill', 'power']), RETURN_MS - 200);
      });
      more?.(stage, sleeper);
    },
  };
}

/** Kills a validator at each of these steps in turn, once in each life. */
export function killAt(
  stage: Stage,
  victim: SimValidator,
  [name, ...rest]: readonly (keyof typeof INSTALL_STEPS)[],
): void {
  if (name === undefined) return;
  const { at, kept } = INSTALL_STEPS[name];
  victim.onStep = (step) => {
    if (step !== at) return;
    victim.onStep = null;
    stage.at(stage.elapsedMs, () => {
      victim.disk.keptAtCrash = kept;
      stage.crash(victim, 'power', 50);
      killAt(stage, victim, rest);
    });
  };
}

export const SNAPSHOT_SCENARIOS: Readonly<Record<string, Scenario>> = {
  stranded: {
    about:
      'a validator is away for longer than anybody keeps history, and fetches a snapshot; a peer may hinder it, it may be killed, and epochs may end',
    settings: (random) => ({
      ...longAbsence(random.pick(['crash', 'cut']), (stage, sleeper) => {
        const hinder = random.pick([undefined, ...Object.values(HINDRANCES)]);
        stage.at(RETURN_MS - 1, () => hinder?.(stage, stage.validators[0]!));
        const steps = Object.keys(INSTALL_STEPS) as (keyof typeof INSTALL_STEPS)[];
        killAt(
          stage,
          sleeper,
          steps.filter(() => random.chance(0.25)),
        );
        for (const ms of [1_000, 2_500, 4_900]) {
          if (random.chance(0.3))
            stage.at(ms, () => stage.upgrade({ parameters: { ...DEFAULT_PARAMETERS, openMs: 2_000 + ms } }));
        }
      }),
      validators: random.pick([4, 4, 4, 7]),
      leadersPerRound: random.pick([1, 1, 4]),
      pooled: random.chance(0.3),
      // Late models keep records open, so that a snapshot has some of them with a part of their votes.
      models: { ...CALM.models, late: random.pick([0, 0.3]) },
      ...(random.chance(0.3) && { network: { ...ROUGH, delayMs: [20, 30], loss: 0.02 } }),
    }),
  },
  'new-keys': {
    about: 'all keys of genesis are replaced, and then a newcomer joins with the chain of epochs and a snapshot',
    settings: (random) => ({
      ...FORGETFUL,
      newcomers: 5,
      hostileMs: 14_000,
      models: { ...CALM.models, errs: 0, unsure: 0 },
      // With the long interval, the first commits of the epochs have the only snapshots.
      history: { retain: 20, snapshotEvery: random.pick([20, 5_000]) },
      script: (stage) => {
        const { validators } = stage;
        stage.every(400, () => (stage.random.chance(0.5) ? stage.submit() : stage.submitRecord()));
        for (const [i, newcomer] of validators.slice(4).entries()) {
          const atMs = 200 + 2_500 * i;
          stage.at(atMs, () => (i < 4 ? stage.rotate(validators[i]!, newcomer) : stage.join(newcomer)));
          stage.at(atMs + 600, () => {
            newcomer.epochs = validators[3 + i]!.node?.service.epochs.chainFrom(0);
            stage.start(newcomer);
          });
        }
      },
    }),
  },
};

/** Changes or drops the answers of a peer on the channel, except its offers and other short ones. */
function tamperAfterOffers(stage: Stage, peer: SimValidator, change: (bytes: Uint8Array) => Uint8Array | null): void {
  stage.tamper((from, bytes) => {
    const message = from === peer.index && bytes[0] === CHANNEL_KIND ? decodeChannelMessage(bytes) : undefined;
    return message?.type === 'answer' && message.body.length > OFFERS_BYTES ? change(bytes) : bytes;
  });
}
