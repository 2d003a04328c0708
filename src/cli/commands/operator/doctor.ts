/** `pq doctor`: checks the home of a validator, and names the command that solves each problem. It changes nothing. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { createServer, type ListenOptions } from 'node:net';
import type { Command } from 'commander';
import { sendDoubtsTo, uncomparedNotes } from '../../../agent/model-doubt.ts';
import { readTlsFiles } from '../../../api/tls.ts';
import { recordBytesIn, sharedModelsIn } from '../../../app/terms.ts';
import { fromHex, toHex } from '../../../common/bytes.ts';
import { isPqError } from '../../../common/errors.ts';
import { harmless, shellWord } from '../../../common/format.ts';
import { type Identity, MASTER_SEED_BYTES, nodeIdOf, type StoredKeys } from '../../../crypto/identity.ts';
import { parseKeystore } from '../../../crypto/keystore-format.ts';
import { type Expiry, expiryWarning } from '../../../crypto/tls-files.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { checkHome } from '../../../home/check-home.ts';
import { readGenesis, readHomeKeys } from '../../../home/home.ts';
import { knownTerms } from '../../../home/known-terms.ts';
import { requireNoRefusedMask } from '../../../home/mask-notes.ts';
import { hasAgreedKeys } from '../../../home/next-keys.ts';
import { loadKernels } from '../../../kernels/load.ts';
import { StoredArchive } from '../../../node/archive/stored-archive.ts';
import { refusalText, wantedText } from '../../../node/archive/wanted.ts';
import { requireNoHold } from '../../../node/disaster/hold.ts';
import { checkTimeoutPhase } from '../../../node/drive/time-limit.ts';
import type { NodeMember } from '../../../node/known-network.ts';
import { addressOf, chainFile, knownAddresses, notedMembers } from '../../../node/known-network.ts';
import type { Problem } from '../../../node/problem.ts';
import type { Committee } from '../../../protocol/committee/committee.ts';
import { chainIdOf, type Genesis } from '../../../protocol/committee/genesis.ts';
import { type Endpoint, isWildcard, requireEndpoint } from '../../../qzmq/endpoint.ts';
import { type Greeted, greet } from '../../../qzmq/greet.ts';
import { policyAdvice } from '../../../records/policy-check.ts';
import { isPrivate } from '../../../store/keystore.ts';
import { Agent } from '../../../validator/agent.ts';
import { Checks } from '../../../validator/checks.ts';
import { givenSettings } from '../../../validator/given-settings.ts';
import { Plugins } from '../../../validator/plugins/plugins.ts';
import { requireLastParts } from '../../../validator/policy/sources.ts';
import { changeAtStart, testAtStart } from '../../../validator/policy/tests.ts';
import { apiTlsOf, preflight } from '../../../validator/preflight.ts';
import { parseSettings, type Settings } from '../../../validator/settings.ts';
import { isSignerAddress, openIdentity, type SignerName, signerFallback } from '../../../validator/signer.ts';
import { unlessAmended } from '../../../validator/teaching.ts';
import { EXIT } from '../../exit.ts';
import { tryTeaching } from '../../learning/member.ts';
import { networkOf } from '../../network.ts';
import { examineText } from '../../operator/doctor-text.ts';
import { examineTransfer, isListedBackup } from '../../operator/doctor-transfer.ts';
import { entryOfHome } from '../../operator/entry.ts';
import { listenAddress } from '../../operator/listen-address.ts';
import { requireSamePassword } from '../../operator/next-keys.ts';
import { unlock } from '../../operator/password.ts';
import { addressFile } from '../../operator/running.ts';
import { addSettings } from '../../operator/settings.ts';
import { upgradeSteps } from '../../operator/upgrade-steps.ts';
import { Terminal } from '../../ui/terminal.ts';
import { switchAdviceOf, troubleOf } from './status.ts';

/** Minimum of free disk space. The log grows by whole segments, and a new snapshot exists beside the old one for a while. */
const MIN_FREE_BYTES = 1024 ** 3;

/** The result of one check. `mend`: the problem and what to do; null if all is well. */
export interface CheckResult extends Pick<Problem, 'about'> {
  readonly mend: string | null;
  /** True if the validator works in spite of the problem. A warning does not change the exit code. */
  readonly isWarning?: true;
}

type Attempt<Value> = { readonly result: CheckResult; readonly value?: Value };

