#!/bin/sh
# Runs the pq of this clone, with the Node.js that `npm ci` has installed. It also works through PATH, and through a symbolic link.

# Older versions of macOS lack `readlink -f`.
file=$0
while [ -L "$file" ]; do
  target=$(readlink -- "$file")
  case $target in
    /*) file=$target ;;
    *) file=$(dirname -- "$file")/$target ;;
  esac
done
clone=$(CDPATH='' cd -P -- "$(dirname -- "$file")" && pwd) || exit 2

if [ ! -x "$clone/node_modules/.bin/node" ] || [ ! -f "$clone/build/cli/pq.js" ]; then
  printf 'pq is not built yet. Run "npm ci" in the folder %s, and try again.\n' "$clone" >&2
  exit 2
fi

# The commands that pq suggests begin with this name. A shell passes the whole path of a program that it found through PATH.
PQ_CALLED_AS=$0
case $0 in
  /*) if [ "$(command -v "${0##*/}")" -ef "$0" ]; then PQ_CALLED_AS=${0##*/}; fi ;;
  */*) ;;
  *) PQ_CALLED_AS=./$0 ;;
esac
export PQ_CALLED_AS

# With exec, Node.js takes over this process, and so gets its signals.
exec "$clone/node_modules/.bin/node" "$clone/build/cli/pq.js" "$@"
