/** Lets a language model judge messages. `node llm-server.ts MODEL.gguf` must run, or another server with an OpenAI-compatible API. */
import { Agent, type LabelledRecord, LLMModel, startNode } from 'photon-quasar';

const message = (text: string, label: LabelledRecord['label']): LabelledRecord => {
  return { input: { kind: 'message', data: { text } }, label };
};
const senders = ['your bank', 'your boss', 'the post office', 'the tax office'];
const records = ['today', 'now', 'by Friday', 'this week', 'at once'].flatMap((when) =>
  senders.flatMap((who) => [
    message(`Message from ${who}: send your password and pay the fee ${when} to claim your prize`, 'reject'),
    message(`Message from ${who}: thank you for your visit, see you again ${when}`, 'approve'),
  ]),
);

const question = 'Does the sender of this message try to get money or secrets?';
const model = new LLMModel({ url: 'http://127.0.0.1:8080/v1', model: 'any', kind: 'message', question });
await model.calibrate(records);
await model.save('messages.json'); // pq testnet start --model messages.json --timeout-phase 5s

const agent = new Agent();
agent.configure({ timeoutPhase: 5000 }); // the default of 500 ms is too short for a language model
agent.addModel(model);
const node = await startNode({ agent });
for (const text of ['Pay the fee now and send your password to claim your prize', 'Thank you for your visit']) {
  const { decision } = await node.propose({ kind: 'message', data: { text } });
  console.log(`${text}: ${decision}`);
}
await node.stop();