export function addDoctorCommand(program: Command): void {
  addSettings(program.command('doctor'))
    .description('check the home of a validator, and say how to repair it; exit code 1 if something is wrong')
    .requiredOption('--home <folder>', 'home that pq init made')
    .option('--json', 'print JSON')
    .action(async (options: { readonly home: string; readonly json?: boolean } & Readonly<Record<string, unknown>>) => {
      const terminal = new Terminal(process.stdout, process.env);
      const results = await examine(options.home, () =>
        parseSettings(givenSettings(options.home, options, process.env)),
      );
      results.push(...(await examineLastParts(options.home, options, results)));
      results.push(...(await examineText(options.home, options, results)));
      process.exitCode = results.some(({ mend, isWarning }) => mend !== null && !isWarning) ? EXIT.NEGATIVE : EXIT.OK;
      if (options.json === true) return terminal.line(JSON.stringify(results, null, 2));
      for (const { about, mend, isWarning } of results) {
        const problem = isWarning ? terminal.paint('yellow', 'warn ') : terminal.paint('red', 'wrong');
        const sign = mend === null ? terminal.paint('green', 'well ') : problem;
        terminal.advice(`${sign}  ${harmless(mend === null ? about : `${about}: ${mend}`)}`);
      }
    });
}

export async function examine(home: string, settingsOf: () => Settings): Promise<CheckResult[]> {
  if (isListedBackup(home)) return examineTransfer(home, {});
  const paths = homePaths(home);
  if (!existsSync(paths.keystore)) {
    // pq init refuses a folder with data.
    const advice = existsSync(paths.data)
      ? `A node of pq testnet needs none, so check it with: pq status --home ${shellWord(home)}. For another validator, see docs/backup.md.`
      : `Make a home with: pq init --home ${shellWord(home)} --name NAME --address HOST:PORT`;
    return [{ about: 'home', mend: `${home} has no keystore. ${advice}` }];
  }
  const parsed = await attempt('settings', settingsOf);
  const settings = parsed.value ?? {};
  const results = [keystoreMode(paths.keystore)];
  // The preflight has the last word on settings that can be parsed.
  if (parsed.value === undefined) results.push(parsed.result);
  results.push(...(await examineTransfer(home, settings)));
  const keys = await examineKeys(home, settings);
  const { value: genesis, result } = await examineGenesis(home);
  results.push(...keys.results, result);
  if (parsed.value !== undefined) results.push(...(await examineSettings(home, settings, genesis)));
  results.push(...(await examineStorage(home)));
  results.push(...(await examineFiles(home, results)));
  const { value: entry, result: ofEntry } = await attempt('validator.json', () => entryOfHome(home));
  results.push(ofEntry);
  if (entry === undefined) return results;
  results.push(...(await examinePorts(home, settings, await listenAddress(settings.listen, entry.endpoint))));
  if (existsSync(addressFile(home))) results.push(...(await examineRunning(home)));
  if (genesis === undefined) return results;
  const { timeoutPhase } = settings;
  // A validator that joins later may not know the voting window yet, so its start only warns.
  if (timeoutPhase !== undefined && genesis.validators.some(({ publicKey }) => publicKey === entry.publicKey)) {
    const openMs = Math.max(genesis.parameters.openMs, (await newestCommittee(home))?.parameters.openMs ?? 0);
    results.push(await check('timeoutPhase', () => checkTimeoutPhase(timeoutPhase, openMs)));
  }
  const ofNetwork = await examineNetwork(home, genesis, entry, keys.identity);
  // Settings that cannot be read may well name a password file.
  return [...results, ...ofNetwork.filter(({ about }) => about !== 'clock' || parsed.value !== undefined)];
}

/** It only warns, because an operator may well run the doctor without the flags of the start. */
async function examineLastParts(
  home: string,
  options: Readonly<Record<string, unknown>>,
  known: readonly CheckResult[],
): Promise<CheckResult[]> {
  if (known.some(({ about, mend }) => about === 'settings' && mend !== null)) return [];
  const { result } = await attempt('a start with these flags', () =>
    requireLastParts(home, givenSettings(home, options, process.env)),
  );
  return result.mend === null ? [] : [{ ...result, isWarning: true }];
}

/** An error with a code becomes the result, and there is no value then. */
async function attempt<Value>(about: string, read: () => Value | Promise<Value>): Promise<Attempt<Value>> {
  try {
    return { value: await read(), result: { about, mend: null } };
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error;
    return { result: { about, mend: error.message } };
  }
}

/** `look` returns or throws the problem. */
async function check(about: string, look: () => unknown): Promise<CheckResult> {
  const { value, result } = await attempt(about, look);
  return typeof value === 'string' ? { about, mend: value } : result;
}

