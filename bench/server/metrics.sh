#!/usr/bin/env bash
# What metrics cost on W4: a server that records no summaries against one that does and is scraped every 5 s.
# Takes the options of compare.sh except -n, for example -k 9.
set -eu
cd "$(dirname "$0")"
port=${METRICS_PORT:-22999}
keys="metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
keys="$keys;metricsProvider.httpHost=127.0.0.1;metricsProvider.httpPort=$port"
node -e "setInterval(() => fetch('http://127.0.0.1:$port/metrics').then((r) => r.text()).catch(() => {}), 5000)" &
scraper=$!
trap 'kill $scraper' EXIT
./compare.sh -w W4 \
  -a "no metrics" -A "env NODE_OPTIONS=--import=./no-metrics.mjs ./vivarium-ensemble.sh" \
  -b "scraped" -B "env BENCH_ZOOCFG=$keys ./vivarium-ensemble.sh" "$@"
