/** The official test vectors: those of Project Wycheproof (Apache-2.0), and those of NIST's ACVP server. */

export interface VectorFile {
  /** The path under `vectors/`. A file whose name ends in `.gz` is compressed after the download. */
  readonly name: string;
  /** The owner and the name on GitHub. */
  readonly repository: string;
  readonly commit: string;
  readonly path: string;
  /** The hash of the bytes in the repository. */
  readonly sha256: string;
}

function wycheproof(set: string, sha256: string): VectorFile {
  return {
    name: `wycheproof/${set}_test.json`,
    repository: 'C2SP/wycheproof',
    commit: 'dac1dd4729fd1f8dd9e1e9f3dce51d783da6c166',
    path: `testvectors_v1/${set}_test.json`,
    sha256,
  };
}

function acvp(set: string, sha256: string): VectorFile {
  return {
    name: `acvp/${set}.json.gz`,
    repository: 'usnistgov/ACVP-Server',
    commit: '975de31eb83d87039ec88934fdc47d8c312b892d',
    path: `gen-val/json-files/${set}/internalProjection.json`,
    sha256,
  };
}

export const VECTOR_FILES: readonly VectorFile[] = [
  wycheproof('aes_gcm', '985e5ecc172e181eaf49e89508b9470dcf478002eb7e8559c707eb42dc97dfe7'),
  wycheproof('chacha20_poly1305', 'fe61d25f90e1bde4461d00eafe61049e5f29bd999f36b766df9cda90906ad53d'),
  wycheproof('hkdf_sha384', '69ff6ea3657bb9c1b8cdffbbb4e7832353d08fd15c0d9997b03f7a6b180e3678'),
  wycheproof('mldsa_65_sign_seed', 'd72e9c2f514c9f7490c33785ae0027d942ba2c45a9b8ebfc8fb1802b4913bf38'),
  wycheproof('mlkem_768_encaps', '9d4381f94c40853bba430245b94968b7390d9175aacd9f1ae4e250a71c78b713'),
  wycheproof('mlkem_768', 'c2bc0264a150c3a4399da72701d154672e9f708420cff8f01340ef0b1f17f4f7'),
  wycheproof('x25519', '35c3f5231cf25cc640b524d403461deee9e49441d5d915a3a25b2c8ff5adbe7d'),
  acvp('ML-DSA-keyGen-FIPS204', 'e67ee6540d40e11506c3c4e3b1f79fc1cefcd49820db99fc61f87cc8ba463baf'),
  acvp('ML-DSA-sigVer-FIPS204', '47cdd6314c7f746d02421ffcba89d4dbc7bb875ac49e07a029fdfc26fba55437'),
  acvp('ML-KEM-encapDecap-FIPS203', 'a556952ce869bb89c3a3196a701dad89647c193a34c86eafb61a9d710d5b810f'),
  {
    ...acvp('ML-DSA-sigGen-FIPS204', 'f4004278e7dcf0ddaaad3dcef06dd2445ec8b488e546cc376e1b9bcdfd9802de'),
    name: 'acvp/ML-DSA-65-sigGen-FIPS204.json.gz',
    // Its test needs this earlier revision, in which all cases use the internal interface.
    commit: '65370b861b96efd30dfe0daae607bde26a78a5c8',
  },
];
