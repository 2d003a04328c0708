/**
 * A program may call `createGenesis` at each start. In release 0.5.0, `NeuralModel.untrained` gave no hidden layers, so one call stands
 * for two documents. Members and clients take the one that their network has.
 */
import type { Genesis } from './genesis.ts';

/** For each entry with hidden layers that this process has put into a document, the entry that release 0.5.0 made. */
export const earlierModels = new WeakMap<object, object>();

/** The document of release 0.5.0; undefined if it is the same. `earlierOf` finds the models that are not in {@link earlierModels}. */
export function earlierGenesis(given: unknown, earlierOf?: (model: object) => object | undefined): Genesis | undefined {
  const { application } = Object(given);
  const learning = application?.state?.learning;
  if (!Array.isArray(learning?.models)) return undefined;
  const models = (learning.models as object[]).map((model) => earlierModels.get(model) ?? earlierOf?.(model) ?? model);
  if (models.every((model, i) => model === learning.models[i])) return undefined;
  const state = { ...application.state, learning: { ...learning, models } };
  return { ...(given as Genesis), application: { ...application, state } };
}
