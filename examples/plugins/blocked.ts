/** Rejects the orders of the customers in the Redis set `blocked`. */
import { Redis } from 'ioredis';
import type { Plugin } from 'photon-quasar';

/** It must be below `timeoutPhase`. */
const QUERY_MS = 300;
/** Add this member after all others. A Redis that has lost its data then lets nobody pass. */
const COMPLETE = '#complete';

const plugin: Plugin = ({ agent }) => {
  const url = process.env.REDIS_URL;
  if (!url) throw new Error('Set REDIS_URL to the address of your Redis.');
  // The client connects in the background, so the validator also starts during an outage.
  const redis = new Redis(url, { commandTimeout: QUERY_MS, socketTimeout: 5_000, maxRetriesPerRequest: 0 });
  redis.on('error', (error) => console.warn(`Redis: ${error.message}`));

  agent.addCheck(
    'blocked',
    async ({ data: { customer } }) => {
      if (typeof customer !== 'string' || !/^C-[1-9]\d*$/.test(customer)) return 'The customer has no id such as C-17.';
      const [isComplete, isBlocked] = await redis.smismember('blocked', COMPLETE, customer);
      if (isBlocked) return 'The customer is blocked.';
      if (!isComplete) throw new Error(`The set lacks ${COMPLETE}: load the blocked customers again.`);
      return true;
    },
    ['order'],
  );
  return { close: () => redis.disconnect() };
};

export default plugin;
