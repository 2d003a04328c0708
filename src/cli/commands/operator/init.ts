import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { isMap, parseDocument, stringify } from 'yaml';
import { UsageError } from '../../../common/errors.ts';
import type { Identity } from '../../../crypto/identity.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { readTextSync } from '../../../disk/input-file.ts';
import { replaceFile, replaceJsonFile } from '../../../disk/replace-file.ts';
import { initKeys } from '../../../home/home.ts';
import { entryOf, type ValidatorDetails } from '../../../home/new-genesis.ts';
import { unusedKeyOf } from '../../../signer/remote-signer.ts';
import { givenSettings, variableOf } from '../../../validator/given-settings.ts';
import { httpAddress } from '../../../validator/setting-values.ts';
import { parseSettings, picked, type Settings } from '../../../validator/settings.ts';
import { isSignerAddress, openIdentity, signerSetting } from '../../../validator/signer.ts';
import { requireNewFolder } from '../../files.ts';
import { API_OPTION, certify, isOwnCertificate, OWN_CERTIFICATE } from '../../operator/api-address.ts';
import { passwordFrom } from '../../operator/password.ts';
import { configTemplate } from '../../operator/settings.ts';
import { endpoint, integer } from '../../options.ts';
import { Terminal } from '../../ui/terminal.ts';

export type SignerOptions = Pick<Settings, 'signer' | 'signerTls'>;

interface InitOptions extends SignerOptions {
  readonly home: string;
  readonly name: string;
  readonly address: string;
  readonly api?: string;
  readonly stake: number;
  readonly passwordFile?: string;
}

export function addInitCommand(program: Command): void {
  const init = program
    .command('init')
    .description('make the home of a new validator: keys, settings, and the file that the others need')
    .requiredOption('--home <folder>', 'a new folder, or one with a config.yaml to keep')
    .requiredOption('--name <name>', 'name of the validator, for people')
    .requiredOption('--address <host:port>', 'where the other validators reach it', endpoint)
    .option(...API_OPTION)
    .option('--stake <n>', 'its weight in decisions', integer('stake', 1, Number.MAX_SAFE_INTEGER), 1)
    .option('--password-file <file>', 'file with a password for the keystore; default: PQ_PASSWORD, or you type it');
  addSignerOptions(init).action(async ({ home, passwordFile, name, stake, address, api, ...signer }: InitOptions) => {
    const { keystore, config, entry } = homePaths(home);
    const isCertified = api !== undefined && !hasOperatorsCertificate(home);
    const more = { ...(api !== undefined && { api }), ...(isCertified && OWN_CERTIFICATE) };
    const options = { ...signer, passwordFile, config: configTemplate(), more };
    await makeHome(home, { name, stake, endpoint: address }, options);
    const terminal = new Terminal(process.stdout, process.env);
    terminal.line(`Made ${keystore} (encrypted: keep a copy in a safe place) and ${config} (settings).`);
    if (isCertified) terminal.line(await certify(home, httpAddress(api, '--api'), address));
    terminal.line(`Send ${entry} to the person who makes the genesis document. It has public keys only.`);
  });
}

function hasOperatorsCertificate(home: string): boolean {
  const { apiCert } = parseSettings(givenSettings(home, {}, process.env, { needed: [] }));
  return apiCert !== undefined && !isOwnCertificate(home, apiCert);
}

/** Adds the options that say where the signing key of a new home is. */
export function addSignerOptions(command: Command): Command {
  const signer = new Option('--signer <address>', 'take the signing key from pq signer at unix:PATH or tls:HOST:PORT');
  const tls = new Option('--signer-tls <folder>', 'folder with tls.crt, tls.key and ca.crt for that signer');
  return command
    .addOption(signer.env(variableOf('signer')).argParser(signerSetting))
    .addOption(tls.env(variableOf('signerTls')));
}

interface NewHome extends SignerOptions {
  readonly passwordFile: string | undefined;
  /** The text of config.yaml, unless the folder has that file. The signer's options are set in it. */
  readonly config: string;
  /** Further lines of config.yaml. */
  readonly more?: Readonly<Record<string, string>>;
  /** Public keys that the signer's must differ from. */
  readonly usedKeys?: readonly Uint8Array[];
}

/** Throws `HOME_EXISTS`, and the system's errors. */
export function requireNoHome(home: string): void {
  const paths = homePaths(home);
  if (existsSync(paths.keystore) || existsSync(paths.data)) {
    throw new UsageError('HOME_EXISTS', `${home} is the home of a validator already: choose another folder.`, { home });
  }
  // Before the password, so that nobody types one for a folder that cannot be written.
  if (!existsSync(home)) requireNewFolder(home);
}

/** Makes a home with new keys, and returns them. Throws `HOME_EXISTS`, `PASSWORD_…`, `GENESIS_…`, `SIGNER_…`. */
export async function makeHome(home: string, details: ValidatorDetails, options: NewHome): Promise<Identity> {
  const { passwordFile, config, signer, signerTls, usedKeys } = options;
  const paths = homePaths(home);
  requireNoHome(home);
  const own = existsSync(paths.config) ? readTextSync(paths.config) : undefined;
  const text = withSettings(own ?? config, { ...picked(options, 'signer', 'signerTls'), ...options.more });
  const seed = new Uint8Array(randomBytes(32));
  const signerKey = isSignerAddress(signer) ? await unusedKeyOf(signer, signerTls, usedKeys) : undefined;
  const identity = openIdentity({ seed, signerKey }, signer, () => undefined, signerTls);
  const password = await passwordFrom(passwordFile, { isNew: true });
  await initKeys(home, seed, password, signerKey);
  if (text !== own) replaceFile(paths.config, text, own === undefined ? { mode: 0o600 } : {});
  replaceJsonFile(paths.entry, entryOf(identity, details));
  return identity;
}

/** Sets values in the text of a config.yaml, and keeps its comments. */
export function withSettings(config: string, settings: object): string {
  if (Object.keys(settings).length === 0) return config;
  const document = parseDocument(config);
  if (document.errors.length > 0 || !(document.contents === null || isMap(document.contents)))
    throw new UsageError('CONFIG_FILE', 'The config.yaml of this folder is no YAML with settings: correct it first.');
  // Without a single setting so far, a block is appended, and the comments stay in place.
  if (document.contents === null) return `${config}\n${stringify(settings)}`;
  for (const [name, value] of Object.entries(settings)) document.set(name, value);
  return document.toString({ flowCollectionPadding: false, lineWidth: 0 });
}
