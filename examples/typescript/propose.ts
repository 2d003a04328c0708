/** Submits a record and prints the certified decision. Records go to the first URL, and reads also to the others. */
import { connect } from 'photon-quasar';

const network = await connect(['http://localhost:8101', 'http://localhost:8102']);
const { decision, act } = await network.propose({
  kind: 'order',
  data: { amount: 50, origin: 'wikipedia.org' },
});
console.log(decision, act);
