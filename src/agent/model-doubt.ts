/** Tells the operator that a model may score otherwise than where it was trained. */
import type { Model } from './model.ts';

/** One line for each open doubt of these models. */
export function doubtsOf(models: readonly Pick<Model, 'name' | 'warnings'>[]): string[] {
  return models.flatMap(({ name, warnings = [] }) => warnings.map((warning) => `MODEL_DOUBT: ${name}: ${warning}`));
}

let print = (message: string): void => void process.stderr.write(`warn MODEL_DOUBT: ${message}\n`);

/** For a process that has a log of its own. From now on, `log` gets the doubts of each model that is opened. */
export function sendDoubtsTo(log: (message: string) => void): void {
  print = log;
}

export function printDoubts(path: string, warnings: readonly string[]): void {
  // A warning quotes names from the file, which must not control the terminal.
  for (const warning of warnings) print(`${path}: ${warning}`.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' '));
}

/** A remark in the card of an auditor's copy. Such a copy never has a sample, because those rows are the member's own. */
export const AUDIT_REMARK = '_audit';

/** One sentence for each of these models that lacks a sample. */
export function uncomparedNotes(models: readonly Pick<Model, 'name' | 'sample' | 'source'>[]): string[] {
  return models
    .filter(({ sample, source }) => sample === null && source?.card?.facts[AUDIT_REMARK] === undefined)
    .map(({ name, source }) => {
      const advice =
        source?.card?.input === 'tokens/1' ? 'docs/models.md shows one' : 'photon_quasar.save_model writes one';
      return `${name} was never compared with Python's scores, because it has no sample: ${advice}.`;
    });
}
