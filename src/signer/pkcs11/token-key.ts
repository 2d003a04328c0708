/** An ML-DSA-65 key in a PKCS#11 token that never releases it. */
import { randomBytes } from 'node:crypto';
import { isPqError, PqError } from '../../common/errors.ts';
import {
  ML_DSA_PUBLIC_KEY_BYTES,
  ML_DSA_SIGNATURE_BYTES,
  type SigningContext,
  signingContext,
} from '../../crypto/mldsa.ts';
import { loadModule, type Pkcs11, type Word, wordIn } from './module.ts';
import { tryPin } from './pin.ts';
import { type KeyUri, parseKeyUri, TOKEN_FIELDS } from './uri.ts';

const CKA = {
  CLASS: 0,
  TOKEN: 1,
  PRIVATE: 2,
  LABEL: 3,
  VALUE: 0x11,
  KEY_TYPE: 0x100,
  ID: 0x102,
  SENSITIVE: 0x103,
  SIGN: 0x108,
  VERIFY: 0x10a,
  EXTRACTABLE: 0x162,
  PARAMETER_SET: 0x61d,
} as const;
const CKO = { PUBLIC_KEY: 2, PRIVATE_KEY: 3 } as const;
const CKM = { ML_DSA_KEY_PAIR_GEN: 0x1c, ML_DSA: 0x1d } as const;
const CKF = { OS_LOCKING_OK: 2, RW_SESSION: 2, SERIAL_SESSION: 4, TOKEN_INITIALIZED: 0x400n } as const;
const CKK_ML_DSA = 0x4a;
const CKP_ML_DSA_65 = 2;
const CKH_HEDGE_PREFERRED = 0;
const CKU_USER = 1;
const TOKEN_INFO_BYTES = 208;
/** The word of CK_TOKEN_INFO that has its flags. */
const TOKEN_FLAGS_AT = 12;
const SLOTS_MAX = 1024;
/** Least time between two logins after a failure, in milliseconds. */
const RECONNECT_MS = 1_000;

type Attributes = { readonly [Name in keyof typeof CKA]?: number | boolean | Uint8Array | undefined };

export interface TokenOptions {
  /** `pkcs11:token=…;object=…` */
  readonly uri: string;
  /** The library of the token's maker. */
  readonly module: string;
  readonly pin: string;
}

/** Calls must not overlap, because a session runs one operation at a time. Methods throw `PKCS11_…`. */
export class TokenKey {
  readonly #module: Pkcs11;
  readonly #uri: KeyUri;
  readonly #pin: string;
  readonly #home: string;
  #session = 0n;
  #privateKey = 0n;
  /** Set while there is no session. */
  #failure: { readonly error: unknown; readonly atMs: number } | undefined;

  private constructor(module: Pkcs11, uri: KeyUri, pin: string, home: string) {
    this.#module = module;
    this.#uri = uri;
    this.#pin = pin;
    this.#home = home;
  }

