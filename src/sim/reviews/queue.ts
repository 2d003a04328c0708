import type { ReviewPage } from '../../client/review.ts';
import { orUndefined } from '../../node/or-undefined.ts';
import type { SimValidator } from '../validator.ts';

/** The queue of reviews as a person at a member sees it. Undefined while its node is down, or waits for a part of its archive. */
export function queueAt({ node }: SimValidator): ReviewPage | undefined {
  return orUndefined(() => node?.service.reviews.list(), 'NODE_STARTING');
}
