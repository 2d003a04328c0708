#!/usr/bin/env bash
# Installs the Python package from its wheel, and runs ruff, mypy, the proof of one slot, and pytest.
# The tests start the built `pq`.
# Usage: scripts/test-python.sh FOLDER [PYTEST_ARGUMENT...], where FOLDER gets the virtual environment.
set -euo pipefail
"python$(cat "$(dirname "$0")/../.python-version")" -m venv "$1"
folder=$(cd "$1" && pwd)
shift
cd "$(dirname "$0")/../python"
export PATH=$folder/bin:$PATH PIP_DISABLE_PIP_VERSION_CHECK=1 OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1

pip install --quiet --no-compile --requirement requirements-dev.txt
rm -f "$folder"/*.whl
pip wheel --quiet --no-deps --wheel-dir "$folder" .
pip install --quiet --no-deps --force-reinstall "$folder"/*.whl
checked=(. ../docs/model ../examples/start ../examples/likeness ../bench/windows/privacy.py)
ruff check --config pyproject.toml "${checked[@]}"
ruff format --config pyproject.toml --check "${checked[@]}"
mypy
python ../docs/model/slot.py
pytest --quiet --disable-warnings "$@"
