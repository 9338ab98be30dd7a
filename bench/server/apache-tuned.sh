#!/usr/bin/env bash
# Apache ZooKeeper with the settings that make it fastest on two cores. docs/internals/benchmarks.md lists those that were tried.
set -u
settings=(
  nio.numWorkerThreads=0
  commitProcessor.numWorkerThreads=0
)
export BENCH_JVMFLAGS="${settings[*]/#/-Dzookeeper.} ${BENCH_JVMFLAGS:-}"
exec "$(dirname "$0")/apache-ensemble.sh" "$@"
