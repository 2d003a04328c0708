/** Submits a record and prints the certified decision. With several URLs the next node is asked when one is gone. */
import { connect } from 'photon-quasar';

// With vetoes, give `failover: false`, because another member does not apply them.
const network = await connect(['http://localhost:8101', 'http://localhost:8102'], { failover: true });
const { decision, act } = await network.propose({
  kind: 'order',
  data: { amount: 50, origin: 'wikipedia.org' },
});
console.log(decision, act);
