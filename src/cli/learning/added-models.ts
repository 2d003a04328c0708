/** Gives a validator's table to the shared models that it learns of while it runs: after an amendment, or while a new home catches up. */
import { isPqError } from '../../errors.ts';
import type { Log } from '../../node/log.ts';
import { errorText } from '../../records/budget.ts';
import type { NodeService } from '../../service/service.ts';
import { type ReadingOptions, teach } from './member.ts';

/** The time between two looks at the network's models. Milliseconds. */
const LOOK_MS = 1_000;

/** Call it right before {@link teach}, which serves the present models. Returns a function that ends the watch. */
export function teachAddedModels(service: NodeService, file: string, options: ReadingOptions, log: Log): () => void {
  const { learning } = service;
  const known = new Set(learning.models.map(({ spec }) => spec.name));
  const timer = setInterval(() => {
    const models = learning.models.filter(({ spec }) => !known.has(spec.name));
    if (models.length === 0) return;
    for (const { spec } of models) known.add(spec.name);
    // The forests have the table already.
    teach({ learning, maxRecordBytes: service.maxRecordBytes, forests: undefined }, file, options, models).then(
      ({ lines, warnings }) => {
        for (const message of lines) log({ level: 'info', code: 'LEARNING', message });
        for (const message of warnings) log({ level: 'warn', code: 'LEARNING', message });
      },
      // The file may have changed since the start, and that must not stop a member.
      (error: unknown) => {
        const names = models.map(({ spec }) => spec.name).join(', ');
        const message = `This validator's table does not train ${names}. ${errorText(error)}`;
        log({ level: 'warn', code: isPqError(error) ? error.code : 'RECORD_LEARN', message });
      },
    );
  }, LOOK_MS).unref();
  return () => clearInterval(timer);
}
