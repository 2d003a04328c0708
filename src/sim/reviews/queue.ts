import type { ReviewPage } from '../../client/review.ts';
import { isPqError } from '../../errors.ts';
import type { SimValidator } from '../validator.ts';

/** The queue of reviews as a person at a member sees it. Undefined while its node is down, or waits for a part of its archive. */
export function queueAt({ node }: SimValidator): ReviewPage | undefined {
  try {
    return node?.service.reviews.list();
  } catch (error) {
    if (isPqError(error, 'NODE_STARTING')) return undefined;
    throw error;
  }
}
