/** Builds the real agent of a drawn policy. */
import { readForest } from '../../src/agent/forest/format.ts';
import { Guard } from '../../src/agent/forest/guard.ts';
import { Panel } from '../../src/agent/forest/panel.ts';
import { ForestScorer } from '../../src/agent/forest/scorer.ts';
import { sendDoubtsTo } from '../../src/agent/model-doubt.ts';
import { referenceOf } from '../../src/agent/pooling/rarity.ts';
import { DRIFT_PROPOSALS } from '../../src/agent/pooling/track-record.ts';
import { DEFAULT_ALARM_BUDGET } from '../../src/agent/training/alarm-budget.ts';
import { BoundedMap } from '../../src/common/bounded-map.ts';
import { Agent, EnsembleModel, SimpleModel, TreeModel } from '../../src/index.ts';
import { openModelFile } from '../../src/member/learning/learned-model.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { FieldReader } from '../../src/records/fields.ts';
import { readWindowSets } from '../../src/records/windows/window-set.ts';
import { openSchemas } from '../../src/validator/policy/masks.ts';
import { openRules } from '../../src/validator/policy/rules.ts';
import { parseSettings, picked } from '../../src/validator/settings.ts';
import { modelFileOf, settingsOf } from './files.ts';
import { addCode, ownModel } from './own-code.ts';

// The models' files have no samples.
sendDoubtsTo(() => undefined);

const made = new BoundedMap(2000);

/** Makes a part only once for equal keys. */
export function once(key, make) {
  const text = JSON.stringify(key);
  if (!made.has(text)) made.set(text, make());
  return made.get(text);
}

export async function modelOf(model, kind) {
  if (model.type === 'own') return ownModel(model, kind);
  if (model.type === 'untrained') return SimpleModel.untrained({ kind, input: [model.field] });
  if (model.type !== 'subclass')
    return once([{ ...model, isGrouped: 0 }, kind], () => openModelFile(modelFileOf(model, kind), {}));
  const { score, ...card } = ownModel(model, kind);
  const simple = SimpleModel.of({
    ...picked(card, 'kind', 'each', 'thresholds'),
    input: [model.field],
    weights: [1],
    bias: 0,
  });
  return Object.setPrototypeOf(simple, { __proto__: SimpleModel.prototype, score });
}

/** The own forest finds 2 rare, and that of a peer also 1. */
function panelOf(kind, alone) {
  const reference = referenceOf(Float64Array.from({ length: 1000 }, (_, i) => Number(i === 0)));
  const forests = [1.5, 0.5].map((limit, place) => {
    const text = JSON.stringify({ type: 'forest', kind, input: ['rare'], trees: [[0, limit, 0, 256]] });
    const { trained } = readForest(text);
    const model = TreeModel.ofForest('forest', Buffer.from(text), trained);
    const scorer = new ForestScorer(trained, [{ path: 'rare', isText: false }]);
    const guard = new Guard();
    // A guard closes after many votes, but the laws hold the history fixed.
    guard.note = () => undefined;
    return { member: `m${place}`, isOwn: place === 0, sha256: model.sha256, model, scorer, reference, guard };
  });
  const reader = new FieldReader([{ path: 'rare', wants: 'number', isOptional: true }]);
  return new Panel(kind, { ...DEFAULT_ALARM_BUDGET, alone, faulty: 1 }, reader, alone === 'unready' ? [] : forests);
}

/** Only the field `shared` tells good from bad here. The other fields give their models different losses. */
async function teach(agent, kind) {
  let onStudied = () => undefined;
  agent.addModel({ ...ownModel({ field: 'x' }, 'last'), learn: async () => onStudied() });
  for (let i = 0; i < DRIFT_PROPOSALS; i++) {
    const data = { a: 0, b: 0.1, c: -0.2, d: 1, x: 0.15, w: -1, shared: i % 2 ? 6 : -6 };
    agent.noteLabel(recordData({ kind, data }), i % 2 === 1);
  }
  // Labels are studied in their order. The second of these comes after the shared model's comparison.
  for (let i = 0; i < 2; i++)
    await new Promise((resolve) => {
      onStudied = resolve;
      agent.noteLabel(recordData({ kind: 'last', data: {} }), true);
    });
}

export async function agentOf(policy) {
  const { kind, models, code, forests, labels, isPlugged, timeoutPhase = 30_000 } = policy;
  const settings = parseSettings(
    Object.entries(settingsOf(policy)).map(([name, value]) => ({ name, values: [value], source: name })),
  );
  const agent = new Agent();
  const chosen = picked(settings, 'thresholds', 'confidenceThreshold', 'combine');
  const adding = isPlugged ? agent.forPlugin('first') : agent;
  adding.configure({ ...chosen, timeoutPhase });
  const ofLoans = { thresholds: { loan: { approveBelow: 0.4, rejectAbove: 0.6 } }, combine: { loan: 'mean' } };
  if (isPlugged) for (const other of [agent.forPlugin('second'), agent]) other.configure(ofLoans);

  const opened = await Promise.all(models.map((model) => modelOf(model, model.kind ?? kind)));
  const grouped = opened.filter((_, i) => models[i].isGrouped);
  for (const model of opened) if (!grouped.includes(model)) adding.addModel(model);
  if (grouped.length > 0) adding.addModel(new EnsembleModel(grouped));
  for (const [i, each] of code.entries()) addCode(adding, `code ${i}`, each, kind);
  if (forests) agent.usePanel(once([kind, forests], () => panelOf(kind, forests)));

  const windows = await once(['windows', settings.windows, settings.limits], () =>
    readWindowSets(settings.windows ?? [], settings.limits),
  );
  const schemas = await once(['schemas', settings.schemas, kind], () => openSchemas(settings));
  const { rulebook } = await once([settings.rules, settings.limits, settings.schemas], () =>
    openRules(settings, {}, windows, schemas),
  );
  agent.use({ windows });
  agent.use({ schemas });
  agent.use({ rulebook });
  if (labels === 'shared') agent.shareModel(await modelOf({ type: 'learned', field: 'shared' }, kind));
  if (labels) await teach(agent, kind);
  return agent;
}
