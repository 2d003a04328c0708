# Prepares the validator's home before each start: prepare.sh HOME OPTIONS-OF-PQ-INIT...
set -eu
home=$1
shift
# This script is process 1, which gets only the signals that it handles.
trap 'exit 143' TERM

# A home appears whole or not at all. An existing one is never made again, because its keys may have signed.
if [ ! -e "$home" ]; then
  rm -rf "$home.new"
  pq init --home "$home.new" "$@" > /dev/null
  mv "$home.new" "$home"
fi
cat /chart/config.yaml > "$home/config.yaml"

# The link follows changes of the Secret.
if [ -e /secrets/clients/clients.json ]; then
  [ -L "$home/clients.json" ] || [ ! -e "$home/clients.json" ] || mv "$home/clients.json" "$home/clients.json.old"
  ln -sf /secrets/clients/clients.json "$home/clients.json"
elif [ -L "$home/clients.json" ]; then
  rm "$home/clients.json"
fi

# This is the only output, so that `kubectl logs` can save it as a file.
cat "$home/validator.json"

if [ ! -e "$home/genesis.json" ]; then
  [ ! -e /chart/trial.mjs ] || node /chart/trial.mjs "$home"
  until [ -s /genesis/genesis.json ]; do sleep 1; done
fi
