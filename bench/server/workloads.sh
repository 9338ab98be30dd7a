# The standard workloads (sourced by compare.sh; docs/internals/benchmarks.md describes them).
# workload NAME sets W_DESC, W_ARGS (zkload options), W_KIND (load|memory),
# W_UNIT, W_WARM_MAX (seconds; empty: as -W says) and W_HEAP (heap for servers that take one, in MB; empty: default).
# W_WARM_OPS is the least number of operations in a warm-up. It is lower where one operation takes many events.
# W_ROLE (leader|follower) puts all sessions on one server with that role; empty: they are spread over all servers.

STANDARD_WORKLOADS="W1 W2 W3 W4 W5 W6 W7 W8"
EXTRA_WORKLOADS="X1 X2 X3 X4 X5 X6 X7 X8 X9 X10 X11 X12"

# Apache ZooKeeper 3.6 to 3.8.0 can leave a request in a server of an ensemble
# until the next request to that server arrives (ZOOKEEPER-4537). A read every
# 20 ms on a session of its own, the same for both sides, bounds that.
POKE="--poke 20"

workload() {
  W_KIND=load W_UNIT=ops W_HEAP= W_WARM_MAX= W_WARM_OPS=30000 W_ROLE=
  case $1 in
    W1) W_DESC="read 100 B, 1 session, depth 1"
        W_ARGS="--sessions 1 --depth 1 --value 100 --nodes 1000 --mix read=100" ;;
    W2) W_DESC="read 1 KiB, 16 sessions, depth 64"
        W_ARGS="--sessions 16 --depth 64 --value 1024 --nodes 1000 --mix read=100" ;;
    W3) W_DESC="write 1 KiB, 16 sessions, depth 64"
        W_ARGS="--sessions 16 --depth 64 --value 1024 --nodes 1000 --mix write=100 $POKE" ;;
    W4) W_DESC="90 % read, 10 % write, 1 KiB, 16 sessions, depth 64"
        W_ARGS="--sessions 16 --depth 64 --value 1024 --nodes 1000 --mix read=90,write=10 $POKE" ;;
    W5) W_DESC="create + delete 100 B, 16 sessions, depth 64"
        W_ARGS="--sessions 16 --depth 64 --value 100 --nodes 100 --mix create=100 $POKE" ;;
    # With TLS, each window of the warm-up begins with 1,000 handshakes.
    W6) W_DESC="watch fan-out, 1 writer, 1000 watchers of one node, one-shot"
        W_ARGS="--watchers 1000 --watch-nodes 1 --value 100 $POKE" W_UNIT=notifications W_WARM_MAX=${tls:+30} ;;
    W7) local storm=2000
        [ -z "${tls:-}" ] || storm=200
        W_DESC="connect storm, open then close $storm sessions, 32 at a time"
        W_ARGS="--connect-storm $storm --storm-concurrency 32 $POKE" W_UNIT=sessions W_WARM_OPS=$((15 * storm)) ;;
    W8) W_DESC="memory, 1,000,000 znodes of 100 B, pipelined creates"
        W_ARGS="--preload 1000000 --value 100 --sessions 8 --depth 100 --fanout 1000 --keep $POKE"
        W_KIND=memory W_UNIT=znodes W_HEAP=2048 ;;
    X1) W_DESC="write 1 KiB, 1 session, depth 1"
        W_ARGS="--sessions 1 --depth 1 --value 1024 --nodes 1000 --mix write=100 $POKE" ;;
    X2) W_DESC="open loop, 3000 requests/s, 90 % read, 10 % write, 1 KiB, 16 sessions"
        W_ARGS="--sessions 16 --depth 64 --value 1024 --nodes 1000 --mix read=90,write=10 --rate 3000 $POKE" ;;
    # For a series of rates, on servers that other workloads have warmed up.
    X2@*) local rate=${1#X2@}
        [[ $rate =~ ^[1-9][0-9]*$ ]] || return 1
        workload X2
        W_DESC=${W_DESC/3000/$rate} W_ARGS=${W_ARGS/3000/$rate} W_WARM_MAX=15 W_WARM_OPS=0 ;;
    X3) W_DESC="multi of 10 writes of 100 B, 16 sessions, depth 8"
        W_ARGS="--sessions 16 --depth 8 --value 100 --nodes 1000 --mix multi=100 --multi-ops 10 $POKE" ;;
    X4) W_DESC="take and release one lock, 2 sessions"
        W_ARGS="--lock 2 $POKE" W_UNIT=acquisitions W_WARM_OPS=10000 ;;
    X5) W_DESC="take and release one lock, 50 sessions"
        W_ARGS="--lock 50 $POKE" W_UNIT=acquisitions W_WARM_OPS=10000 ;;
    X6) W_DESC="read 200 KiB, 6 sessions, depth 4"
        W_ARGS="--sessions 6 --depth 4 --value 204800 --nodes 50 --mix read=100" ;;
    # No log is purged, and each server writes gigabytes in a minute.
    X7) W_DESC="write 200 KiB, 6 sessions, depth 4"
        W_ARGS="--sessions 6 --depth 4 --value 204800 --nodes 50 --mix write=100 $POKE" W_WARM_MAX=30 W_WARM_OPS=4000 ;;
    X8) W_DESC="getChildren of 5,000 names, 6 sessions, depth 4"
        W_ARGS="--sessions 6 --depth 4 --value 0 --nodes 5000 --mix children=100" ;;
    X9) W_DESC="write 16 B to 400 KiB, 6 sessions, depth 4"
        W_ARGS="--sessions 6 --depth 4 --value-min 16 --value 409600 --nodes 50 --mix write=100 $POKE" W_WARM_MAX=30 W_WARM_OPS=4000 ;;
    X10) W_DESC="sync, then read 100 B, at the leader, 1 session, depth 1"
        W_ARGS="--sessions 1 --depth 1 --value 100 --nodes 1000 --mix syncread=100 $POKE" W_ROLE=leader ;;
    X11) W_DESC="sync, then read 100 B, at a follower, 1 session, depth 1"
        W_ARGS="--sessions 1 --depth 1 --value 100 --nodes 1000 --mix syncread=100 $POKE" W_ROLE=follower ;;
    # 32 pairs are the 64 requests of W2.
    X12) W_DESC="sync, then read 1 KiB, 16 sessions, depth 32"
        W_ARGS="--sessions 16 --depth 32 --value 1024 --nodes 1000 --mix syncread=100 $POKE" ;;
    *) return 1 ;;
  esac
}
