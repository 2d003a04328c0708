/** Tells the operator that a model may score otherwise than where it was trained. */
import type { Model } from './model.ts';

/** One line for each open doubt of these models. */
export function doubtsOf(models: readonly Pick<Model, 'name' | 'warnings'>[]): string[] {
  return models.flatMap(({ name, warnings = [] }) => warnings.map((warning) => `MODEL_DOUBT: ${name}: ${warning}`));
}

export function printDoubts(path: string, warnings: readonly string[]): void {
  for (const doubt of doubtsOf([{ name: path, warnings }])) {
    // A warning quotes names from the file, which must not control the terminal.
    process.stderr.write(`${`warn ${doubt}`.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' ')}\n`);
  }
}