  /** Logs in to the token. `home` keeps the notes of refused PINs. */
  static async open(home: string, { uri, module, pin }: TokenOptions): Promise<TokenKey> {
    const parsed = parseKeyUri(uri);
    if (pin === '')
      throw new PqError('PKCS11_PIN_MISSING', 'The first line of the PIN file is empty: write the PIN there.');
    const key = new TokenKey(await loadModule(module), parsed, pin, home);
    await key.#logIn().catch(async (error: unknown) => {
      await key.close();
      throw error;
    });
    return key;
  }

  /** True if the token has a private key of this name. */
  async exists(): Promise<boolean> {
    return (await this.#find({ CLASS: CKO.PRIVATE_KEY })).length > 0;
  }

  /** Makes the key pair inside the token. */
  async generate(): Promise<void> {
    const { call, struct } = this.#module;
    const both = { TOKEN: true, LABEL: this.#uri.object, ID: this.#uri.id ?? randomBytes(16) };
    const open = this.#template({ ...both, VERIFY: true, PARAMETER_SET: CKP_ML_DSA_65 });
    const secret = this.#template({ ...both, SIGN: true, PRIVATE: true, SENSITIVE: true, EXTRACTABLE: false });
    await call(
      'GenerateKeyPair',
      this.#session,
      struct(CKM.ML_DSA_KEY_PAIR_GEN, 0, 0),
      ...open,
      ...secret,
      struct(0),
      struct(0),
    );
  }

  /** Finds the key pair, and returns its public key. Call it before {@link sign}. */
  async select(): Promise<Uint8Array> {
    const { call, struct } = this.#module;
    const secrets = await this.#find({ CLASS: CKO.PRIVATE_KEY, KEY_TYPE: CKK_ML_DSA });
    const opens = await this.#find({ CLASS: CKO.PUBLIC_KEY, KEY_TYPE: CKK_ML_DSA, PARAMETER_SET: CKP_ML_DSA_65 });
    if (secrets.length !== 1 || opens.length !== 1) {
      const message = `The token must have exactly one ML-DSA-65 key pair of this name, and has ${secrets.length} private and ${opens.length} public keys: check --key.`;
      throw new PqError('PKCS11_KEY_MISSING', message);
    }
    this.#privateKey = secrets[0]!;
    const [sensitive, extractable] = [Buffer.alloc(1), Buffer.alloc(1)];
    await call(
      'GetAttributeValue',
      this.#session,
      this.#privateKey,
      struct(CKA.SENSITIVE, sensitive, 1, CKA.EXTRACTABLE, extractable, 1),
      2,
    );
    if (sensitive[0] === 0 || extractable[0] !== 0) {
      const message =
        'The token would release this key. Use a key that is sensitive and not extractable, as pq signer init makes it.';
      throw new PqError('PKCS11_KEY_EXTRACTABLE', message);
    }
    const publicKey = new Uint8Array(ML_DSA_PUBLIC_KEY_BYTES);
    await call('GetAttributeValue', this.#session, opens[0]!, struct(CKA.VALUE, publicKey, publicKey.length), 1);
    return publicKey;
  }

  /** After a failure, a later call opens a new session. So the signer survives a restart of the token. */
  async sign(message: Uint8Array, context: SigningContext): Promise<Uint8Array> {
    const { call, struct } = this.#module;
    const failure = this.#failure;
    if (failure !== undefined) {
      const isForGood = isPqError(failure.error, 'PKCS11_PIN_WRONG');
      if (isForGood || performance.now() < failure.atMs + RECONNECT_MS) throw failure.error;
    }
    try {
      if (failure !== undefined) {
        await this.close();
        await this.#logIn();
        await this.select();
        this.#failure = undefined;
      }
      const bytes = signingContext(context);
      const parameter = struct(CKH_HEDGE_PREFERRED, bytes, bytes.length);
      const signature = new Uint8Array(ML_DSA_SIGNATURE_BYTES);
      await call('SignInit', this.#session, struct(CKM.ML_DSA, parameter, parameter.length), this.#privateKey);
      await call('Sign', this.#session, message, message.length, signature, struct(signature.length));
      return signature;
    } catch (error) {
      this.#failure = { error, atMs: performance.now() };
      throw error;
    }
  }

  /** Ends the session. A token that is gone answers with an error, and has no session either. */
  async close(): Promise<void> {
    await this.#module.call('Finalize', null).catch((error: unknown) => {
      if (isPqError(error, 'PKCS11_TIMEOUT')) throw error;
    });
  }

  /** The PIN comes last, so that no other mistake costs a try. */
  async #logIn(): Promise<void> {
    const { call, struct } = this.#module;
    await call('Initialize', struct(0, 0, 0, 0, CKF.OS_LOCKING_OK, 0));
    const slot = await this.#slot();
    await call('GetMechanismInfo', slot, CKM.ML_DSA, struct(0, 0, 0)).catch((error: PqError) => {
      if (error.data?.result !== 'CKR_MECHANISM_INVALID') throw error;
      const message =
        'The token does not offer ML-DSA (CKM_ML_DSA of PKCS#11 3.2). Ask its maker for an update, or use --plugin.';
      throw new PqError('PKCS11_NO_ML_DSA', message, {}, error);
    });
    const session = struct(0);
    await call('OpenSession', slot, CKF.RW_SESSION | CKF.SERIAL_SESSION, null, null, session);
    this.#session = wordIn(session);
    const pin = Buffer.from(this.#pin);
    await tryPin(this.#home, this.#pin, () => call('Login', this.#session, CKU_USER, pin, pin.length));
  }

  /** The slot of the only token that the URI names. With two, the PIN could go to the wrong one. */
  async #slot(): Promise<bigint> {
    const { call, struct } = this.#module;
    const [slots, count] = [Buffer.alloc(8 * SLOTS_MAX), struct(SLOTS_MAX)];
    // Some modules look for their tokens only when they are asked for the number.
    await call('GetSlotList', 1, null, struct(0));
    await call('GetSlotList', 1, slots, count);
    const labels: string[] = [];
    const matching: bigint[] = [];
    for (let index = 0; index < wordIn(count); index++) {
      const info = Buffer.alloc(TOKEN_INFO_BYTES);
      // A broken token in another slot must not stop this one.
      await call('GetTokenInfo', wordIn(slots, index), info).catch(() => info.fill(0));
      if ((wordIn(info, TOKEN_FLAGS_AT) & CKF.TOKEN_INITIALIZED) === 0n) continue;
      const field = (name: keyof typeof TOKEN_FIELDS): string =>
        info.toString('utf8', ...TOKEN_FIELDS[name]).replace(/[ \0]+$/, '');
      labels.push(`token=${field('token')};serial=${field('serial')}`);
      const names = Object.keys(TOKEN_FIELDS) as (keyof typeof TOKEN_FIELDS)[];
      if (names.every((name) => (this.#uri[name]?.toString() ?? field(name)) === field(name)))
        matching.push(wordIn(slots, index));
    }
    if (matching.length === 1) return matching[0]!;
    const message = `--key must name exactly one token, and names ${matching.length}. The module has: ${labels.join(', ') || 'none'}.`;
    throw new PqError('PKCS11_TOKEN_MISSING', message);
  }

  /** The objects that have the name of the URI and these attributes; at most two. */
  async #find(attributes: Attributes): Promise<bigint[]> {
    const { call, struct } = this.#module;
    const [handles, count] = [struct(0, 0), struct(0)];
    await call(
      'FindObjectsInit',
      this.#session,
      ...this.#template({ ...attributes, LABEL: this.#uri.object, ID: this.#uri.id }),
    );
    await call('FindObjects', this.#session, handles, 2, count);
    await call('FindObjectsFinal', this.#session);
    return Array.from({ length: Number(wordIn(count)) }, (_, index) => wordIn(handles, index));
  }

  /** An array of CK_ATTRIBUTE, and its length. */
  #template(attributes: Attributes): [Buffer, number] {
    const { struct } = this.#module;
    const words = Object.entries(attributes).flatMap(([name, value]): Word[] => {
      if (value === undefined) return [];
      const bytes =
        typeof value === 'number' ? struct(value) : Buffer.from(typeof value === 'boolean' ? [Number(value)] : value);
      return [CKA[name as keyof typeof CKA], bytes, bytes.length];
    });
    return [struct(...words), words.length / 3];
  }
}
