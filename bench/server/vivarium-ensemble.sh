#!/usr/bin/env bash
# This server as a side, or that of the built checkout in BENCH_CHECKOUT.
set -u
name=vivarium
. "$(dirname "$0")/side.sh"
checkout=${BENCH_CHECKOUT:-$(cd "$(dirname "$0")/../.." && pwd)}

prepare() { [ -f "$checkout/dist/cli/main.js" ] || die "not built: run npm ci in $checkout"; }
configure() { write_zoo_cfg "$1"; }
launch() {
  spawn "$1" "${NODE:-node}" ${heap:+"--max-old-space-size=$heap"} "$checkout/dist/cli/main.js" serve --log-level warn "$dir/$1/zoo.cfg"
}

side_main "$@"
