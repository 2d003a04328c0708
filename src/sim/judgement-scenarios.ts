/** Scenarios about how members judge: decisions by pooled score, and learning. */
import { createTwinKernels } from '../kernels/twin/kernels.ts';
import { createApplication } from '../node/drive/applications.ts';
import { committee, ROUGH, type Scenario, SLOW_MODELS } from './conditions.ts';
import { CALM } from './settings.ts';

export const JUDGEMENT_SCENARIOS: Readonly<Record<string, Scenario>> = {
  pooled: {
    about:
      'payments and records are decided by pooled score; models err and abstain often, and f validators lie, or some die and come back',
    settings: (random) => {
      const validators = random.pick([4, 4, 7]);
      const isLying = random.chance(0.5);
      return {
        ...CALM,
        ...(isLying ? { validators, liars: Math.floor((validators - 1) / 3) } : committee(random)),
        pooled: true,
        hostileMs: 3_000,
        settleMs: 60_000,
        network: { ...ROUGH, delayMs: [2, 30], loss: 0.02 },
        models: { ...SLOW_MODELS, errs: 0.2, unsure: 0.2 },
        faults: { ...CALM.faults, crashes: isLying ? 0 : 3, lastMs: [100, 3_000] },
        script: (stage) => stage.every(60, () => stage.submitRecord()),
      };
    },
  },
  learning: {
    about:
      'members train a neural network, half of them without WebAssembly; f of them send false gradients, some crash or change places in the committee, and a newcomer joins',
    settings: (random) => ({
      ...CALM,
      validators: 4,
      liars: 1,
      newcomers: 1,
      learns: true,
      partsOf: (validator, { genesis, kernels }) => {
        if (validator % 2 === 1) return {};
        const { createNetwork, createAggregator } = createTwinKernels();
        return { application: createApplication(genesis, { ...kernels, createNetwork, createAggregator }) };
      },
      hostileMs: 3_000,
      settleMs: 60_000,
      leadersPerRound: random.pick([1, 4]),
      network: { ...CALM.network, delayMs: [2, 12] },
      history: { retain: 'all', snapshotEvery: 10 },
      clients: { ...CALM.clients, proposals: 5 },
      script: (stage) => {
        const [joiner, victim] = [stage.validators[4]!, stage.validators[stage.random.below(3)]!];
        stage.every(40, () => stage.study());
        stage.at(400 + stage.random.below(400), () => stage.crash(victim, stage.random.pick(['kill', 'power']), 150));
        stage.at(1_000, () => stage.join(joiner));
        stage.at(1_200 + stage.random.below(300), () => stage.start(joiner));
        // Members after the one that leaves get other places. Without the newcomer, too few members would be left.
        stage.at(2_000, () => {
          if ((joiner.node?.index ?? null) !== null) stage.upgrade({ leaves: [0] });
        });
      },
    }),
  },
};
