/**
 * Calls a PKCS#11 module through koffi, on the thread pool. ML-DSA came with PKCS#11 3.2, but the functions are those of version 2.40. The
 * layouts are those of 64-bit Linux and macOS.
 */
import { endianness } from 'node:os';
import { promisify } from 'node:util';
import { PqError } from '../../common/errors.ts';

/** Position in CK_FUNCTION_LIST, and parameters: n is a number, p a pointer. Some modules export nothing but this list. */
const FUNCTIONS = {
  Initialize: [0, 'p'],
  Finalize: [1, 'p'],
  GetSlotList: [4, 'npp'],
  GetTokenInfo: [6, 'np'],
  GetMechanismInfo: [8, 'nnp'],
  OpenSession: [12, 'nnppp'],
  Login: [18, 'nnpn'],
  GetAttributeValue: [24, 'nnpn'],
  FindObjectsInit: [26, 'npn'],
  FindObjects: [27, 'npnp'],
  FindObjectsFinal: [28, 'n'],
  SignInit: [42, 'npn'],
  Sign: [43, 'npnpp'],
  GenerateKeyPair: [59, 'nppnpnpp'],
} as const;

/** The names of results that an operator may meet. Others are shown as numbers. */
const RESULTS: Readonly<Record<number, string>> = {
  5: 'CKR_GENERAL_ERROR',
  6: 'CKR_FUNCTION_FAILED',
  48: 'CKR_DEVICE_ERROR',
  50: 'CKR_DEVICE_REMOVED',
  112: 'CKR_MECHANISM_INVALID',
  160: 'CKR_PIN_INCORRECT',
  161: 'CKR_PIN_INVALID',
  162: 'CKR_PIN_LEN_RANGE',
  163: 'CKR_PIN_EXPIRED',
  164: 'CKR_PIN_LOCKED',
  179: 'CKR_SESSION_HANDLE_INVALID',
  224: 'CKR_TOKEN_NOT_PRESENT',
  257: 'CKR_USER_NOT_LOGGED_IN',
  258: 'CKR_USER_PIN_NOT_INITIALIZED',
};

/** PKCS#11 has no deadlines. A signature gets twice the time that a validator waits. Milliseconds. */
const CALL_MS = 30_000;
const OTHER_CALL_MS: Readonly<Record<string, number>> = { SignInit: 10_000, Sign: 10_000, GenerateKeyPair: 300_000 };

/** koffi's default is too small for code that expects the stack of a thread. */
const STACK_BYTES = 4 * 1024 * 1024;
const WORD_BYTES = 8;

/** A CK_ULONG, or memory that is passed by its address. */
export type Word = number | bigint | Uint8Array | null;

export interface Pkcs11 {
  /**
   * Rejects with `PKCS11_FAILED`, whose `data.result` names the result. After `PKCS11_TIMEOUT`, all calls reject with that error, and only
   * `process.exit` ends the process.
   */
  call(name: keyof typeof FUNCTIONS, ...parameters: Word[]): Promise<void>;
  /** A C structure or array of words. The memory that it points to lives as long as it does. */
  struct(...words: Word[]): Buffer;
}

/** Reads a word that a function has written. Handles may use all 64 bits. */
export function wordIn(buffer: Buffer, index = 0): bigint {
  return buffer.readBigUInt64LE(WORD_BYTES * index);
}

/** Throws `PKCS11_MODULE`. */
export async function loadModule(path: string): Promise<Pkcs11> {
  const unusable = (reason: string, cause?: unknown): PqError =>
    new PqError('PKCS11_MODULE', `Cannot load the PKCS#11 module ${path}: ${reason}.`, { path }, cause);
  if (process.platform === 'win32' || !process.arch.includes('64') || endianness() !== 'LE') {
    throw unusable('this needs Linux or macOS on a 64-bit processor');
  }
  const { default: koffi } = await import('koffi').catch((cause: unknown) => {
    throw unusable('the optional package koffi is missing. Install it with npm install koffi', cause);
  });
  if (koffi.config().async_stack_size !== STACK_BYTES) koffi.config({ async_stack_size: STACK_BYTES });
  const list = [null];
  let library: ReturnType<typeof koffi.load>;
  try {
    // `deep` keeps the module's OpenSSL apart from the one that Node.js exports.
    library = koffi.load(path, { deep: true });
    const result: unknown = library.func('unsigned long C_GetFunctionList(_Out_ void **list)')(list);
    if (result !== 0 || list[0] === null) throw new Error('it has no list of functions');
  } catch (cause) {
    throw unusable(`${(cause as Error).message}. Give the library of the token's maker as --module`, cause);
  }
  const functions = new Map(
    Object.entries(FUNCTIONS).map(([name, [position, kinds]]) => {
      const type = koffi.proto(
        'unsigned long',
        [...kinds].map((kind) => (kind === 'n' ? 'unsigned long' : 'void *')),
      );
      const pointer = koffi.decode(list[0], WORD_BYTES * (1 + position), 'void *');
      return [name, promisify(koffi.decode(pointer, type).async) as (...words: Word[]) => Promise<number | bigint>];
    }),
  );
  /** Keeps the library loaded, and the memory of running calls in place. */
  const inUse = new Set<unknown>([library]);
  let timeout: PqError | undefined;
  const inTime = (name: string, running: Promise<number | bigint>): Promise<number | bigint> =>
    new Promise((resolve, reject) => {
      const limitMs = OTHER_CALL_MS[name] ?? CALL_MS;
      const timer = setTimeout(() => {
        const message = `The token did not answer C_${name} in ${limitMs / 1000} seconds, so the signer ends. Start it again, and check the token.`;
        timeout = new PqError('PKCS11_TIMEOUT', message, { name });
        // No call can be cancelled, and an ordinary exit would wait for its thread.
        process.once('exit', koffi.load(null).func('void _exit(int)'));
        reject(timeout);
      }, limitMs);
      running.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  return {
    async call(name, ...parameters) {
      if (timeout !== undefined) throw timeout;
      inUse.add(parameters);
      const value = Number(
        await inTime(
          name,
          functions.get(name)!(...parameters).finally(() => inUse.delete(parameters)),
        ),
      );
      if (value === 0) return;
      const result = RESULTS[value] ?? `0x${value.toString(16)}`;
      throw new PqError('PKCS11_FAILED', `The token answered C_${name} with ${result}: check the token and its log.`, {
        result,
      });
    },
    struct(...words) {
      const buffer = Buffer.allocUnsafeSlow(WORD_BYTES * words.length);
      for (const [index, word] of words.entries()) {
        buffer.writeBigUInt64LE(
          word instanceof Uint8Array ? koffi.address(word) : BigInt(word ?? 0),
          WORD_BYTES * index,
        );
      }
      return Object.assign(buffer, { words });
    },
  };
}