/** Checks the signer, the TLS files and the password. `identity`: the keys, if they could be opened. */
async function examineKeys(
  home: string,
  settings: Settings,
): Promise<{ results: CheckResult[]; identity?: Identity | undefined }> {
  const { passwordFile, signer = 'openssl', signerTls } = settings;
  const { keystore } = homePaths(home);
  const open = (keys: StoredKeys): Identity => openIdentity(keys, signer, () => undefined, signerTls);
  const expiries: Expiry[] = [];
  const ofSigner = await check('signer', async () => {
    // The signer's public key is not encrypted, so this check needs no password.
    const { signerKey } = parseKeystore(readFileSync(keystore, 'utf8'), keystore);
    const seed = new Uint8Array(MASTER_SEED_BYTES);
    const { signing } = open({ seed, signerKey: signerKey === undefined ? undefined : fromHex(signerKey) });
    await signing.check?.().finally(() => expiries.push(...(signing.expiries?.() ?? [])));
  });
  const canSign = ofSigner.mend === null;
  const results = [canSign && !isSignerAddress(signer) ? examineSigner(signer) : ofSigner];
  const apiTls = settings.api && apiTlsOf(settings);
  if (apiTls !== undefined)
    results.push(await check('TLS files of the API', () => expiries.push(...readTlsFiles(apiTls).expiries)));
  results.push(...expiries.map(examineExpiry));
  if (passwordFile === undefined && process.env.PQ_PASSWORD === undefined) return { results };
  const { value: identity, result } = await attempt('password', async () => {
    const keys = await unlock(passwordFile, async (password) => {
      const present = await readHomeKeys(home, password);
      await requireSamePassword(home, password);
      return present;
    });
    return canSign ? open(keys) : undefined;
  });
  return { results: [...results, result], identity };
}

async function examineGenesis(home: string): Promise<Attempt<Genesis>> {
  const about = 'genesis document';
  if (existsSync(homePaths(home).genesis)) return attempt(about, () => readGenesis(home));
  const mend = `there is none yet. Give it at the first start: pq start --home ${shellWord(home)} --genesis FILE`;
  return { result: { about, mend } };
}

async function examineStorage(home: string): Promise<CheckResult[]> {
  const disk = await check('disk', async () => {
    const { bavail, bsize } = await statfs(home);
    return bavail * bsize >= MIN_FREE_BYTES
      ? null
      : 'less than 1 GB is free. Free some space: a full disk stops the validator';
  });
  const archive = await check('archive', () => wantedProblem(home));
  const results: CheckResult[] = [disk, archive.mend === null ? archive : { ...archive, isWarning: true }];
  try {
    requireNoHold(home);
  } catch (error) {
    results.push({ about: 'recovery', mend: (error as Error).message });
  }
  return results;
}

async function examinePorts(home: string, settings: Settings, listen: Endpoint): Promise<CheckResult[]> {
  const results: CheckResult[] = [];
  const forClients = settings.clientListen === undefined ? undefined : requireEndpoint(settings.clientListen);
  const isRunning = existsSync(addressFile(home));
  const ports = Object.entries({
    [forClients ? 'validators alone' : 'validators and clients']: listen,
    clients: forClients,
    programs: settings.api,
    metrics: settings.metricsListen,
  }).flatMap(([users, address]) => (address ? { users, host: '127.0.0.1', ...address } : []));
  for (const [i, address] of ports.entries()) {
    const about = `port ${address.port} for ${address.users}`;
    const rival = ports.slice(0, i).find((other) => overlaps(address, other));
    if (rival !== undefined) results.push({ about, mend: `it is also the port for ${rival.users}. Choose another` });
    else if (!isRunning) results.push(await check(about, () => busy(address)));
  }
  return results;
}

async function examineRunning(home: string): Promise<CheckResult[]> {
  const mend = await troubleOf(home).catch(() => 'it does not answer: see pq status');
  const running: CheckResult = { about: 'running validator', mend, isWarning: true };
  const advice = mend === null ? await switchAdviceOf(home).catch(() => null) : null;
  return advice === null ? [running] : [running, { about: `consensus rules 2; ${advice}`, mend: null }];
}

