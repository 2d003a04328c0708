import { PqError } from '../common/errors.ts';

/** The error for a model that a program in JavaScript makes with `new`. `calls`: the right ways. */
export function madeWithNew(type: string, calls: string): PqError {
  return new PqError('MODEL_INVALID', `new ${type}(…) makes no model: write ${calls}.`, { type });
}
