#!/usr/bin/env bash
# Installs Xian for this example's test, with the Python that it needs: install-xian.sh FOLDER
set -euo pipefail
micromamba create --yes --quiet --no-pyc --prefix "$1" --override-channels --channel conda-forge python=3.14 pip
"$1/bin/python" -m pip install --quiet --no-compile --no-deps --disable-pip-version-check --root-user-action ignore \
  --requirement "$(dirname "$0")/requirements.txt"
