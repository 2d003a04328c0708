/**
 * Official test vectors in `../shared/vectors`, beside the repository. They are not part of it; tests that want them skip without them.
 *
 * `wycheproof/` has these files of https://github.com/C2SP/wycheproof, folder `testvectors_v1`: aes_gcm_test.json,
 * chacha20_poly1305_test.json, hkdf_sha384_test.json, x25519_test.json, mldsa_65_sign_seed_test.json, mlkem_768_test.json and
 * mlkem_768_encaps_test.json.
 *
 * `acvp/` has ML-DSA-keyGen-FIPS204.json.gz, ML-DSA-sigVer-FIPS204.json.gz and ML-KEM-encapDecap-FIPS203.json.gz. Each is the gzipped
 * `internalProjection.json` of the folder with that name in https://github.com/usnistgov/ACVP-Server, under `gen-val/json-files`.
 * ML-DSA-65-sigGen-FIPS204.json.gz comes from `ML-DSA-sigGen-FIPS204`. Its test needs an older revision, which has 20 cases of ML-DSA-65
 * and no field `signatureInterface`.
 */
import { existsSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, it } from 'vitest';

const FOLDER = new URL('../../../shared/vectors/', import.meta.url);

/** A suite over one vector file (plain or gzipped JSON), skipped with its reason in the name when the file is absent. */
export function describeVectors<File>(path: string, tests: (file: File) => void): void {
  const url = new URL(path, FOLDER);
  if (!existsSync(url)) {
    describe.skip(`${path} (absent: put the vectors into ../shared/vectors)`, () => it('is there', () => undefined));
    return;
  }
  const raw = readFileSync(url);
  const text = path.endsWith('.gz') ? gunzipSync(raw) : raw;
  describe(path, () => tests(JSON.parse(text.toString('utf8')) as File));
}

export function hex(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text, 'hex'));
}
