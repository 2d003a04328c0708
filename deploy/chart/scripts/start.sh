# Starts the validator: start.sh HOME. After the first start, it no longer needs the genesis ConfigMap.
set -eu
[ ! -s /genesis/genesis.json ] || exec pq start --home "$1" --genesis /genesis/genesis.json
exec pq start --home "$1"
