#!/usr/bin/env bash
# `npm run bench`: this checkout against Apache ZooKeeper, the limit and other checkouts, or alone.
set -u
cd "$(dirname "$0")" || exit 1
die() { echo "bench: $*" >&2; exit 2; }
from_caller() { case $1 in /*) echo "$1" ;; *) echo "${INIT_CWD:-$OLDPWD}/$1" ;; esac; }

against=() options=() own_name=
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help)
      echo "usage: npm run bench -- [--against apache|apache-default|limit|none|CHECKOUT]... [options]"
      echo "Runs W2, W3 and W4 unless -w names other workloads. docs/internals/benchmarks.md describes them."
      ./compare.sh 2>&1 | tail -n +4
      exit 0 ;;
    --against) [ $# -ge 2 ] || die "--against needs apache, apache-default, limit, none or the path of a built checkout"; against+=("$2"); shift ;;
    -d | -o | -m) [ $# -ge 2 ] || die "$1 needs a path"; options+=("$1" "$(from_caller "$2")"); shift ;;
    -b) [ $# -ge 2 ] || die "-b needs a name"; own_name=$2; shift ;;
    *) options+=("$1") ;;
  esac
  shift
done

[ "$(uname)" = Linux ] || die "the load generator needs Linux (epoll and /proc)"
for tool in gcc make; do command -v $tool > /dev/null || die "$tool is needed to build the load generator"; done
sides=()
add_side() { if [ ${#sides[@]} = 0 ]; then sides=(-A "$1" -a "$2"); else sides+=(-B "$1" -b "$2"); fi; }
for other in "${against[@]:-apache}"; do
  case $other in
    none) [ ${#against[@]} = 1 ] || die "--against none excludes any other --against" ;;
    limit)
      [[ " ${options[*]} " != *" -t "* ]] || die "--against limit does not support -t"
      add_side "env BENCH_NULL_LOG=1 ./null-side.sh" limit ;;
    apache | apache-default)
      ./apache-ensemble.sh class-path > /dev/null ||
        die "Apache ZooKeeper is not installed. To measure this server alone: npm run bench -- --against none"
      if [ "$other" = apache ]; then add_side ./apache-tuned.sh "Apache, tuned"; else add_side ./apache-ensemble.sh "Apache, default"; fi ;;
    *)
      # compare.sh splits a command at spaces, so the path goes in a variable, which env -S expands.
      variable=BENCH_CHECKOUT_${#sides[@]}
      export "$variable=$(from_caller "$other")"
      [ -f "${!variable}/dist/cli/main.js" ] || die "$other is not a built checkout: it has no dist/cli/main.js"
      add_side "env -SBENCH_CHECKOUT=\${$variable} ./vivarium-ensemble.sh" "$other"
      own_name=${own_name:-this checkout} ;;
  esac
done
add_side "env -u BENCH_CHECKOUT ./vivarium-ensemble.sh" "${own_name:-Vivarium}"
exec ./compare.sh "${sides[@]}" -w W2,W3,W4 "${options[@]}"
