/** Proves from their texts that a JSON Schema lets no record pass which another one refuses. */
import { isDeepStrictEqual } from 'node:util';
import { isJsonObject } from '../../common/json.ts';

/** A stricter part below one of these may let more records pass. */
const INVERTING = /"(?:not|oneOf|if|maxContains|unevaluated\w+)":/;
const NOTES = /^(?:title|description|\$comment|examples?|default|deprecated|x-.*)$/s;
/** These only restrict a record, whatever stands beside them. */
const RESTRICTING =
  /^(?:(?:min|max|exclusiveM)\w+|enum|const|pattern|format|required|type|multipleOf|uniqueItems|additionalProperties)$/;

/** False if it is not proven. */
export function isNarrower(next: unknown, old: unknown): boolean {
  return !INVERTING.test(JSON.stringify(old)) && isNarrowerPart(next, old);
}

/** The recursion is as deep as the operator's schema. */
function isNarrowerPart(next: unknown, old: unknown): boolean {
  if (next === false || old === true || isDeepStrictEqual(next, old)) return true;
  if (!isJsonObject(next) || !isJsonObject(old)) return false;
  // A newly declared field escapes this keyword.
  const isOpen = (old.additionalProperties ?? true) === true;
  return Object.keys({ ...old, ...next }).every((keyword) => {
    const own: unknown = next[keyword];
    const before: unknown = old[keyword];
    if (NOTES.test(keyword) || isDeepStrictEqual(own, before)) return true;
    if (own === undefined) return false;
    if (keyword === 'properties')
      return (isOpen || keysOf(own).isSubsetOf(keysOf(before))) && hasNarrowerParts(own, before);
    if (before === undefined) return keyword !== 'minContains' && RESTRICTING.test(keyword);
    return isTighter(keyword, own, before);
  });
}

/** Compares two different values of a keyword. */
function isTighter(keyword: string, own: unknown, before: unknown): boolean {
  if (keyword === '$defs' || keyword === 'definitions') return hasNarrowerParts(own, before);
  // The bounds of a number also hold for a text beside it, so no choice may be dropped.
  if (keyword === 'anyOf')
    return (
      listOf(own).length === listOf(before).length &&
      listOf(own).every((part, i) => isNarrowerPart(part, listOf(before)[i]))
    );
  if (keyword === 'items' || keyword === 'additionalProperties') return isNarrowerPart(own, before);
  if (keyword === 'required') return new Set(listOf(own)).isSupersetOf(new Set(listOf(before)));
  if (keyword === 'enum' || keyword === 'type') return new Set(listOf(own)).isSubsetOf(new Set(listOf(before)));
  if (typeof own !== 'number' || typeof before !== 'number') return false;
  return /^(?:min|exclusiveMin)/.test(keyword) ? own > before : /^(?:max|exclusiveMax)/.test(keyword) && own < before;
}

function hasNarrowerParts(next: unknown, old: unknown = {}): boolean {
  if (!isJsonObject(next) || !isJsonObject(old)) return false;
  return Object.entries(old).every(([name, part]) => Object.hasOwn(next, name) && isNarrowerPart(next[name], part));
}

const keysOf = (parts: unknown): Set<string> => new Set(Object.keys(parts ?? {}));
const listOf = (value: unknown): unknown[] => [value].flat();
