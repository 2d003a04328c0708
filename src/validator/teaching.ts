/** Gives the table of the setting `learn` to a node's forests and shared models, also to models that an amendment adds later. */

import { isPqError } from '../common/errors.ts';
import { type KnownTerms, knownTerms } from '../home/known-terms.ts';
import type { Privacy } from '../member/learning/privacy/accountant.ts';
import { errorText } from '../records/budget.ts';
import type { NodeService } from '../service/service.ts';
import type { Settings } from './settings.ts';
import type { ValidatorConfig } from './start.ts';

export interface Taught {
  readonly lines: string[];
  readonly warnings: string[];
}

/** Reads the table, and gives its records to the node's forests and to these shared models. Throws `RECORD_…`. */
export type TableReader = (
  node: Pick<NodeService, 'learning' | 'forests' | 'maxRecordBytes'>,
  file: string,
  settings: Settings,
  models: NodeService['learning']['models'],
) => Promise<Taught>;

/** Throws the errors of the first reading. Those of a later one are only logged, because a changed file must not stop a member. */
export async function teachNode(service: NodeService, config: ValidatorConfig, read: TableReader): Promise<void> {
  const { home, genesis, settings, log } = config;
  const { learn: file } = settings;
  if (file === undefined) return;
  const { learning } = service;
  const tell = ({ lines, warnings }: Taught): void => {
    for (const message of lines) log({ level: 'info', code: 'LEARNING', message });
    for (const message of warnings) log({ level: 'warn', code: 'LEARNING', message });
  };
  const known = new Set(learning.models.map(({ spec }) => spec.name));
  learning.onModels = () => {
    const models = learning.models.filter(({ spec }) => !known.has(spec.name));
    if (models.length === 0) return;
    const names = models.map(({ spec }) => spec.name);
    for (const name of names) known.add(name);
    // The forests have the table already.
    const node = { learning, maxRecordBytes: service.maxRecordBytes, forests: undefined };
    learning.whileReading(read(node, file, settings, models)).then(tell, (error: unknown) => {
      const message = `This validator's table does not train ${names.join(', ')}. ${errorText(error)}`;
      log({ level: 'warn', code: isPqError(error) ? error.code : 'RECORD_LEARN', message });
    });
  };
  const warn = (message: string): void => log({ level: 'warn', code: 'RECORD_LEARN', message });
  const reading = learning.whileReading(read(service, file, settings, learning.models));
  tell(await unlessAmended(reading, knownTerms(genesis, home), warn));
}

/** Turns `RECORD_LEARN` into a warning if the terms are not strict: the table's model may be retired, or not known here yet. */
export async function unlessAmended(
  taught: Promise<Taught>,
  { isStrict }: Pick<KnownTerms, 'isStrict'>,
  warn: (message: string) => void,
): Promise<Taught> {
  try {
    return await taught;
  } catch (error) {
    if (isStrict || !isPqError(error, 'RECORD_LEARN')) throw error;
    warn(`As far as this home knows: ${error.message} A model that it learns of later still gets the table.`);
    return { lines: [], warnings: [] };
  }
}

/** How the table of `--learn` is read: as with `--label`, `--reject`, `--approve`, `--decimal`, `--encoding` and `--sheet` of `pq learn`. */
export type ReadingOptions = Pick<
  Settings,
  'learnLabel' | 'learnReject' | 'learnApprove' | 'learnDecimal' | 'learnEncoding' | 'learnSheet'
>;

export interface MemberOptions extends ReadingOptions {
  /** File with labelled records. */
  readonly learn?: string;
  readonly learnRounds?: number;
  readonly lie?: boolean;
  readonly privacy?: Privacy;
}
