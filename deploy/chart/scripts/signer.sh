# Starts the signer, and makes its key at the first start: signer.sh [--unused-key] OPTIONS-OF-THE-KEY...
set -eu
unused=
[ "$1" != --unused-key ] || { unused=$1; shift; }
[ -e /signer/home/signer.json ] || pq signer init --home /signer/home $unused "$@"
exec pq signer start --home /signer/home --listen unix:/socket/signer.sock "$@"
