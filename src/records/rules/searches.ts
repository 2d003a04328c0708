/** Tests for the values that a condition looks for. They tell whether it is about the keys of an object. */
import type { CelValue } from '@bufbuild/cel';
import type { RE2JS } from '@bufbuild/re2';
import { plainText } from '../values.ts';
import type { Lookup } from './entry-list.ts';
import { type Meter, stepsFor } from './meter.ts';

export type Search = (value: CelValue, meter: Meter) => boolean;

export function listSearch(list: Lookup): Search {
  return (value, meter) => {
    meter.spend(stepsFor(value));
    return list.has(value) === true;
  };
}

export function patternSearch(pattern: RE2JS): Search {
  return textSearch((text) => pattern.test(text) || pattern.test(text.toLowerCase()), pattern.re2().prog.numInst());
}

/** `call`: the function or operator that compares with the constant. */
export function constantSearch(call: string, constant: string | number): Search {
  const wanted = plainText(String(constant)).toLowerCase();
  if (call === 'contains' || call === 'startsWith' || call === 'endsWith')
    return textSearch((text) => text.toLowerCase()[call === 'contains' ? 'includes' : call](wanted));
  return textSearch((text) => text.toLowerCase() === wanted || (text !== '' && Number(text) === Number(wanted)));
}

/** `cost`: how many times the test goes through a text. */
function textSearch(test: (text: string) => boolean, cost = 1): Search {
  return (value, meter) => {
    meter.spend(1 + cost * stepsFor(value));
    return (typeof value === 'string' || typeof value === 'number') && test(plainText(String(value)));
  };
}
