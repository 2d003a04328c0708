/** Tells the operator that a model may score otherwise than where it was trained. */

export function printDoubts(path: string, warnings: readonly string[]): void {
  for (const warning of warnings) {
    // A warning quotes names from the file, which must not control the terminal.
    process.stderr.write(`${`warn MODEL_DOUBT: ${path}: ${warning}`.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' ')}\n`);
  }
}
