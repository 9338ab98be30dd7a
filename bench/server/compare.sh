#!/usr/bin/env bash
# Runs workloads in turns (A B A B ...) against one or more sides, and prints
# their medians and the ratio of the last side to each other one. A side is a command
# that follows the contract in bench/README.md, for example ./apache-ensemble.sh.
set -u
here=$(cd "$(dirname "$0")" && pwd)
. "$here/workloads.sh"

usage() {
  cat >&2 <<'U'
usage: compare.sh -A CMD [-B CMD]... [options]
  -A, -B CMD   the sides (words are split; "verb" is appended)
  -a, -b NAME  their names in the tables, in the same order
  -w LIST      workloads, e.g. W2 or W1,W3 or all or standard (standard = W1..W8)
  -n N         servers per side: 1, 3 or 5 (1)
  -t           TLS with certificates, for clients and between the servers
  -k K         repetitions per side (3)
  -s S         measured seconds per run (5)
  -u S         warm-up seconds at the head of every run (1)
  -W S         first warm each side up until it is steady, for at most S seconds (120);
               a list such as 40,8 has the limit of each side
  -f           restart the servers, with empty data, before every single run
               (W8 always does); without it both sides stay up and take turns
  -p PORT      base port of the first side (22810); each next side adds 100
  -d DIR       where the data directories go (a fresh directory under TMPDIR)
  -o FILE      append every figure: time workload servers side rep key value
  -m FILE      append one Markdown row per workload and side
  -x 'ARGS'    more zkload options for every run
U
  exit 1
}
die() { echo "compare: $*" >&2; exit 1; }

commands=("") names=(A)
list=standard n=1 k=3 secs=5 warm=1 pre=120 fresh=no port=22810 work= tsv= md= extra= tls=
while getopts A:B:a:b:w:n:k:s:u:W:ftp:d:o:m:x: o; do
  case $o in
    A) commands[0]=$OPTARG ;; B) commands+=("$OPTARG") ;; a) names[0]=$OPTARG ;; b) names+=("$OPTARG") ;;
    w) list=$OPTARG ;; n) n=$OPTARG ;; k) k=$OPTARG ;; s) secs=$OPTARG ;; u) warm=$OPTARG ;;
    W) pre=$OPTARG ;; f) fresh=yes ;; p) port=$OPTARG ;; d) work=$OPTARG ;; o) tsv=$OPTARG ;;
    t) tls=yes ;; m) md=$OPTARG ;; x) extra=$OPTARG ;; *) usage ;;
  esac
