/** Runs the TypeScript verifier on the cases of standard input, and prints the proved act or the error code of each. */
import { json } from 'node:stream/consumers';
import { openVerifier } from '../../build/verify.js';

const { genesis, epochs, cases } = await json(process.stdin);
const verifier = await openVerifier(genesis);
if (epochs !== '') await verifier.follow(Buffer.from(epochs, 'base64'));
for (const { answer, record } of cases) {
  try {
    const { verified, act } = await verifier.verifyAnswer(answer, record ? { record } : {});
    console.log(verified ? act : 'INCOMPLETE');
  } catch (error) {
    console.log(error.name === 'PqError' ? `REFUSED ${error.code}` : `CRASHED ${JSON.stringify(error.stack)}`);
  }
}
