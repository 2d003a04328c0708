/** LightGBM writes `_` for each space in the name of a column: its `Loan_Amount` may be the field `Loan Amount`. */
import { LazyData, type ProposalData } from '../proposals.ts';
import { type Field, FieldReader, type Refusal, type Row, type Unread } from './fields.ts';

export function withoutSpaces(name: string): string {
  return name.replaceAll(' ', '_');
}

/** A field with exactly the model's name comes first. */
export class SpacedNameReader extends FieldReader {
  constructor(fields: readonly Field[], refusal?: Refusal) {
    super(
      fields.map((field) => (field.path.includes('_') ? { ...field, spelling: 'withoutSpaces' } : field)),
      refusal,
    );
  }

  override missing(item: ProposalData): Unread[] {
    return super.missing(withAliases(item));
  }

  override read(item: ProposalData): Row | null {
    return super.read(withAliases(item));
  }
}

function withAliases(item: ProposalData): ProposalData {
  const spaced = Object.keys(item.data).filter((name) => name.includes(' '));
  if (spaced.length === 0) return item;
  const aliases = Object.fromEntries(spaced.map((name) => [withoutSpaces(name), item.data[name]]));
  return new LazyData(item.kind, { ...aliases, ...item.data }, () => item.text);
}
