/** Gives the values of the reader to the CEL library. Each field is copied once for a record, however many rules read it. */
import { type CelInput, type CelMap, celMap } from '@bufbuild/cel';
import { MAX_BODY_BYTES } from '../../protocol/constants.ts';
import type { Column } from '../column.ts';
import { type DeclaredField, declaredAt } from '../declared-fields.ts';
import type { ReadRecord, RecordReader } from '../reader.ts';
import { type Data, isAbsent, plainText, Unusable } from '../values.ts';
import { MAX_INPUT_PARTS, MAX_STEP_SHARES } from './limits.ts';

const TOO_MANY_PARTS = new Unusable(`has more than ${MAX_INPUT_PARTS} lists and objects`);

export interface Input {
  /** Undefined for an absent field. */
  readonly value: CelInput | Unusable | undefined;
  /** True if a text in it differs from its plain form. */
  readonly isUntidy: boolean;
}

/** One record, with its texts as they were written. */
export class Inputs {
  readonly #record: ReadRecord;
  readonly #innerReader: RecordReader;
  readonly #fields = new Map<string, Input>();
  #shares: number | undefined;
  /** The objects of the record, by their copies. */
  #objects:
    | Map<CelMap, { readonly data: Data; readonly declared: DeclaredField | undefined; read?: ReadRecord }>
    | undefined;

  /** `innerReader` reads objects that have no fixed path, such as those of a loop. */
  constructor(record: ReadRecord, innerReader: RecordReader) {
    this.#record = record;
    this.#innerReader = innerReader;
  }

  get declared(): RecordReader['declared'] {
    return this.#record.reader.declared;
  }

  /** See {@link MAX_STEP_SHARES}. */
  get shares(): number {
    this.#shares ??= Math.floor(JSON.stringify(this.#record.data).length / MAX_BODY_BYTES) || 1;
    return Math.min(this.#shares, MAX_STEP_SHARES);
  }

  field(column: Column<'value'>): Input {
    let input = this.#fields.get(column.path);
    if (input === undefined) {
      input = this.#inputOf(this.#record.value(column), this.declared && declaredAt(this.declared, column.path));
      this.#fields.set(column.path, input);
    }
    return input;
  }

  /** True if the schema allows an object in its place, and no list. */
  isDeclaredObject(map: CelMap): boolean {
    const types = this.#objects?.get(map)?.declared?.types;
    return types?.includes('object') === true && !types.includes('array');
  }

  /** True if the schema names this field of an object. */
  declares(map: CelMap, key: string): boolean {
    return this.#objects?.get(map)?.declared?.inner.has(key) === true;
  }

  /** Undefined for a map that the condition has made. */
  objectOf(map: CelMap): ReadRecord | undefined {
    const object = this.#objects?.get(map);
    if (object !== undefined) object.read ??= this.#innerReader.of(object);
    return object?.read;
  }

  /** Objects become maps, because the library takes an object with `$typeName` for a protobuf message. */
  #inputOf(value: unknown, outermost: DeclaredField | undefined): Input {
    if (value === undefined || typeof value === 'number' || value instanceof Unusable)
      return { value, isUntidy: false };
    let isUntidy = false;
    const textOf = (text: string): string => {
      isUntidy ||= plainText(text) !== text;
      return text;
    };
    const open: (readonly [
      from: object,
      to: CelInput[] | Map<string, CelInput>,
      declared?: DeclaredField | undefined,
    ])[] = [];
    const begun = (inner: unknown, field: DeclaredField | undefined): CelInput => {
      const declared = field?.isOpen ? undefined : field;
      if (typeof inner === 'string') return textOf(inner);
      if (typeof inner !== 'object' || inner === null) return inner as CelInput;
      const to = Array.isArray(inner) ? [] : new Map<string, CelInput>();
      open.push([inner, to, declared]);
      if (Array.isArray(to)) return to;
      const map = celMap(to);
      this.#objects ??= new Map();
      this.#objects.set(map, { data: inner as Data, declared });
      return map;
    };
    const input = begun(value, outermost);
    // The loop also visits the entries that are added while it runs.
    for (const [from, to, declared] of open) {
      for (const [name, inner] of Array.isArray(from) ? from.entries() : Object.entries(from)) {
        if (open.length > MAX_INPUT_PARTS) return { value: TOO_MANY_PARTS, isUntidy: false };
        const copy = begun(inner, declared?.inner.get(String(name)) ?? declared?.rest);
        if (Array.isArray(to)) to.push(copy);
        else if (!isAbsent(copy)) to.set(textOf(String(name)), copy);
      }
    }
    return { value: isAbsent(input) ? undefined : input, isUntidy };
  }
}
