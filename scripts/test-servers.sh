#!/usr/bin/env bash
# Installs MLflow and MLServer, and lets the built `pq` vote through both. MLflow and the tests run on the default Python.
# MLServer supports no Python after 3.12, so micromamba installs that version for it alone.
# Usage: scripts/test-servers.sh FOLDER [PYTEST_ARGUMENT...], where FOLDER gets the virtual environment.
set -euo pipefail
folder=$(mkdir -p "$1" && cd "$1" && pwd)
# Inside the clone, .python-version would choose the older Python.
(cd / && python3 -m venv "$folder")
shift
cd "$(dirname "$0")/../python"
export PATH=$folder/bin:$PATH PIP_DISABLE_PIP_VERSION_CHECK=1 OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1

pip install --quiet --no-compile --no-deps --requirement requirements-servers.txt
[ -d "$folder/mlserver" ] ||
  micromamba create --yes --quiet --no-pyc --prefix "$folder/mlserver" --override-channels --channel conda-forge python=3.12 pip
"$folder/mlserver/bin/python" -m pip install --quiet --no-compile --no-deps --root-user-action ignore --requirement requirements-mlserver.txt
ln -sf "$folder/mlserver/bin/mlserver" "$folder/bin/"
PYTHONPATH=src pytest --quiet --disable-warnings -p no:cacheprovider tests/real_servers.py "$@"
