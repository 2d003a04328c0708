/** Stands for a model that judges one record after the other, and needs 10 ms for each. It changes no vote. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Plugin } from '../../src/index.ts';

const RECORD_MS = 10;

const plugin: Plugin = ({ agent }) => {
  let last = Promise.resolve();
  agent.addModule('slow', async () => {
    last = last.then(() => delay(RECORD_MS));
    await last;
    return { verdict: 'abstain', weight: 0 };
  });
};
// biome-ignore lint/style/noDefaultExport: a validator loads the default export of a plugin
export default plugin;
