#!/bin/sh
# Starts a server from the container's variables, which net/container reads. Any other command gets a zoo.cfg, and is run.
set -eu

deploy=$(dirname "$(readlink -f "$0")")
export VIVARIUM_CONTAINER="${VIVARIUM_CONTAINER:-script}" ZOO_LOG_DIR="${ZOO_LOG_DIR:-/logs}"

case "$*" in
  "" | "zkServer.sh start-foreground") exec "$deploy/zkServer.sh" start-foreground ;;
esac
node --disable-sigusr1 "$deploy/../dist/cli/container-draft.js" "$1"
exec "$@"
