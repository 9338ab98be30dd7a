#!/usr/bin/env bash
# Counts what one write of X1 costs each server of a side. bench/README.md defines the columns.
set -u
here=$(cd "$(dirname "$0")" && pwd)
. "$here/workloads.sh"
die() { echo "write-cost: $*" >&2; exit 1; }
usage() { die "usage: write-cost.sh [-n SERVERS (3)] [-s SECONDS (3)] [-W WARM_UP_SECONDS (10)] [-p PORT (22810)] SIDE..."; }

export BENCH_SERVERS=3 BENCH_BASE_PORT=22810 BENCH_NULL_LOG=1
seconds=3 warm=10
while getopts n:s:W:p: option; do
  case $option in n) BENCH_SERVERS=$OPTARG ;; s) seconds=$OPTARG ;; W) warm=$OPTARG ;; p) BENCH_BASE_PORT=$OPTARG ;; *) usage ;; esac
done
side=("${@:OPTIND}")
[ ${#side[@]} -gt 0 ] || usage
[[ $seconds,$warm =~ ^[1-9][0-9]*,[1-9][0-9]*$ ]] || die "-s and -W must be whole numbers, 1 or more"
case $(findmnt -no FSTYPE -T "${TMPDIR:-/tmp}" | tail -n 1) in
  ext4) events=raw_syscalls:sys_enter,ext4:ext4_sync_file_enter ;;
  xfs) events=raw_syscalls:sys_enter,xfs:xfs_file_fsync ;;
  *) die "TMPDIR must be on ext4 or XFS" ;;
esac
perf stat -e $events true > /dev/null 2>&1 || die "perf cannot count $events; that usually takes root"
command -v ss > /dev/null || die "ss is needed to count packets"
make -s -C "$here" zkload || exit 1

work=$(mktemp -d "${TMPDIR:-/tmp}/zkcost.XXXXXX") || exit 1
export BENCH_DATA_DIR=$work/side
load=
trap '[ -z "$load" ] || kill -KILL "$load"; "${side[@]}" stop; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
"${side[@]}" start > /dev/null || exit 1
connect=$("${side[@]}" connect-string)
IFS=, read -ra hosts <<< "$connect"
read -ra pids <<< "$("${side[@]}" pids)"

srvr() { (exec 3<>"/dev/tcp/${1/://}" && printf srvr >&3 && sed -n "s/^$2: //p" <&3); }   # host field
counters() {   # pid: wake-ups, preemptions, packets with data, all packets
  cat "/proc/$1"/task/*/status | awk '/^voluntary/ { v += $2 } /^nonvoluntary/ { n += $2 } END { printf "%d %d ", v, n }'
  ss -HOtinp | grep "pid=$1," | tr ' ' '\n' | awk -F: '{ n[$1] += $2 } END { print n["data_segs_out"] + 0, n["segs_out"] + 0 }'
}

# The load is paused while the counters are read, so that all cover the same writes. One node keeps its set-up short.
workload X1
# shellcheck disable=SC2086
"$here/zkload" --hosts "$connect" $W_ARGS --nodes 1 --poke 0 --warmup 0 --seconds 86400 > /dev/null &
load=$!
sleep "$warm"
kill -STOP $load || exit 1
first=$(srvr "${hosts[0]}" Zxid)
counted=(sh -c "kill -CONT $load; sleep $seconds; kill -STOP $load")
for pid in "${pids[@]}"; do
  counted=(perf stat -x ' ' -e "$events" -o "$work/$pid.perf" -p "$pid" -- "${counted[@]}")
  counters "$pid" > "$work/$pid"
done
"${counted[@]}" || die "perf failed"
for pid in "${pids[@]}"; do { counters "$pid"; awk '/^[0-9<]/ { print $1 }' "$work/$pid.perf"; } >> "$work/$pid"; done
writes=$(($(srvr "${hosts[0]}" Zxid) - first))
kill -CONT $load
kill -TERM $load
wait $load || { load=; die "zkload failed"; }
load=
[ "$writes" -gt 0 ] || die "no writes were counted"

echo "per write, over $writes writes of a client of server 1"
printf '%-14s' server
printf '%14s' "system calls" wake-ups preemptions packets "bare ACKs" syncs
echo
for i in "${!pids[@]}"; do
  printf '%-14s' "$((i + 1)) $(srvr "${hosts[i]}" Mode)"
  read -rd '' woken0 preempted0 data0 all0 woken preempted data all calls syncs < "$work/${pids[i]}"
  printf '%s\n' "$calls" $((woken - woken0)) $((preempted - preempted0)) $((data - data0)) $((all - all0 - data + data0)) "$syncs" |
    awk -v writes="$writes" '{ printf "%14.2f", $1 / writes } END { print "" }'
done
