/** Libraries rename the columns that a model was trained on: its `Loan_Amount` may be the field `Loan Amount`. */

/** LightGBM writes `_` for each space. */
export function withoutSpaces(name: string): string {
  return name.replaceAll(' ', '_');
}

/** The name that skl2onnx gives to the input for a column. `applicant_risk` may be `risk` inside of `applicant`. */
export function exportedName(column: string): string {
  return column.replace(/[^\p{L}\p{N}_+]/gu, '_').replace(/^\d/, '_$&');
}

const SPELLINGS = { exported: exportedName, withoutSpaces };
export type Spelling = keyof typeof SPELLINGS;

/** The path of a record's field as a library writes it. */
export function spelt(path: string, spelling: Spelling | undefined): string {
  return spelling === undefined ? path : SPELLINGS[spelling](path);
}

/** Marks the fields whose names the library may have changed. */
export function withSpelling<Named extends { readonly path: string }>(
  fields: readonly Named[],
  spelling: Spelling | undefined,
): Named[] {
  return fields.map((field) => (spelling && field.path.includes('_') ? { ...field, spelling } : field));
}

/** True if a field inside of `holder` can have the path `path`. Both are in the library's spelling. */
export function isInside(path: string, holder: string, spelling: Spelling | undefined): boolean {
  return path.startsWith(holder) && path[holder.length] === (spelling === 'exported' ? '_' : '.');
}

/** The values of all fields that the library writes as `name`. */
export function valuesNamed(data: object, name: string, spelling: Spelling): unknown[] {
  const values: unknown[] = [];
  // The loop also visits the entries that are added while it runs. It visits each object of the record at most once.
  const open = [{ holder: data, before: '' }];
  for (const { holder, before } of open) {
    for (const [key, value] of Object.entries(holder)) {
      const path = spelt(before + key, spelling);
      if (path === name) values.push(value);
      else if (typeof value === 'object' && value !== null && isInside(name, path, spelling))
        open.push({ holder: value, before: `${before}${key}.` });
    }
  }
  return values;
}