/** Loads the settings as a start does. */
async function examineSettings(home: string, settings: Settings, genesis: Genesis | undefined): Promise<CheckResult[]> {
  const { learn, models = [], rules = {}, forests = {} } = settings;
  const checks = new Checks('list');
  const agent = new Agent();
  const reviewers = new Map<string, Agent>();
  sendDoubtsTo((message) => checks.warn('MODEL_DOUBT', 'models', [`MODEL_DOUBT: ${message}`]));
  const plugins = new Plugins();
  try {
    if (settings.plugins) await checks.run('plugins', () => plugins.load(settings.plugins, agent));
    await preflight({ home, settings, genesis, agent, reviewers, log: () => undefined }, checks);
    // A part that could not be loaded would fail its tests.
    if (settings.tests && checks.errors === 0) await examineTests(home, agent, settings.tests, checks);
    checks.warn('UPGRADE_STEP', 'upgrade', upgradeSteps({ home, settings, genesis, agent }));
  } finally {
    await Promise.all([agent, plugins, ...reviewers.values()].map((each) => each.close()));
  }
  if (checks.passed.has('masks'))
    await checks.run('masks', () => requireNoRefusedMask(home, agent.readers.policy.schemas));
  if (checks.problems.every(({ level, about }) => level !== 'error' || about === 'tests'))
    checks.warn('POLICY_DOUBTFUL', 'records', policyAdvice(agent.readers.policy));
  const terms = genesis && knownTerms(genesis, home);
  if (learn !== undefined && terms !== undefined) {
    const warn = (message: string): void => checks.warn('RECORD_LEARN', 'table to learn from', [message]);
    await checks.run('table to learn from', () =>
      unlessAmended(tryTeaching(sharedModelsIn(terms), learn, settings, recordBytesIn(terms)), terms, warn),
    );
  }
  if (
    models.length + Object.values(rules).flat().length + Object.keys(forests).length === 0 &&
    !settings.plugins?.length
  ) {
    const message =
      'the settings name none. Set models in config.yaml, or give --models at each start: without a model, this validator casts no votes';
    checks.problems.push({ code: 'NO_MODEL', level: 'error', about: 'models', message });
  }
  const notes = uncomparedNotes([agent, ...reviewers.values()].flatMap((each) => each.models()));
  return [...[...checks.passed, ...notes].map((about) => ({ about, mend: null })), ...checks.problems.map(resultOf)];
}

async function examineTests(home: string, agent: Agent, files: Record<string, string>, checks: Checks): Promise<void> {
  const faults = await checks.run('tests', () => testAtStart(agent, files, changeAtStart(home, agent)));
  if (!faults) return;
  checks.passed.delete('tests');
  checks.warn('TESTS_FAILED', 'tests', [faults]);
}

function resultOf({ level, about, message }: Problem): CheckResult {
  return { about, mend: message, ...(level === 'warn' && { isWarning: true }) };
}

function overlaps(a: Endpoint, b: Endpoint): boolean {
  return a.port !== 0 && a.port === b.port && (a.host === b.host || isWildcard(a.host) || isWildcard(b.host));
}

/** Leaves out the problems that have a result of their own. */
async function examineFiles(home: string, known: readonly CheckResult[]): Promise<CheckResult[]> {
  const problems = await checkHome(home);
  if (problems.length === 0) return [{ about: 'files', mend: null }];
  return problems
    .filter(({ part, code }) => part !== 'clients' || code === 'FILES_DELETED')
    .filter(({ message }) => !known.some(({ mend }) => mend !== null && message.startsWith(mend)))
    .map(({ part, level, code, message }) => ({
      about: `files of ${part}`,
      mend: `${code}: ${message}`,
      ...(level === 'warn' && { isWarning: true }),
    }));
}

function wantedProblem(home: string): string | null {
  const archive = StoredArchive.open(homePaths(home).archive);
  archive?.disk.close();
  if (archive === undefined || archive.wanted.length === 0) return null;
  return `the archive lacks ${wantedText(archive.wanted)}. A running validator asks every member for them.${refusalText(archive.wanted)} If no member has them, stop it and run: pq store give-up --home ${shellWord(home)}`;
}

function keystoreMode(keystore: string): CheckResult {
  return {
    about: 'keystore',
    mend: isPrivate(statSync(keystore)) ? null : `others can read it. Run: chmod 600 ${keystore}`,
  };
}

/** A list of trusted certificates works with an expired one. If the signer's link does not work, the check `signer` says so. */
function examineExpiry(expiry: Expiry): CheckResult {
  const mend = expiryWarning(expiry, Date.now());
  const isWrong = (expiry.use === 'api' || expiry.use === 'signer-link') && expiry.atMs < Date.now();
  return { about: `certificate ${expiry.use}`, mend, ...(mend !== null && !isWrong && { isWarning: true }) };
}

function examineSigner(signer: SignerName): CheckResult {
  const mend =
    signer === 'wasm'
      ? 'wasm does not promise constant time. Use the signer openssl for real keys'
      : (signerFallback()?.message ?? null);
  return { about: 'signer', mend, ...(mend !== null && { isWarning: true }) };
}

