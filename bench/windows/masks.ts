/** The masks of card payments, and the processor time that they cost. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RecordsClient } from '../consensus/records/load.ts';
import { type NetworkOptions, RecordsNetwork } from '../consensus/records/network.ts';
import { costsInTurns } from '../consensus/records/record-cost.ts';
import { writeNativeTrees } from '../consensus/records/workload.ts';
import { CARD_WINDOWS, MASKED_KIND, PQ } from './cards.ts';

const TREES = 100;
/** About as many as the table of card payments has. */
const CUSTOMERS = 4999;
const TERMINALS = 10_000;

const PROPERTIES = {
  time: { type: 'string', format: 'date-time' },
  amount: { type: 'number', minimum: 0 },
  customer: { type: 'string' },
  terminal: { type: 'string' },
};

/** The option `--masks` of each validator. New secrets are written into the folder. */
export function maskSettings(folder: string, fields: object): (validator: number) => string[] {
  const newSecret = (name: string): string => {
    const file = join(folder, `${name}.secret`);
    writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
    return file;
  };
  const sharedSecret = newSecret('shared');
  return (validator) => {
    const mask = { ...fields, secret: newSecret(`own${validator}`), sharedSecret };
    return ['--masks', JSON.stringify({ [MASKED_KIND]: mask })];
  };
}

function networkOf(kind: string, folder: string): NetworkOptions {
  const model = join(folder, `${kind}.model.txt`);
  const windows = join(folder, `${kind}.windows.json`);
  const schema = join(folder, `${kind}.cost.schema.json`);
  const document = {
    type: 'object',
    required: Object.keys(PROPERTIES),
    additionalProperties: false,
    properties: PROPERTIES,
  };
  writeNativeTrees(model, TREES, Object.keys(CARD_WINDOWS), { kind, fields: ['amount'] });
  writeFileSync(windows, JSON.stringify({ kind, time: 'time', late: '10min', windows: CARD_WINDOWS }));
  writeFileSync(schema, JSON.stringify(document));
  const settings = ['--windows', windows, '--schemas', JSON.stringify({ [kind]: schema })];
  return { pq: PQ, validators: 4, model, settings, genesis: ['--keep-records', '40d'] };
}

function clientOf(network: RecordsNetwork, kind: string): Promise<RecordsClient> {
  return RecordsClient.connect(network, kind, (i) => {
    const data = {
      time: new Date().toISOString(),
      amount: (i % 20_011) / 100,
      customer: `C${i % CUSTOMERS}`,
      terminal: `T${i % TERMINALS}`,
    };
    return JSON.stringify({ kind, key: `payment-${i}`, data });
  });
}

/** A validator's microseconds for a masked payment and for a plain one. Both networks have a schema, twelve windows and the same trees. */
export function maskCosts(folder: string, isQuick: boolean): Promise<number[]> {
  const settingsOf = maskSettings(folder, { open: ['time', 'amount'], own: ['customer'], shared: ['terminal'] });
  return RecordsNetwork.run({ ...networkOf(MASKED_KIND, folder), settingsOf }, (masked) =>
    RecordsNetwork.run(networkOf('card', folder), async (plain) =>
      costsInTurns([await clientOf(masked, MASKED_KIND), await clientOf(plain, 'card')], isQuick),
    ),
  );
}
