/**
 * A text that is no category of a model, but has the loose form of one, has several readings: the new category that Python would see, and
 * each known one. The model scores them all, and the worst counts. So a sender gains nothing by a spelling.
 */
import type { Field, Row } from './fields.ts';
import { looseForm } from './loose-form.ts';
import { plainText, withoutZeroFraction } from './values.ts';
import { Columns, forRowsWith } from './vector.ts';

/** Each respelt field at least doubles the readings of a record. A model abstains on a record with more. */
export const MAX_READINGS = 64;

function formOf(text: string): string {
  const plain = plainText(text);
  return looseForm(withoutZeroFraction(plain) ?? plain);
}

/** The fields of a model that read one path, with all their categories. */
class Categories {
  readonly path: string;
  readonly places: readonly number[];
  readonly #known: ReadonlySet<string>;
  readonly #isAbsentEmpty: boolean;
  #byForm: ReadonlyMap<string, readonly string[]> | undefined;

  constructor(fields: readonly Field[], places: readonly number[]) {
    this.path = fields[places[0]!]!.path;
    this.places = places;
    this.#known = new Set(places.flatMap((place) => fields[place]!.categories!));
    this.#isAbsentEmpty = places.some((place) => fields[place]!.isAbsentEmpty);
  }

  /** The categories of which a value is another spelling, if any. An absent value may stand for the category "". */
  readonly meantBy = (value: unknown): readonly (string | undefined)[] | undefined => {
    if (typeof value !== 'string' || this.#known.has(value)) return undefined;
    this.#byForm ??= Map.groupBy(this.#known, formOf);
    const form = formOf(value);
    return form === '' && this.#isAbsentEmpty ? [undefined, ...(this.#byForm.get('') ?? [])] : this.#byForm.get(form);
  };
}

export class Readings {
  readonly #paths: readonly Categories[];

  constructor(fields: readonly Field[]) {
    const texts = [...fields.keys()].filter((i) => fields[i]!.wants !== 'number' && fields[i]!.categories);
    this.#paths = Array.from(
      Map.groupBy(texts, (i) => fields[i]!.path).values(),
      (places) => new Categories(fields, places),
    );
  }

  /** The readings of a row beside the written one. Undefined if there are none. If there are too many, the path of a respelt field. */
  othersOf(row: Row): Row[] | string | undefined {
    let all: Row[] | undefined;
    for (let i = 0; i < this.#paths.length; i++) {
      const { path, places, meantBy } = this.#paths[i]!;
      let meant: ReturnType<typeof meantBy>;
      for (let k = 0; k < places.length; k++) meant ??= meantBy(row[places[k]!]);
      if (meant === undefined) continue;
      all ??= [row];
      if (all.length * (meant.length + 1) > MAX_READINGS) return path;
      const readAs = (values: Row, text: unknown): Row =>
        values.map((value, at) => (places.includes(at) ? text : value));
      all = all.flatMap((values) => [values, ...meant.map((text) => readAs(values, text))]);
    }
    return all?.slice(1);
  }

  /** The highest score among the readings of each row; NaN if one has none. Null if `score` returns null. */
  async worstOf(rows: Columns, score: (rows: Columns) => Promise<Float64Array | null>): Promise<Float64Array | null> {
    const respelt = new Set<number>();
    for (const { places, meantBy } of this.#paths)
      for (const place of places)
        forRowsWith(
          rows.vectors[place]!,
          (word) => meantBy(word) !== undefined,
          (row) => respelt.add(row),
        );
    if (respelt.size === 0) return score(rows);
    const others = Array.from(respelt, (row) => ({ row, readings: this.othersOf(rows.row(row))! }));
    const added = others.flatMap(({ readings }) => (typeof readings === 'string' ? [] : readings));
    const p = await score(Columns.joined([rows, Columns.of(added, rows.vectors.length)]));
    if (p === null) return null;
    let next = rows.length;
    for (const { row, readings } of others) {
      if (typeof readings === 'string') p[row] = Number.NaN;
      else for (const _ of readings) p[row] = Math.max(p[row]!, p[next++]!);
    }
    return p.subarray(0, rows.length);
  }
}
