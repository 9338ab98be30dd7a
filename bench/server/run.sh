#!/usr/bin/env bash
# `npm run bench`: this checkout against Apache ZooKeeper, against another checkout, or alone.
set -u
cd "$(dirname "$0")" || exit 1
die() { echo "bench: $*" >&2; exit 2; }
from_caller() { case $1 in /*) echo "$1" ;; *) echo "${INIT_CWD:-$OLDPWD}/$1" ;; esac; }

against=apache options=()
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help)
      echo "usage: npm run bench -- [--against apache|none|CHECKOUT] [options]"
      echo "Runs W2, W3 and W4 unless -w names other workloads. docs/performance.md describes them."
      ./compare.sh 2>&1 | tail -n +4
      exit 0 ;;
    --against) [ $# -ge 2 ] || die "--against needs apache, none or the path of a built checkout"; against=$2; shift ;;
    -d | -o | -m) [ $# -ge 2 ] || die "$1 needs a path"; options+=("$1" "$(from_caller "$2")"); shift ;;
    *) options+=("$1") ;;
  esac
  shift
done

[ "$(uname)" = Linux ] || die "the load generator needs Linux (epoll and /proc)"
for tool in gcc make; do command -v $tool > /dev/null || die "$tool is needed to build the load generator"; done
case $against in
  none) sides=(-A ./vivarium-ensemble.sh -a Vivarium) ;;
  apache)
    ./apache-ensemble.sh class-path > /dev/null ||
      die "Apache ZooKeeper is not installed. To measure this server alone: npm run bench -- --against none"
    sides=(-A ./apache-ensemble.sh -a Apache -B ./vivarium-ensemble.sh -b Vivarium) ;;
  *)
    BENCH_CHECKOUT=$(from_caller "$against")
    export BENCH_CHECKOUT
    [ -f "$BENCH_CHECKOUT/dist/cli/main.js" ] || die "$against is not a built checkout: it has no dist/cli/main.js"
    sides=(-A ./vivarium-ensemble.sh -a "$against" -B "env -u BENCH_CHECKOUT ./vivarium-ensemble.sh" -b "this checkout") ;;
esac
exec ./compare.sh "${sides[@]}" -w W2,W3,W4 "${options[@]}"