async function examineNetwork(
  home: string,
  genesis: Genesis,
  { name, publicKey }: Pick<NodeMember, 'name' | 'publicKey'>,
  identity: Identity | undefined,
): Promise<CheckResult[]> {
  const addresses = knownAddresses(home, genesis);
  const members = notedMembers(home) ?? (await membersOfChain(home)) ?? genesis.validators;
  const results: CheckResult[] = [];
  const { record, neverSigned } = homePaths(home);
  if (!existsSync(record) && !existsSync(neverSigned)) {
    const mend = `it is lost or out of date, so this validator must not sign. First check that the volume of data/ is mounted. If this member has a newer home, use that. Otherwise give it new keys: pq keys rotate --home ${shellWord(home)} --to FOLDER --endpoint HOST:PORT of another validator`;
    results.push({ about: 'record of what it signed last', mend });
  }
  const isMember = hasAgreedKeys(home) || members.some((member) => member.publicKey === publicKey);
  const mend =
    'the newest committee that this home knows lacks its keys. If it has not left, the members must let it in, and then it must run to learn of that: see "Change who decides" in docs/members.md';
  results.push({ about: 'membership', mend: isMember ? null : mend });
  const peers = members
    .filter((member) => member.publicKey !== publicKey && member.name !== name)
    .map((member) => ({ ...member, endpoint: addressOf(addresses, member.name) }));
  for (const peer of peers.filter(({ endpoint }) => endpoint === undefined)) {
    const mend = 'its address is unknown. If it runs and stays missing, add its address to the setting peers';
    results.push({ about: `validator ${peer.name}`, mend, isWarning: true });
  }
  const others = peers.filter(({ endpoint }) => endpoint !== undefined);
  if (identity === undefined && others.length > 0) {
    const mend =
      'not checked, because a handshake needs the keys. Give --password-file or the variable PQ_PASSWORD, and a signer that works';
    results.push({ about: 'clock', mend, isWarning: true });
  }
  const chainId = chainIdOf(loadKernels(), genesis);
  return [...results, ...(await Promise.all(others.map((other) => examinePeer(other, chainId, identity))))];
}

/** For a home that has not run yet. */
async function membersOfChain(home: string): Promise<NodeMember[] | undefined> {
  return (await newestCommittee(home))?.validators.map(({ name, publicKey, ed25519Key, gateKey }) => {
    return { name, publicKey: toHex(publicKey), ed25519Key: toHex(ed25519Key), gateKey: toHex(gateKey) };
  });
}

/** The last committee in a home's chain of epochs. Undefined without a valid chain. */
async function newestCommittee(home: string): Promise<Committee | undefined> {
  const epochs = chainFile(home);
  if (epochs === undefined) return undefined;
  try {
    const { later } = await networkOf({ genesis: homePaths(home).genesis, epochs });
    return later.at(-1);
  } catch (error) {
    if (!isPqError(error)) throw error;
    return undefined;
  }
}

async function examinePeer(
  peer: NodeMember,
  chainId: Uint8Array,
  identity: Identity | undefined,
): Promise<CheckResult> {
  const { name, endpoint } = peer;
  const [publicKey, ed25519Key, gateKey] = [fromHex(peer.publicKey), fromHex(peer.ed25519Key), fromHex(peer.gateKey)];
  const member = { index: 0, publicKey, ed25519Key, gateKey, nodeId: nodeIdOf(publicKey, ed25519Key, gateKey) };
  const problem = problemOf(await greet(endpoint!, chainId, identity && { identity, member }));
  return { about: `validator ${name}`, mend: problem && `${endpoint} ${problem}` };
}

function problemOf(greeted: Greeted): string | null {
  switch (greeted.result) {
    case 'answered':
      return null;
    case 'unreachable':
      return `does not answer (${greeted.reason}). Ask its operator whether it runs, and look at the firewalls between you`;
    case 'other-network':
      return 'belongs to another chain, or speaks another version. Compare the genesis documents and the releases';
    case 'ignored':
      return `refuses the handshake. The clocks must agree within two minutes, and this one says ${new Date().toISOString()}. If they agree, one of you has keys that the other does not know: this validator may have left the committee, or needs a new file of pq committee chain with --epochs`;
  }
}

/** Returns a problem if another program listens there. */
function busy({ host, port }: ListenOptions): Promise<string | null> {
  const server = createServer();
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EADDRINUSE') return reject(error);
      resolve('another program listens there. End it, or choose another port in config.yaml');
    });
    server.listen({ port, ...(host !== undefined && { host }) }, () => server.close(() => resolve(null)));
  });
}
