/** The `where` of a window. It reads only the record, so a window that is filled again gets the same counts. */
import { isPqError } from '../../errors.ts';
import type { Field } from '../fields.ts';
import type { ReadRecord } from '../reader.ts';
import { MAX_RULE_STEPS } from '../rules/limits.ts';

/** Plain data, because a policy is stored and sent as JSON. */
export interface Filter {
  readonly text: string;
  readonly fields: readonly Field[];
}

/** A text says why the condition cannot be computed. */
export type FilterTest = (record: ReadRecord) => boolean | string;

/** A text names a mistake, and continues the word `where`. */
export type FilterCompiler = (text: string) => Filter | string;

const tests = new WeakMap<Filter, FilterTest>();

/** Loads the CEL library. */
export async function loadFilterCompiler(): Promise<FilterCompiler> {
  const { Compiler } = await import('../rules/conditions.ts');
  return (text) => {
    const compiler = new Compiler(new Map(), []);
    try {
      const { fields, program } = compiler.compile('where', text);
      const filter = { text, fields };
      tests.set(
        filter,
        (record) =>
          program.quick?.(record) ?? program.test(compiler.inputsOf(compiler.read(record)), MAX_RULE_STEPS, true),
      );
      return filter;
    } catch (error) {
      if (!isPqError(error, 'CONFIG_RULE')) throw error;
      return (error.cause as Error).message.replace('the setting lists has none', 'a window reads no lists');
    }
  };
}

/** `filter` must have been compiled in this process. */
export function testOf(filter: Filter): FilterTest {
  return tests.get(filter)!;
}
