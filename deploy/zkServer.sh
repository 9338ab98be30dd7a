#!/usr/bin/env bash
# The commands of Apache's zkServer.sh that containers use, for existing health checks and start commands.
set -eu

conf=${ZOOCFGDIR:-/conf}
[ "$conf" != /conf ] || conf=${ZOO_CONF_DIR:-/conf}
if [ "${1:-}" = --config ] && [ $# -ge 2 ]; then
  conf=$2
  shift 2
fi
# As in Apache, a plain file name is in the configuration directory.
file=${2:-${ZOOCFG:-zoo.cfg}}
case "$file" in
  */*) ;;
  *) file=$conf/$file ;;
esac

# As in Apache, these may set JVMFLAGS and SERVER_JVMFLAGS.
for script in "$conf/zookeeper-env.sh" "$conf/java.env"; do
  [ -f "$script" ] || continue
  if [ "${VIVARIUM_CONTAINER:-}" = image ] && [ "$(id -u)" -eq 0 ]; then
    # The server's user may be able to write the script, so root does not run it. It runs as user 1000, and only
    # these two variables are taken from it.
    for name in JVMFLAGS SERVER_JVMFLAGS; do
      # shellcheck disable=SC2016
      value=$(setpriv --reuid 1000 --regid 1000 --clear-groups bash -c '[ -r "$0" ] && { . "$0" >&2; printf %s "${!1}"; }' "$script" "$name") ||
        { echo "$script: user 1000 cannot read or run this file" >&2 && exit 2; }
      export "$name=$value"
    done
    continue
  fi
  set -a +eu
  # shellcheck source=/dev/null
  . "$script"
  set +a -eu
done

main=$(dirname "$(readlink -f "$0")")/../dist/cli/main.js
case "${1:-}" in
  status) exec node --disable-sigusr1 "$main" status -- "$file" ;;
  start-foreground) exec node --disable-sigusr1 "$main" serve -- "$file" ;;
  version) exec node "$main" --version ;;
esac
echo "Usage: $0 [--config <conf-dir>] {start-foreground|status|version} [zoo.cfg]" >&2
exit 2
