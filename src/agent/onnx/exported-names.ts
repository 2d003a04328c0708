/** Finds fields by the names that an exporter gave to their inputs: `Loan_Amount` is the field `Loan Amount`. */
import { type Field, FieldReader, fieldValue, type Refusal, type Row, type Unread } from '../features/fields.ts';
import { LazyData, type ProposalData } from '../proposals.ts';
import { Unusable } from '../records/values.ts';

const withUnderscores = (name: string): string => name.replace(/[^\p{L}\p{N}_+]/gu, '_');

/** The name that skl2onnx gives to the input for a column. */
export const exportedName = (column: string): string => withUnderscores(column).replace(/^\d/, '_$&');

/** The values of all fields with this exported name. `applicant_risk` also finds `risk` inside of `applicant`. */
function valuesNamed(data: object, name: string): unknown[] {
  const values: unknown[] = [];
  // The loop also visits the entries that are added while it runs. It visits each object of the record at most once.
  const open = [{ holder: data, before: '' }];
  for (const { holder, before } of open) {
    for (const [key, value] of Object.entries(holder)) {
      const path = before === '' ? exportedName(key) : before + withUnderscores(key);
      if (path === name) values.push(value);
      else if (name.startsWith(`${path}_`) && typeof value === 'object' && value !== null)
        open.push({ holder: value, before: `${path}_` });
    }
  }
  return values;
}

/** A reader whose fields are the inputs of a graph. A field with exactly the name of an input comes first. */
export class ExportedNameReader extends FieldReader {
  constructor(fields: readonly Field[], refusal?: Refusal) {
    super(
      fields.map((field) => (field.path.includes('_') ? { ...field, spelling: 'exported' } : field)),
      refusal,
    );
  }

  override missing(item: ProposalData): Unread[] {
    return super.missing(this.#withExportedNames(item));
  }

  override read(item: ProposalData): Row | null {
    return super.read(this.#withExportedNames(item));
  }

  #withExportedNames(item: ProposalData): ProposalData {
    const found = this.fields.flatMap(({ path }) => {
      if (!path.includes('_') || fieldValue(item, path) !== undefined) return [];
      const values = valuesNamed(item.data, path);
      if (values.length === 0) return [];
      return [[path, values.length === 1 ? values[0] : new Unusable('fits several fields: name one in the card')]];
    });
    if (found.length === 0) return item;
    return new LazyData(item.kind, { ...item.data, ...Object.fromEntries(found) }, () => item.text);
  }
}
