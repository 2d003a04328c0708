#!/usr/bin/env bash
# Installs the programs that `npm run test:deploy` needs: scripts/install-deploy-tools.sh FOLDER [PROGRAM...]
# Without a PROGRAM, it installs all of them. Run the tests with DEPLOY_TOOLS=FOLDER.
# It needs Debian 12, cargo and micromamba. It needs root only if a Debian package is missing.
set -euo pipefail

PROGRAMS=(kryoptic softhsm openssl curl nginx grpcurl grpcio)
KRYOPTIC_VERSION=1.5.4

[ $# -ge 1 ] || { echo "usage: $0 FOLDER [PROGRAM...]; the programs are: ${PROGRAMS[*]}" >&2; exit 2; }
mkdir -p "$1"
folder=$(cd "$1" && pwd)
shift

debian() {
  dpkg -s "$@" > /dev/null 2>&1 && return
  apt-get update -qq
  apt-get install -y -qq --no-install-recommends "$@"
}

conda_forge() {
  local name missing=()
  for name in "$@"; do
    compgen -G "$folder/conda/conda-meta/${name%%[<>=]*}-[0-9]*.json" > /dev/null || missing+=("$name")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  local verb=create
  [ -d "$folder/conda/conda-meta" ] && verb=install
  micromamba "$verb" --yes --quiet --prefix "$folder/conda" --override-channels --channel conda-forge "${missing[@]}"
}

# A PKCS#11 token in software. Debian's OpenSSL has no ML-DSA, so the token uses conda-forge's.
install_kryoptic() {
  [ -e "$folder/lib/libkryoptic_pkcs11.so" ] && return
  debian libclang1-14 libclang-common-14-dev pkg-config
  conda_forge 'openssl>=3.5' libsqlite
  local source=$folder/kryoptic-source
  rm -rf "$source"
  # This command downloads the crate.
  cargo info --quiet "kryoptic@$KRYOPTIC_VERSION" > /dev/null
  local copies=("${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"kryoptic-$KRYOPTIC_VERSION")
  cp -r "${copies[0]}" "$source"
  PKG_CONFIG_PATH=$folder/conda/lib/pkgconfig RUSTFLAGS="-C debuginfo=0 -C link-arg=-Wl,-rpath,$folder/conda/lib" \
    cargo build --quiet --locked --manifest-path "$source/Cargo.toml" --target-dir "$source/target" \
    --no-default-features --features kryoptic-lib/minimal,kryoptic-lib/dynamic,kryoptic-lib/mldsa
  install -D "$source/target/debug/libkryoptic_pkcs11.so" "$folder/lib/libkryoptic_pkcs11.so"
  rm -rf "$source"
}

# A token without ML-DSA, and the program that formats tokens.
install_softhsm() {
  debian softhsm2
  mkdir -p "$folder/lib"
  ln -sf /usr/lib/softhsm/libsofthsm2.so "$folder/lib/"
}

install_openssl() {
  debian openssl
}

install_curl() {
  debian curl
}

install_nginx() {
  debian nginx-light
  mkdir -p "$folder/bin"
  ln -sf /usr/sbin/nginx "$folder/bin/"
}

install_grpcurl() {
  conda_forge grpcurl
}

# A Python that has grpcio and its generator, as the program python-grpcio.
install_grpcio() {
  [ -e "$folder/bin/python-grpcio" ] && return
  python3 -c 'import ensurepip' 2> /dev/null || debian python3-venv
  python3 -m venv "$folder/python"
  "$folder/python/bin/pip" install --quiet grpcio-tools
  mkdir -p "$folder/bin"
  printf '#!/bin/sh\nexec "%s" "$@"\n' "$folder/python/bin/python" > "$folder/bin/python-grpcio"
  chmod +x "$folder/bin/python-grpcio"
}

[ $# -gt 0 ] || set -- "${PROGRAMS[@]}"
for program in "$@"; do
  declare -F "install_$program" > /dev/null || { echo "$program is not one of: ${PROGRAMS[*]}" >&2; exit 2; }
  "install_$program"
done
