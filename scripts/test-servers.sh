#!/usr/bin/env bash
# Installs MLflow and MLServer, and lets the built `pq` vote through both. They have a virtual environment of their own, because they
# need older libraries than the other Python tests.
# Usage: scripts/test-servers.sh FOLDER [PYTEST_ARGUMENT...], where FOLDER gets the virtual environment.
set -euo pipefail
python3 -m venv "$1"
folder=$(cd "$1" && pwd)
shift
cd "$(dirname "$0")/../python"
export PATH=$folder/bin:$PATH PIP_DISABLE_PIP_VERSION_CHECK=1 OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1

pip install --quiet --no-compile --no-deps --requirement requirements-servers.txt
PYTHONPATH=src pytest --quiet --disable-warnings -p no:cacheprovider tests/real_servers.py "$@"
