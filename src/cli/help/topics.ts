/** The part of each command's help that a newcomer needs. */

export interface Topic {
  /** One line for the list of commands, and the default description. Without it, the command must be loaded for its description. */
  readonly summary?: string;
  /** The words after the command's name. A group of commands has the example of its first topic. */
  readonly example?: string;
  /** The short help explains these options, the required ones and those of the example, and only names the rest. Default: it explains all. */
  readonly usual?: readonly string[];
  /** The short list of commands only names it. */
  readonly isRare?: boolean;
}

const API = ['--profile', '--home', '--api', '--api-token-file'];
const CHANGES = ['--join', '--leave', '--rotate'];

/** The keys are the words that name a command. */
export const TOPICS: Readonly<Record<string, Topic>> = {
  demo: { summary: 'let four validators decide on sample payments', example: '--count 200' },
  testnet: { summary: 'run a development network in the background' },
  'testnet start': {
    example: '--model examples/loan.json',
    usual: [
      '--policy',
      '--member',
      '--reject',
      '--rules',
      '--windows',
      '--schema',
      '--plugin',
      '--review',
      '--first-port',
    ],
  },
  'testnet init': { example: '--validators 7', usual: ['--first-port', '--pooled', '--force'] },
  'testnet stop': { example: '' },
  'testnet status': { example: '--json' },
  'testnet kill': { example: '4' },
  'testnet pause': { example: '4' },
  'testnet resume': { example: '4' },
  node: {
    summary: 'run one validator of a development network',
    example: '--node 1 --port 5001',
    usual: ['--validators', '--home', '--verbose'],
  },
  client: {
    summary: 'send sample payments as signed transfers',
    example: '--endpoint localhost:5001',
    usual: ['--file', '--proof'],
  },
  learn: {
    summary: 'let members learn one model from a table',
    example: 'labels.csv --kind loan --out learned.json',
    usual: ['--label', '--by', '--members', '--liars', '--forests'],
  },
  sim: { isRare: true, summary: 'simulate networks with faults and liars', example: '--seeds 1..10' },
  bench: { summary: 'compare WebAssembly with TypeScript' },
  'bench wasm': { example: '' },

  model: { summary: 'check, try and reload models, also language models' },
  'model check': { example: 'examples/fraud.onnx' },
  'model score': { example: 'model.txt labelled.csv', usual: ['--label', '--expect', '--windows', '--history'] },
  'model calibrate': { example: 'model.onnx labelled.csv', usual: ['--label', '--windows', '--history'] },
  'model features': {
    example: 'history.csv --windows windows.json',
    usual: ['--input', '--model', '--label', '--label-delay'],
  },
  'model reload': { example: '--home alice --dry-run' },
  schema: {
    isRare: true,
    summary: 'write a first JSON Schema for a table',
    example: 'history.csv --without ref --out card.schema.json',
    usual: ['--label', '--windows', '--text'],
  },
  policy: { summary: 'test a policy, or show what a change lets through' },
  'policy test': { example: 'alice', usual: ['--json', '--tests', '--models', '--rules', '--windows'] },
  'policy diff': { example: 'alice next last-week.csv', usual: ['--kind', '--history', '--out', '--json'] },
  'policy show': { example: '3f9a51c07be2d684 --home alice', usual: ['--out', '--json'] },
  rehearse: {
    summary: 'find thresholds, and try a policy on a table',
    example: 'labelled.csv --member alice.txt --member bob.txt',
    usual: ['--policy', '--rules', '--windows', '--label', '--false-alarms', '--reviews'],
  },
  propose: {
    summary: 'let the network decide on each row of a table',
    example: 'today.csv --key ref --home alice --out decisions.csv',
    usual: [...API, '--kind', '--brief', '--genesis', '--proofs'],
  },
  decision: { isRare: true, example: 'ID --home alice', usual: [...API, '--wait', '--proof'] },
  decisions: {
    summary: 'list or follow the final decisions',
    example: '--home alice --decision rejected --since 1d',
    usual: [...API, '--kind', '--key', '--follow', '--records'],
  },
  explain: { summary: 'show why a validator voted as it did', example: '--kind card --key P-2 --home alice' },
  review: { summary: 'list, show and answer the cases of undecided records' },
  'review list': { example: '--home alice --unanswered' },
  'review show': { example: '--kind card --key P-4 --home alice' },
  'review approve': { example: 'ID --home alice --note "The customer has confirmed it."' },
  'review reject': { example: 'ID --home alice --note "The card is stolen."' },
  report: {
    isRare: true,
    summary: 'tell a node the correct decisions',
    example: 'chargebacks.csv --key ref --home alice',
    usual: [...API, '--kind', '--label', '--all', '--publish'],
  },
  windows: { isRare: true, summary: 'import history into windows, or show them' },
  'windows import': {
    example: 'history.csv --key ref --label label --home alice',
    usual: [...API, '--kind', '--time'],
  },
  'windows show': { example: 'customer=C-17 --home alice' },
  mask: { isRare: true, summary: 'show masked records as other members get them' },
  'mask table': { example: 'history.csv --key ref --home alice', usual: ['--kind', '--label'] },
  'mask schema': { example: '--home alice' },
  hallucinations: { isRare: true, summary: 'show the states of the shared models', example: '--home alice' },

  init: {
    summary: 'make the home of a new validator',
    example: '--home alice --name alice --address alice.example:5001 --api alice.example:8080',
  },
  genesis: { summary: 'make or show the document that defines a network' },
  'genesis create': { example: 'alice/validator.json bob/validator.json --chain loans' },
  'genesis show': { example: 'genesis.json' },
  start: {
    summary: 'run the validator of a home',
    example: '--home alice --genesis genesis.json --policy v1',
    usual: ['--models', '--api', '--listen', '--password-file'],
  },
  status: { summary: 'show the state of a running validator', example: '--home alice' },
  doctor: {
    summary: 'check a home, and say how to repair it',
    example: '--home alice',
    usual: ['--json'],
  },
  clock: { isRare: true, summary: 'confirm the time of a validator' },
  'clock confirm': { example: '--home alice --now 2030-01-31T14:05Z' },
  config: { isRare: true, summary: 'print the settings of a home', example: '--home alice', usual: ['--json'] },
  clients: { isRare: true, summary: 'manage the tokens of programs and people' },
  'clients add': { example: 'shop --out shop.json --home alice', usual: ['--role', '--scope', '--kinds'] },
  'clients change': { example: 'shop --new-token --keep-old --home alice' },
  'clients assign': { example: 'shop --kind loan --file keys.txt --home alice' },
  'clients list': { example: '--home alice' },
  'clients remove': { example: 'shop --home alice' },
  keys: { summary: 'show, change or export the keys of a validator' },
  'keys rotate': { example: '--home alice', usual: ['--to', '--endpoint', '--password-file'] },
  'keys show': { example: '--home alice' },
  'keys export': { example: '--home alice --out alice.keys' },
  'keys import': { example: 'alice.keys --home alice' },
  'keys certificate': { example: '--home alice' },
  'keys hand-over': { example: '--home alice-2 --from alice' },
  signer: { isRare: true, summary: 'keep the signing key in another process or an HSM' },
  'signer init': { example: '--home signer' },
  'signer start': { example: '--home signer --listen unix:signer.sock' },
  committee: { summary: 'show or change the members' },
  'committee show': { example: '--home alice' },
  'committee chain': { example: '--home alice --out epochs.bin' },
  'committee evidence': { example: '--home alice --out evidence' },
  'committee propose': { example: '--home alice --join erin-keys.json', usual: [...CHANGES, '--dry-run'] },
  'committee approve': { example: '--home bob --join erin-keys.json --propose', usual: [...CHANGES, '--propose'] },
  'committee consent': {
    example: '--home erin --out erin-keys.json --endpoint alice.example:5001 --genesis genesis.json',
  },
  audit: { isRare: true, summary: 'print who changed what at a validator', example: '--home alice' },
  backup: { summary: 'copy the keys, settings and data of a validator', example: '--home alice --out backup/alice' },
  store: { isRare: true, summary: 'check or export the store of a stopped validator' },
  'store check': { example: '--home alice' },
  'store export': { example: '--home alice --out commits.ndjson' },
  'store give-up': { example: '--home alice' },
  recover: { isRare: true, summary: 'continue a network whose members have lost data' },
  'recover report': { example: '--home alice --out alice-report.json' },
  'recover plan': {
    example: 'alice-report.json bob-report.json --home alice --rotate carol=consent.json --out plan.json',
  },
  'recover show': { example: 'plan.json --home bob' },
  'recover sign': { example: 'plan.json --id ID --home bob' },
  'recover apply': { example: 'plan.json --home bob' },
  'recover cancel': { example: '--home bob' },

  verify: { summary: 'check answers, proofs or a period offline', example: 'answer.json --genesis genesis.json' },
  proof: {
    isRare: true,
    summary: 'write a decision or a period with its proof',
    example: 'ID --home alice --out answer.json',
  },
  checkpoint: {
    isRare: true,
    summary: 'write a file that fixes all sealed decisions',
    example: '--home alice --out checkpoint.json',
  },

  completion: { isRare: true, summary: 'print a script that completes commands in a shell', example: 'bash' },
  version: { isRare: true, summary: 'print the versions of package, protocol and runtime', example: '--json' },
  help: { summary: 'explain all commands, or all options of one', example: 'testnet start' },
};
