#!/usr/bin/env bash
# The toy server as a side: the smallest example of the contract in bench/README.md,
# and the way to see how fast zkload itself can go.
#   compare.sh -A ./null-side.sh -a "nothing" -w W2
set -u
here=$(cd "$(dirname "$0")" && pwd)
base=${BENCH_BASE_PORT:-22810}
dir=${BENCH_DATA_DIR:-${TMPDIR:-/tmp}/zkbench-null-$base}
servers=1      # always one, whatever BENCH_SERVERS says

ours() {   # the pid, if the process is still the one that start made
  local pid t
  read -r pid t 2>/dev/null < "$dir/pid" || return 1
  [ "$(awk '{ sub(/^.*\) /, ""); print $20 }' "/proc/$pid/stat" 2>/dev/null)" = "$t" ] && echo "$pid"
}

case ${1:-} in
  start)
    ours > /dev/null && { echo "already running" >&2; exit 1; }
    mkdir -p "$dir" && make -s -C "$here" nullserver || exit 1
    setsid "$here/nullserver" "$base" > "$dir/out" 2>&1 < /dev/null &
    echo "$! $(awk '{ sub(/^.*\) /, ""); print $20 }' "/proc/$!/stat")" > "$dir/pid"
    for _ in $(seq 100); do
      (exec 3<>"/dev/tcp/127.0.0.1/$base") 2>/dev/null && ours > /dev/null && exit 0
      sleep 0.05
    done
    cat "$dir/out" >&2
    exit 1 ;;
  stop)
    if p=$(ours); then
      kill "$p"
      for _ in $(seq 100); do ours > /dev/null || break; sleep 0.05; done
    fi
    rm -f "$dir/pid" "$dir/out"
    rmdir "$dir" 2>/dev/null
    exit 0 ;;
  status) p=$(ours) && echo "$servers pid $p port $base" ;;
  connect-string) echo "127.0.0.1:$base" ;;
  pids) ours ;;
  settle) exit 64 ;;
  *) echo "usage: null-side.sh start|stop|status|connect-string|pids|settle" >&2; exit 1 ;;
esac
