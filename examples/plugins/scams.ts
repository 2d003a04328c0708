/** A model that scores a message by its likeness to known scams. */
import { cos_sim, pipeline } from '@huggingface/transformers';
import type { Plugin } from 'photon-quasar';

const SCAMS = [
  'Your account is locked. Send us your password to open it again.',
  'You have won a prize. Pay a small fee to get your money.',
];
/** The library would cut a long text silently, and harmless sentences would hide a scam. */
const MAX_LENGTH = 200;

const plugin: Plugin = async ({ agent }) => {
  const embed = await pipeline('feature-extraction', process.env.SCAM_MODEL ?? 'Xenova/all-MiniLM-L6-v2', {
    dtype: 'q8',
  });
  // One text at a time, because the texts of a batch change each other's results in a quantised model.
  const vectorOf = async (text: string): Promise<number[]> => (await embed(text, { pooling: 'mean' })).tolist()[0];
  const scams = await Promise.all(SCAMS.map(vectorOf));

  async function riskOf(text: unknown): Promise<number> {
    if (typeof text !== 'string' || text.length > MAX_LENGTH || !/^[ -~\n]+$/.test(text))
      throw new Error(`The model reads only a text of up to ${MAX_LENGTH} ASCII characters.`);
    const vector = await vectorOf(text);
    const likeness = Math.max(...scams.map((scam) => cos_sim(scam, vector)));
    // This curve is a guess. Fit it to your own labelled messages.
    return 1 / (1 + Math.exp(-20 * (likeness - 0.45)));
  }

  agent.addModel({
    name: 'scams',
    kind: 'message',
    score: async (items) => Float64Array.from(await Promise.all(items.map(({ data }) => riskOf(data.text)))),
  });
  return { close: () => embed.dispose() };
};

export default plugin;
