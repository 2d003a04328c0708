/**
 * A member of a development network in a process of its own. It trains the network's models, or lies about them. The argument is JSON. The
 * process says `{ address }` when it runs, and waits for a message. Then it tells each state that learns, and which state is in force
 * after the network decided on the first one that could come into force.
 */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { kernelsFor } from '../../src/app/learning/evidence.ts';
import {
  ADOPTION_KIND,
  GRADIENT_KIND,
  LEARNING_CONTEXT,
  type LearningBody,
  learningDigest,
  learningProposal,
} from '../../src/app/learning/learning-format.ts';
import type { SharedModelSpec } from '../../src/app/learning/model-spec.ts';
import { ADOPTION_ROUNDS } from '../../src/app/learning/shared-model.ts';
import { type Client, connectQzmq } from '../../src/client.ts';
import { fromHex } from '../../src/common/bytes.ts';
import { withConsensus } from '../../src/home/new-genesis.ts';
import { Agent, startNode } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal } from '../../src/protocol/blocks/proposal.ts';
import { chainIdOf } from '../../src/protocol/committee/genesis.ts';
import { devnetGenesis, devnetIdentity, devnetSeed } from '../../src/validator/devnet.ts';
import { seeded } from '../support/random.ts';

interface Options {
  readonly index: number;
  readonly home: string;
  readonly peers: readonly string[];
  readonly models: readonly SharedModelSpec[];
  /** Sends every peer another gradient, and no true one. */
  readonly lies: boolean;
}

/** Members propose a good state a second after they know it, and usually adopt it within moments. */
const ADOPTED_WITHIN_MS = 3_000;
/** The last honest member sits out so many rounds. They need the liar, whose gradients otherwise come too late for most rounds. */
const ROUNDS_WITH_LIES = 6;

const { index, lies, models, ...options } = JSON.parse(process.argv[2]!) as Options;
const random = seeded(index + 1);
const agent = new Agent();
agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
const node = await startNode({ agent, ...options, seed: devnetSeed(index), signer: 'wasm' });
const clients: Client[] = [];
process.once('disconnect', () => {
  for (const client of clients) void client.close();
  void node.stop();
});
const genesis = withConsensus(devnetGenesis(4, models), 3);
const kernels = loadKernels();
if (lies) for (const peer of options.peers) clients.push(await connectQzmq(peer, genesis));
process.send?.({ address: node.address });
// Until all members run.
await once(process, 'message');

function label(): void {
  for (let i = 1; i <= 200; i++) {
    const isBad = random.below(2) === 1;
    const data = { origin: `${isBad ? 'wallet-' : ''}${random.below(1_000_000)}.example` };
    node.addTrainingData({ input: { kind: 'transaction', data }, label: isBad ? 'reject' : 1 });
    // Four of five labels of loans are wrong. The fifth of each label is held out.
    const isRejected = i % 2 === 0;
    const amount = isRejected === (Math.ceil(i / 2) % 5 === 0) ? 100 : 0;
    node.addTrainingData({ input: { kind: 'loan', data: { amount } }, label: isRejected ? 'reject' : 1 });
  }
}

const codecs = models.map((spec) => kernelsFor(kernels, spec, 1));
const seen: Uint8Array[] = [];
const told = new Map<string, string>();
setInterval(() => {
  for (const [at, spec] of models.entries()) {
    const { head } = node.sharedMemory().get(spec.name)!;
    const { hash, round, contributors } = head;
    const last = told.get(spec.name);
    if (hash === last) continue;
    told.set(spec.name, hash);
    process.send?.({ model: spec.name, hash, round, contributors });
    if (round >= ADOPTION_ROUNDS && !told.has(`${spec.name} adoption`)) {
      told.set(`${spec.name} adoption`, hash);
      void tellAdoption(at, spec.name);
    }
    for (const client of clients) void lie(client, at, hash);
  }
}, 20);

const firstRounds = () =>
  models.flatMap(({ name }, at) => {
    const { head } = node.sharedMemory().get(name)!;
    return head.round < ROUNDS_WITH_LIES ? [{ at, hash: head.hash }] : [];
  });
while (index >= 2 && firstRounds().length > 0) {
  await delay(250);
  // All lies about a state may be refused.
  for (const { at, hash } of firstRounds()) for (const client of clients) void lie(client, at, hash);
}
if (!lies) label();

/** Waits until another state is in force. If that takes long, it asks the members to adopt the learned one, and tells their decision too. */
async function tellAdoption(at: number, model: string): Promise<void> {
  const learned = node.hallucinations().find((state) => state.model === model && state.round === ADOPTION_ROUNDS)!;
  const inForce = () => node.sharedMemory().get(model)!.inForce;
  const untilMs = Date.now() + ADOPTED_WITHIN_MS;
  while (inForce().round === 0 && Date.now() < untilMs) await delay(20);
  let decision: string | null = null;
  if (inForce().round === 0) {
    const own = await connectQzmq(node.address, genesis);
    const proposal = await signed({ kind: ADOPTION_KIND, model: at, state: fromHex(learned.hash) }, 30_000);
    ({ decision } = (await own.submit([proposal])[0]!.decided).decision);
    own.close();
  }
  process.send?.({ model, decision, learned: learned.hash, inForce: inForce().hash });
}

/** The proposal of this member with its signature. It expires after so many milliseconds. */
async function signed(body: LearningBody, lastsMs: number): Promise<Uint8Array> {
  const proposal = learningProposal(body, index, Date.now() + lastsMs);
  const digest = learningDigest(kernels, chainIdOf(kernels, genesis), proposal);
  const signature = await devnetIdentity(index).signing.sign(digest, LEARNING_CONTEXT);
  return encodeProposal({ ...proposal, signature });
}

/** Numbers as great as can be, no numbers, any bytes at all, the wrong length, and what it sent before. */
async function lie(client: Client, model: number, hash: string): Promise<void> {
  const { network, aggregator } = codecs[model]!;
  const { codeBytes } = aggregator;
  const { parameters } = network;
  const any = Uint8Array.from({ length: codeBytes }, () => random.below(256));
  const huge = new Uint8Array(codeBytes).fill(127).fill(33, 0, codeBytes - parameters);
  const small = aggregator.encode(Float32Array.from({ length: parameters }, () => random.below(100) - 50));
  const notNumbers = new Uint8Array(new Float32Array(parameters).fill(Number.NaN).buffer, 0, codeBytes);
  const codes = [huge, small, any, any.subarray(1), notNumbers, ...seen.slice(-1)];
  const code = codes[random.below(codes.length)]!;
  seen.push(code);
  const proposal = await signed({ kind: GRADIENT_KIND, model, state: fromHex(hash), code }, 10_000);
  for (const { acknowledged, decided, certified } of client.submit([proposal])) {
    // Most of it is refused.
    for (const promise of [acknowledged, decided, certified]) promise.catch(() => undefined);
  }
}
