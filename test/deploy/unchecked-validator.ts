/** Makes a validator a liar that sends and approves proposals without checking them. Load it with `node --import`, before `pq` from source. */
import { Checks } from '../../src/node/drive/checks.ts';

Checks.prototype.submitted = () => null;
Checks.prototype.proposal = () => null;