done
[ -n "${commands[0]}" ] || usage
[ "$OPTIND" -gt $# ] || die "unexpected argument ${!OPTIND}; workloads follow -w, as in -w W1,W3"
[ ${#names[@]} -le ${#commands[@]} ] || die "-b needs -B"
letters=({A..Z})
[ ${#commands[@]} -le ${#letters[@]} ] || die "at most ${#letters[@]} sides"
[[ $n == [135] ]] || die "-n must be 1, 3 or 5, not \"$n\""
[[ $k =~ ^[1-9][0-9]*$ ]] || die "-k must be a whole number, 1 or more, not \"$k\""
require_seconds() { [[ $2 =~ ^(0|[1-9][0-9]*)(\.[0-9]+)?$ ]] || die "$1 must be a number of seconds, not \"$2\""; }
require_seconds -s "$secs"
require_seconds -u "$warm"
IFS=, read -ra warm_limits <<< "$pre,"
for limit in "${warm_limits[@]}"; do require_seconds -W "$limit"; done
[[ $pre != *,* ]] || [ ${#warm_limits[@]} = ${#commands[@]} ] || die "-W needs one number, or one for each side"
[[ $secs == *[1-9]* ]] || die "-s must be more than 0 seconds, not \"$secs\""
case $extra in *--seconds* | *--warmup*) die "-x cannot set --seconds or --warmup; -s and -u do" ;; esac
case $list in all) list="$STANDARD_WORKLOADS $EXTRA_WORKLOADS" ;; standard) list=$STANDARD_WORKLOADS ;; esac
list=${list//,/ }
[ -n "${list// /}" ] || die "-w names no workload"
for w in $list; do workload "$w" || die "unknown workload $w"; done
for file in "$tsv" "$md"; do [ -z "$file" ] || true 2> /dev/null >> "$file" || die "$file cannot be written"; done
zkload=$here/zkload${tls:+-tls}
make -s -C "$here" "${zkload##*/}" >&2 || die "cannot build zkload${tls:+; -t needs the headers of OpenSSL (libssl-dev)}"
sides=${letters[*]:0:${#commands[@]}}
last=${sides: -1} others=${sides%?}
declare -A command_of=() name_of=() port_of=() warm_limit_of=()
for i in "${!commands[@]}"; do
  s=${letters[i]}
  command_of[$s]=${commands[i]} name_of[$s]=${names[i]:-$s} port_of[$s]=$((port + 100 * i))
  warm_limit_of[$s]=${warm_limits[i]:-$pre}
done

made=no
if [ -z "$work" ]; then work=$(mktemp -d "${TMPDIR:-/tmp}/zkcompare.XXXXXX") || exit 1; made=yes; fi
mkdir -p "$work" || exit 1
work=$(cd "$work" && pwd)
scratch=$(mktemp -d "$work/run.XXXXXX") || exit 1

heap=
side() {   # side LETTER verb
  # shellcheck disable=SC2086
  env BENCH_SERVERS="$n" BENCH_BASE_PORT="${port_of[$1]}" BENCH_DATA_DIR="$work/side-$1" ${heap:+BENCH_HEAP_MB="$heap"} \
    timeout 150 ${command_of[$1]} "$2"
}
declare -A up=() hosts=() pids=()
start_side() {
  side "$1" start > "$scratch/start" 2>&1 || { cat "$scratch/start" >&2; made=no; die "side $1 did not start (what it left is in $work)"; }
  up[$1]=1
  hosts[$1]=$(side "$1" connect-string) || die "side $1: no connect string"
  pids[$1]=$(side "$1" pids | tr ' ' ,) || die "side $1: no pids"
  [ -n "${hosts[$1]}" ] && [ -n "${pids[$1]}" ] || die "side $1: empty connect string or pids"
}
stop_side() { [ -n "${up[$1]:-}" ] || return 0; up[$1]=; side "$1" stop > /dev/null 2>&1; }
finish() {
  for s in $sides; do stop_side "$s"; done
  rm -rf "$scratch"
  [ $made = no ] || rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM
export BENCH_TLS=${tls:+$scratch/tls}
[ -z "$tls" ] || "$here/certificates.sh" "$BENCH_TLS" || die "cannot make certificates; -t needs the command openssl, version 3"

rss_of() {   # KiB, summed over the side's pids
  local p t=0 v
  for p in ${pids[$1]//,/ }; do v=$(awk '$1 == "VmRSS:" { print $2 }' "/proc/$p/status" 2>/dev/null); t=$((t + ${v:-0})); done
  echo "$t"
}
ticks_of() {   # CPU ticks of the side's processes, then of HotSpot's compiler threads among them
  local p
  for p in ${pids[$1]//,/ }; do cat "/proc/$p/stat"; grep -hs '(C[12] Compiler' "/proc/$p"/task/*/stat; done |
    awk '{ jit = /\(C[12] Compiler/; sub(/^.*\) /, ""); t[jit] += $12 + $13 } END { print t[0] + 0, t[1] + 0 }'
}
holds() { awk "BEGIN { exit !($1) }"; }
figure() { sed -n "s/^$1=//p" "$scratch/kv"; }   # of the last run
settle() { side "$1" settle > /dev/null 2>&1 || sleep 3; }

declare -A R=()
failed=0
put() {   # workload side rep key value
  R[$2,$4]="${R[$2,$4]:-} $5"
  [ -z "$tsv" ] || printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\n' "$(date +%s)" "$1" "$n" "$2" "$3" "$4" "$5" >> "$tsv"
}
load() {   # workload side rep seconds warm; rep 0 is not recorded
  local w=$1 s=$2 rep=$3 rc key val ticks times="--seconds $4 --warmup $5"
  [ "$W_KIND" != memory ] || times=
  local targets=${hosts[$s]}
  if [ -n "$W_ROLE" ] && [ "$n" -gt 1 ]; then targets=$(side "$s" "$W_ROLE") || die "side $s: $w needs the address of a $W_ROLE"; fi
  ticks=$(ticks_of "$s")
  # shellcheck disable=SC2086
  timeout $((${4%.*} + ${5%.*} + 400)) "$zkload" --hosts "$targets" --pids "${pids[$s]}" --kv \
    ${tls:+--tls "$BENCH_TLS"} $W_ARGS $extra $times > "$scratch/kv" 2> "$scratch/err"
  rc=$?
  # A cold server may answer nothing in one window.
  if [ "$rep" = 0 ] && [ $rc = 4 ] && [ "$(figure primary_count)" = 0 ]; then return 0; fi
  grep -v '^$' "$scratch/err" | sed "s/^/  [$w $s$rep] /" >&2
  if [ $rc -ne 0 ]; then
    echo "  [$w $s$rep] zkload failed with status $rc" >&2
    failed=$((failed + 1))
    R[$s,failed]=$((${R[$s,failed]:-0} + 1))
    return 1
  fi
  awk '$4 && $3 > $1 { printf "jit_cpu_pct=%.1f\n", ($4 > $2 ? 100 * ($4 - $2) / ($3 - $1) : 0) }' <<< "$ticks $(ticks_of "$s")" >> "$scratch/kv"
  [ "$rep" != 0 ] || return 0
  while IFS='=' read -r key val; do put "$w" "$s" "$rep" "$key" "$val"; done < "$scratch/kv"
}
warm_up() {   # workload side
  local w=$1 s=$2 spent=0 window why="there was none" pre=${warm_limit_of[$2]}
  holds "$pre <= ${W_WARM_MAX:-$pre}" || pre=$W_WARM_MAX
  : > "$scratch/windows"
  while [ -n "$why" ] && holds "$pre - $spent >= 0.01"; do
    window=$(awk "BEGIN { print ($pre - $spent < 1 ? $pre - $spent : 1) }")
    load "$w" "$s" 0 "$window" 0 || { why="it failed"; break; }
    echo "$(figure primary_per_s) $(figure server_cpu_us_per_op) $(figure jit_cpu_pct)" >> "$scratch/windows"
    spent=$(awk "BEGIN { print $spent + $(figure window_s) }")
    why=$(awk -v operations="$W_WARM_OPS" -f "$here/steady.awk" "$scratch/windows")
    holds "$pre - $spent >= 0.5" || break   # a shorter window would be mostly noise
  done
  put "$w" "$s" 0 warm_up_s "$spent"
  put "$w" "$s" 0 warm_up_cut $((${#why} > 0))
  [ -z "$why" ] || R[$s,cold]=$why
}
memory_run() {   # workload side rep
  local w=$1 s=$2 rep=$3 r0 r1 r2 l0 l1 c
  start_side "$s"
  settle "$s"
  r0=$(rss_of "$s")
  l0=$(side "$s" live-kib 2> /dev/null) || l0=
  if load "$w" "$s" "$rep" 1 0; then
    r1=$(rss_of "$s")
    settle "$s"
    r2=$(rss_of "$s")
    l1=$(side "$s" live-kib 2> /dev/null) || l1=
    c=$(figure primary_count)
    put "$w" "$s" "$rep" rss_base_kib "$r0"
    put "$w" "$s" "$rep" rss_loaded_kib "$r1"
    put "$w" "$s" "$rep" rss_settled_kib "$r2"
    put "$w" "$s" "$rep" bytes_per_znode "$(awk -v a="$r0" -v b="$r2" -v c="$c" -v n="$n" 'BEGIN { printf "%.1f", (b - a) * 1024 / c / n }')"
    if [ -n "$l0" ] && [ -n "$l1" ]; then
      put "$w" "$s" "$rep" live_bytes_per_znode "$(awk -v a="$l0" -v b="$l1" -v c="$c" -v n="$n" 'BEGIN { printf "%.1f", (b - a) * 1024 / c / n }')"
    fi
  fi
  stop_side "$s"
}

stat3() {   # median min max of the arguments
  [ $# -gt 0 ] || { echo "- - -"; return; }
  printf '%s\n' "$@" | sort -g | awk '{ v[NR] = $1 } END { m = NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2; print m, v[1], v[NR] }'
}
middle_half() { printf '%s\n' "$@" | sort -g | head -n $(($# - $# / 4)) | tail -n +$(($# / 4 + 1)); }
row() {   # label key scale format
  local s m lo hi out
  out=$(printf '  %-28s' "$1")
  for s in $sides; do
    # shellcheck disable=SC2086
    read -r m lo hi <<< "$(stat3 ${R[$s,$2]:-})"
    if [ "$m" = - ]; then out="$out$(printf '%30s' -)"
    else out="$out$(awk -v m="$m" -v lo="$lo" -v hi="$hi" -v k="$3" -v f="$4" 'BEGIN { printf "%30s", sprintf(f " (" f " - " f ")", m / k, lo / k, hi / k) }')"; fi
  done
  for s in $others; do
    # After a failed run the rounds no longer pair up.
    if [ -n "${R[$s,failed]:-}${R[$last,failed]:-}" ]; then out="$out$(printf '%9s' -)"
    else out="$out$(awk -v a="${R[$s,$2]:-}" -v b="${R[$last,$2]:-}" -f "$here/ratio.awk")"; fi
  done
  echo "$out"
}
med() { local m; read -r m _ <<< "$(stat3 ${R[$1,$2]:-})"; echo "$m"; }
unsteady() {   # side: a line for each reason to distrust its figures
  local m lo hi
  [ "$W_KIND" != memory ] || return 0
  [ -z "${R[$1,cold]:-}" ] || echo "warm-up: ${R[$1,cold]}"
  # shellcheck disable=SC2046,SC2086
  read -r m lo hi <<< "$(stat3 $(middle_half ${R[$1,primary_per_s]:-}))"
  [ "$m" = - ] || holds "$hi - $lo <= 0.15 * $m" || echo "measurement: the middle half of the rates spans more than 15 %"
  m=$(med "$1" jit_cpu_pct)
  [ "$m" = - ] || holds "$m <= 5" || echo "measurement: compiling took $m % of the CPU"
}

for w in $list; do
  workload "$w"
  R=()
  heap=${BENCH_HEAP_MB:-$W_HEAP}
  if [ $W_KIND = memory ] || [ $fresh = yes ]; then
    for s in $sides; do stop_side "$s"; done
  else
    for s in $sides; do [ -n "${up[$s]:-}" ] || start_side "$s"; done
    for s in $sides; do warm_up "$w" "$s"; done
  fi
  for rep in $(seq "$k"); do
    for s in $sides; do
      if [ $W_KIND = memory ]; then memory_run "$w" "$s" "$rep"
      elif [ $fresh = yes ]; then
        start_side "$s"
        warm_up "$w" "$s"
        load "$w" "$s" "$rep" "$secs" "$warm"
        stop_side "$s"
      else load "$w" "$s" "$rep" "$secs" "$warm"
      fi
    done
  done
  echo "$w  $W_DESC; $n server(s)${tls:+ with TLS}, $k run(s) per side; median (least - most), and the median of the rounds' ratios"
  printf '%30s' ""
  for s in $sides; do printf ' %29s' "$s: ${name_of[$s]}"; done
  for s in $others; do printf '%9s' "$last/$s"; done
  echo
  row "$W_UNIT/s" primary_per_s 1 %.0f
  row "p50 us" p50_us 1 %.0f
  row "p99 us" p99_us 1 %.0f
  row "server CPU us/${W_UNIT%s}" server_cpu_us_per_op 1 %.1f
  row "peak RSS MiB" rss_peak_kib 1024 %.0f
  if [ $W_KIND = memory ]; then
    row "RSS before MiB" rss_base_kib 1024 %.0f
    row "RSS settled MiB" rss_settled_kib 1024 %.0f
    row "RSS bytes/znode/server" bytes_per_znode 1 %.0f
    row "live bytes/znode/server" live_bytes_per_znode 1 %.0f
  fi
  row "server CPU %" server_cpu_pct 1 %.0f
  row "generator CPU %" loadgen_cpu_pct 1 %.0f
  row "other CPU %" other_cpu_pct 1 %.0f
  row "longest silence s" longest_silence_s 1 %.1f
  [ $W_KIND = memory ] || row "warm-up s" warm_up_s 1 %.0f
  for s in $sides; do
    unsteady "$s" | sed "s/^/  side $s: NOT STEADY in the /"
    put "$w" "$s" 0 unsteady "$(unsteady "$s" | wc -l)"
  done
  for s in $sides; do [ -z "${R[$s,failed]:-}" ] || echo "  side $s: ${R[$s,failed]} run(s) FAILED"; done
  echo
  if [ -n "$md" ]; then
    for s in $sides; do
      nm=${name_of[$s]}
      [ -z "$(unsteady "$s")" ] || nm="$nm (not steady)"
      awk -v w="$w" -v d="$W_DESC" -v n="$n" -v nm="$nm" -v t="$(med "$s" primary_per_s)" -v u="$W_UNIT" -v p50="$(med "$s" p50_us)" \
        -v p99="$(med "$s" p99_us)" -v c="$(med "$s" server_cpu_us_per_op)" -v r="$(med "$s" rss_peak_kib)" -v b="$(med "$s" bytes_per_znode)" -v lb="$(med "$s" live_bytes_per_znode)" \
        -v g="$(med "$s" loadgen_cpu_pct)" -v o="$(med "$s" other_cpu_pct)" -v sc="$(med "$s" server_cpu_pct)" \
        -v rng="$(stat3 ${R[$s,primary_per_s]:-} | cut -d' ' -f2-)" 'BEGIN {
          split(rng, q, " ")
          printf "| %s | %d | %s | %.0f %s/s (%.0f - %.0f) | %.0f | %.0f | %.1f | %.0f%s | %.0f | %.0f | %.0f |\n", w, n, nm, t, u, q[1], q[2], p50, p99, c, r / 1024, (b == "-" ? "" : sprintf(" (%.0f B RSS%s per znode and server)", b, lb == "-" ? "" : sprintf(", %.0f B live", lb))), sc, g, o }' >> "$md"
    done
  fi
done
[ $failed -eq 0 ] || { echo "compare: $failed run(s) failed" >&2; exit 1; }
