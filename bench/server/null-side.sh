#!/usr/bin/env bash
# The null server as a side: the limit for a real one. Three or five servers replicate and log every write.
# One server only answers, which shows how fast zkload can go, unless BENCH_NULL_LOG is set.
set -u
here=$(cd "$(dirname "$0")" && pwd)
name=null
. "$here/side.sh"

prepare() { [ -z "${BENCH_TLS:-}" ] || die "it has no TLS"; make -s -C "$here" nullserver; }
configure() { :; }
launch() {
  local replica=(--log "$dir/$1/log" --id "$1" --servers "$servers" --leader-port "$(quorum_port "$servers")")
  [ "$servers" -gt 1 ] || [ -n "${BENCH_NULL_LOG:-}" ] || replica=()
  spawn "$1" "$here/nullserver" "$(client_port "$1")" "${replica[@]}"
}
# It cannot recover.
unset -f verb_stop_member verb_start_member verb_restart_member

side_main "$@"
