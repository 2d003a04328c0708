#!/usr/bin/env bash
# Installs the programs that `npm run test:deploy` needs: scripts/install-deploy-tools.sh FOLDER [PROGRAM...]
# Without a PROGRAM, it installs all of them. Run the tests with DEPLOY_TOOLS=FOLDER.
# It needs Debian 12, Python 3.14, cargo and micromamba. It needs root only if a Debian package is missing. It starts no service.
set -euo pipefail

PROGRAMS=(kryoptic softhsm openssl curl nginx grpcurl grpcio client lightgbm buildah kubernetes prometheus systemd hosts postgresql java)
KRYOPTIC_VERSION=1.5.4
APT_WAIT_SECONDS=600

[ $# -ge 1 ] || { echo "usage: $0 FOLDER [PROGRAM...]; the programs are: ${PROGRAMS[*]}" >&2; exit 2; }
mkdir -p "$1"
folder=$(cd "$1" && pwd)
shift
rm -f "$folder/.apt-updated"

debian() {
  dpkg -s "$@" > /dev/null 2>&1 && return
  apt_get install -y --no-install-recommends "$@"
}

# Takes programs out of a server's package. Installing the package would start the server.
# Usage: debian_programs PACKAGE PATH...
debian_programs() {
  local package=$1 root=/ path
  shift
  if [ ! -x "/$1" ]; then
    root=$folder/debian/$package
    mkdir -p "$root"
    [ -x "$root/$1" ] || (cd "$root" && apt_get download "$package" && dpkg-deb -x ./*.deb . && rm ./*.deb)
  fi
  mkdir -p "$folder/bin"
  for path in "$@"; do ln -sf "${root%/}/$path" "$folder/bin/"; done
}

# Runs apt-get with fresh lists, and waits while another apt-get runs.
apt_get() {
  local errors waited=0
  # This command has no option to wait for its lock.
  until [ -e "$folder/.apt-updated" ] || errors=$(LC_ALL=C apt-get update -qq 2>&1); do
    [[ $errors == *'Could not get lock'* ]] && ((waited++ < APT_WAIT_SECONDS)) || { echo "$errors" >&2; return 1; }
    sleep 1
  done
  touch "$folder/.apt-updated"
  DEBIAN_FRONTEND=noninteractive apt-get -qq -o "DPkg::Lock::Timeout=$APT_WAIT_SECONDS" "$@"
}

# The variable `prefix` may name another environment than the common one.
conda_forge() {
  local name missing=() prefix=${prefix:-$folder/conda}
  for name in "$@"; do
    compgen -G "$prefix/conda-meta/${name%%[<>=]*}-[0-9]*.json" > /dev/null || missing+=("$name")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  local verb=create
  [ -d "$prefix/conda-meta" ] && verb=install
  micromamba "$verb" --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "${missing[@]}"
}

# A PKCS#11 token in software. Debian's OpenSSL has no ML-DSA, so the token uses conda-forge's.
# Its libraries load into Debian's programs. So they have an environment of their own, where other packages cannot choose builds that clash.
install_kryoptic() {
  [ -e "$folder/lib/libkryoptic_pkcs11.so" ] && return
  debian libclang1-14 libclang-common-14-dev pkg-config
  local prefix=$folder/kryoptic-libraries
  conda_forge 'openssl>=4' libsqlite
  local source=$folder/kryoptic-source
  rm -rf "$source"
  # This command downloads the crate.
  cargo info --quiet "kryoptic@$KRYOPTIC_VERSION" > /dev/null
  local copies=("${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"kryoptic-$KRYOPTIC_VERSION")
  cp -r "${copies[0]}" "$source"
  PKG_CONFIG_PATH=$prefix/lib/pkgconfig RUSTFLAGS="-C debuginfo=0 -C link-arg=-Wl,-rpath,$prefix/lib" \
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
  debian_programs nginx usr/sbin/nginx
}

install_postgresql() {
  debian postgresql-15
  mkdir -p "$folder/bin"
  ln -sf /usr/lib/postgresql/15/bin/{initdb,postgres} "$folder/bin/"
}

# For the broker of examples/kafka. Debian 12 has only older versions, so this installs nothing.
install_java() {
  [[ $(java --version 2>&1) =~ (openjdk|java)\ (2[5-9]|[3-9][0-9]) ]] || { echo 'Install Java 25 or newer.' >&2; return 1; }
  [[ $(mvn --version 2>&1) =~ Maven\ (3\.[1-9][0-9]|[4-9])\. ]] || { echo 'Install Maven 3.10 or newer.' >&2; return 1; }
}

install_grpcurl() {
  conda_forge grpcurl
}

# Makes the program python-NAME, a Python with these packages. Usage: python_with NAME PIP_ARGUMENT...
python_with() {
  local program=$folder/bin/python-$1
  shift
  [ -e "$program" ] && return
  [ -x "$folder/python/bin/pip" ] || python3 -m venv "$folder/python"
  "$folder/python/bin/pip" install --quiet "$@"
  mkdir -p "$folder/bin"
  printf '#!/bin/sh\nexec "%s" "$@"\n' "$folder/python/bin/python" > "$program"
  chmod +x "$program"
}

install_grpcio() {
  python_with grpcio grpcio-tools
}

# This project's Python client. The tests take its dependencies from here, and its source from the repository.
install_client() {
  python_with client "$(dirname "$0")/../python"
}

install_lightgbm() {
  debian libgomp1
  python_with lightgbm "$(dirname "$0")/../python" --requirement "$(dirname "$0")/../examples/policy/requirements.txt"
}

# The server of llama.cpp, and a small language model. Only the part `outside` needs them, so they are installed only when they are named.
install_llama() {
  conda_forge 'llama.cpp=*=cpu*'
  [ -e "$folder/lib/small-model.gguf" ] && return
  python_with gguf gguf==0.19.0 huggingface_hub
  mkdir -p "$folder/lib"
  "$folder/bin/python-gguf" "$(dirname "$0")/gguf-of-model.py" "$folder/lib/unfinished.gguf"
  mv "$folder/lib/unfinished.gguf" "$folder/lib/small-model.gguf"
}

# Jaeger, and the Python SDK of OpenTelemetry. Only the part `outside` needs them, so they are installed only when they are named.
install_traces() {
  debian curl jq openssl
  python_with traces "$(dirname "$0")/../python" opentelemetry-sdk opentelemetry-exporter-otlp-proto-http
  [ -e "$folder/bin/jaeger" ] && return
  local go=go jaeger=github.com/jaegertracing/jaeger/cmd/jaeger
  command -v go > /dev/null || { conda_forge go-nocgo && go=$folder/conda/bin/go; }
  rm -rf "$folder/jaeger-source" && mkdir "$folder/jaeger-source"
  # `go install` refuses Jaeger's module, because it has `replace` lines. Its version 1.76 also contains Jaeger 2.
  (cd "$folder/jaeger-source" && "$go" mod init traces && "$go" get "$jaeger@v1.76.0" &&
    "$go" build -o "$folder/bin/jaeger" "$jaeger")
}

# The official MCP client of Python, for the test of examples/mcp-gate. It is installed only when it is named.
install_mcp() {
  python_with mcp 'mcp==2.4.*'
}

# The Python packages of examples/likeness. They are installed only when they are named.
install_likeness() {
  python_with likeness --requirement "$(dirname "$0")/../examples/likeness/requirements.txt"
}

# Chromium's software driver for Vulkan, and a text model to run on it. They are installed only when they are named.
install_webgpu() {
  debian chromium-common
  mkdir -p "$folder/lib"
  ln -sf /usr/lib/chromium/vk_swiftshader_icd.json "$folder/lib/"
  [ -e "$folder/lib/minilm/model.onnx" ] || node "$(dirname "$0")/text-model.ts" "$folder/lib/minilm"
}

install_buildah() {
  debian buildah
}

install_kubernetes() {
  conda_forge kubernetes-server kubernetes-client kubernetes-helm etcd docker-compose
}

# Only scripts/emulated-cluster.sh needs these, so they are installed only when they are named.
install_emulator() {
  debian debootstrap e2fsprogs gcc libc6-dev openssh-client openssl qemu-system-x86 socat
  conda_forge coredns kubernetes-node
}

install_prometheus() {
  debian_programs prometheus usr/bin/prometheus usr/bin/promtool
}

# The tests boot systemd only in a container.
install_systemd() {
  debian systemd systemd-container
}

# For the hosts of `npm run test:hosts`, and their links.
install_hosts() {
  debian util-linux iproute2 nftables vde-switch vde-wirefilter
}

[ $# -gt 0 ] || set -- "${PROGRAMS[@]}"
for program in "$@"; do
  declare -F "install_$program" > /dev/null || { echo "$program is not one of: ${PROGRAMS[*]}" >&2; exit 2; }
  "install_$program"
done
