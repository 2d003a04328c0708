# Starts the signer, and makes its key at the first start: signer.sh OPTIONS-OF-THE-KEY...
set -eu
[ -e /signer/home/signer.json ] || pq signer init --home /signer/home "$@"
exec pq signer start --home /signer/home --listen unix:/socket/signer.sock "$@"
