/** Submits a record and prints the certified decision. With several URLs the next node is asked when one is gone. */
import { connect } from 'photon-quasar';

const network = await connect(['http://localhost:8101', 'http://localhost:8102']);
const { decision, act } = await network.propose({
  kind: 'order',
  data: { amount: 50, origin: 'wikipedia.org' },
});
console.log(decision, act);
