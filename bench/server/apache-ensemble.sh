#!/usr/bin/env bash
# Runs Apache ZooKeeper on loopback as 1, 3 or 5 servers.
# Follows the "side" contract of bench/README.md.
#
#   apache-ensemble.sh VERB [-n SERVERS] [-p BASE_PORT] [-d DIR] [-H HEAP_MB] [-k]
#
#   start           fresh data directory, start, wait until every server serves
#   stop            stop only what start started (pid and start time must match),
#                   remove the data directory (-k keeps it)
#   restart-member I / stop-member I / start-member I   one server, data kept
#   status          one line per server
#   connect-string  h:p,h:p,...
#   pids            the pids on one line
#   settle          ask the servers to give back free memory (a full GC)
#   live-kib        heap in use, KiB, summed (right after settle: live data)
#   class-path      APACHE_CLASSPATH, then the release in VIVARIUM_APACHE or from .ci/packages
#
# Options override the environment: BENCH_SERVERS, BENCH_BASE_PORT,
# BENCH_DATA_DIR, BENCH_HEAP_MB. Extra JVM flags: BENCH_JVMFLAGS; extra lines
# of zoo.cfg, separated by ';': BENCH_ZOOCFG.
set -u

die() { echo "apache-ensemble: $*" >&2; exit 1; }

verb=${1:-}
[ $# -gt 0 ] && shift
member=
case $verb in *-member) member=${1:-}; [ $# -gt 0 ] && shift ;; esac

servers=${BENCH_SERVERS:-1}
base=${BENCH_BASE_PORT:-22810}
dir=${BENCH_DATA_DIR:-}
heap=${BENCH_HEAP_MB:-1000}     # zkServer.sh's own default is 1000 MB
keep=no
while getopts n:p:d:H:k o; do
  case $o in
    n) servers=$OPTARG ;; p) base=$OPTARG ;; d) dir=$OPTARG ;;
    H) heap=$OPTARG ;; k) keep=yes ;; *) exit 1 ;;
  esac
done
[ -n "$dir" ] || dir=${TMPDIR:-/tmp}/zkbench-apache-$base
case $dir in /*) ;; *) dir=$PWD/$dir ;; esac

JAVA=${JAVA:-java}
START_TIMEOUT=60

client_port() { echo $((base + $1 - 1)); }
port_open() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
start_time() { awk '{ sub(/^.*\) /, ""); print $20 }' "/proc/$1/stat" 2>/dev/null; }
# the pid of member $1 if it is the process that we started and it still runs
live_pid() {
  local pid t
  [ -r "$dir/$1/pid" ] || return 1
  read -r pid t < "$dir/$1/pid" || return 1
  [ -n "$pid" ] && [ -n "$t" ] && [ "$(start_time "$pid")" = "$t" ] || return 1
  echo "$pid"
}
four() {   # four PORT WORD
  timeout 3 bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$1" && printf %s "$2" >&3 && cat <&3' _ "$1" "$2" 2>/dev/null
}
mode_of() { four "$1" srvr | sed -n 's/^Mode: //p'; }

count() {
  [ -r "$dir/servers" ] || die "nothing was started in $dir"
  read -r servers base < "$dir/servers"
}

class_path() {
  local release=${VIVARIUM_APACHE:-$HOME/.cache/vivarium/apache-3.9.4}
  [ -d "$release/lib" ] ||
    die "there is no $release/lib: run .ci/packages, which needs micromamba, or name an unpacked release of Apache ZooKeeper in VIVARIUM_APACHE"
  echo "${APACHE_CLASSPATH:+$APACHE_CLASSPATH:}$release/lib/*"
}

launch() {
  local i=$1 cp
  cp=$dir/$i/conf:$(class_path) || exit 1
  # same main class and flags as zkServer.sh, without the local JMX agent
  # shellcheck disable=SC2086
  setsid "$JAVA" -Xmx"${heap}m" -XX:+ExitOnOutOfMemoryError \
    -Dzookeeper.log.dir="$dir/$i" -Dzookeeper.log.file=zookeeper.log \
    -Dlog4j.configuration="file:$dir/$i/conf/log4j.properties" \
    ${BENCH_JVMFLAGS:-} -cp "$cp" \
    org.apache.zookeeper.server.quorum.QuorumPeerMain "$dir/$i/conf/zoo.cfg" \
    > "$dir/$i/out" 2>&1 < /dev/null &
  local pid=$!
  echo "$pid $(start_time "$pid")" > "$dir/$i/pid"
}

wait_serving() {   # wait until the given members serve
  local end=$((SECONDS + START_TIMEOUT)) i m
  for i in "$@"; do
    while :; do
      live_pid "$i" > /dev/null || { tail -5 "$dir/$i/out" "$dir/$i/zookeeper.log" >&2 2>/dev/null; return 1; }
      m=$(mode_of "$(client_port "$i")")
      [ -n "$m" ] && break
      [ $SECONDS -lt $end ] || { echo "server $i does not serve after $START_TIMEOUT s" >&2; return 1; }
      sleep 0.1
    done
  done
}

stop_member() {
  local i=$1 pid k
  if pid=$(live_pid "$i"); then
    kill -TERM "$pid" 2>/dev/null
    for k in $(seq 100); do live_pid "$i" > /dev/null || break; sleep 0.1; done
    if pid=$(live_pid "$i"); then kill -KILL "$pid" 2>/dev/null; sleep 0.3; fi
  fi
  rm -f "$dir/$i/pid"
}

do_start() {
  case $servers in 1|3|5) ;; *) die "servers: 1, 3 or 5" ;; esac
  case $base in ''|*[!0-9]*) die "bad base port" ;; esac
  command -v "$JAVA" > /dev/null || die "no java"
  local i j p
  if [ -e "$dir" ]; then
    [ -f "$dir/.zkbench" ] || die "$dir exists and was not made by this script"
    for i in 1 2 3 4 5; do
      ! live_pid "$i" > /dev/null || die "already running in $dir"
    done
    rm -rf "$dir"
  fi
  for i in $(seq "$servers"); do
    for p in $((base + i - 1)) $((base + 10 + i)) $((base + 20 + i)); do
      ! port_open "$p" || die "port $p is in use"
    done
  done
  mkdir -p "$dir" || die "cannot make $dir"
  touch "$dir/.zkbench"
  echo "$servers $base" > "$dir/servers"
  for i in $(seq "$servers"); do
    mkdir -p "$dir/$i/conf" "$dir/$i/data" "$dir/$i/log"
    {
      echo "tickTime=2000"
      echo "initLimit=10"
      echo "syncLimit=5"
      echo "dataDir=$dir/$i/data"
      echo "dataLogDir=$dir/$i/log"
      echo "clientPort=$(client_port "$i")"
      echo "clientPortAddress=127.0.0.1"
      echo "maxClientCnxns=0"
      echo "4lw.commands.whitelist=*"
      echo "admin.enableServer=false"
      if [ "$servers" -gt 1 ]; then
        for j in $(seq "$servers"); do
          echo "server.$j=127.0.0.1:$((base + 10 + j)):$((base + 20 + j))"
        done
      fi
      [ -z "${BENCH_ZOOCFG:-}" ] || echo "$BENCH_ZOOCFG" | tr ';' '\n'
    } > "$dir/$i/conf/zoo.cfg"
    echo "$i" > "$dir/$i/data/myid"
    {
      echo "log4j.rootLogger=WARN, FILE"
      echo "log4j.appender.FILE=org.apache.log4j.RollingFileAppender"
      echo "log4j.appender.FILE.File=$dir/$i/zookeeper.log"
      echo "log4j.appender.FILE.MaxFileSize=10MB"
      echo "log4j.appender.FILE.MaxBackupIndex=2"
      echo "log4j.appender.FILE.layout=org.apache.log4j.PatternLayout"
      echo "log4j.appender.FILE.layout.ConversionPattern=%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n"
    } > "$dir/$i/conf/log4j.properties"
    # Apache's own archives come with logback, which would log every request without this.
    echo '<configuration><appender name="OUT" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%d %-5p %m%n</pattern></encoder></appender><root level="WARN"><appender-ref ref="OUT"/></root></configuration>' > "$dir/$i/conf/logback.xml"
  done
  for i in $(seq "$servers"); do launch "$i"; done
  # shellcheck disable=SC2046
  if ! wait_serving $(seq "$servers"); then
    for i in $(seq "$servers"); do stop_member "$i"; done
    die "did not start; logs are in $dir"
  fi
  do_connect
  do_pids
}

do_connect() {
  local i s=
  for i in $(seq "$servers"); do s=$s${s:+,}127.0.0.1:$(client_port "$i"); done
  echo "$s"
}
do_pids() {
  local i s= p
  for i in $(seq "$servers"); do p=$(live_pid "$i") && s="$s${s:+ }$p"; done
  echo "$s"
}

need_member() { case $member in [1-5]) ;; *) die "which member?" ;; esac; [ -d "$dir/$member" ] || die "no member $member"; }

case $verb in
  start) do_start ;;
  class-path) class_path ;;
  stop)
    [ -f "$dir/.zkbench" ] || exit 0
    count
    for i in $(seq "$servers"); do stop_member "$i" & done
    wait
    [ "$keep" = yes ] || rm -rf "$dir" ;;
  status)
    count
    rc=0
    for i in $(seq "$servers"); do
      if p=$(live_pid "$i"); then
        m=$(mode_of "$(client_port "$i")")
        echo "$i pid $p port $(client_port "$i") ${m:-not serving}"
        [ -n "$m" ] || rc=1
      else
        echo "$i not running"
        rc=1
      fi
    done
    exit $rc ;;
  connect-string) count; do_connect ;;
  pids) count; do_pids ;;
  settle)
    count
    command -v jcmd > /dev/null || exit 64
    for i in $(seq "$servers"); do
      p=$(live_pid "$i") || die "server $i is gone"
      timeout 60 jcmd "$p" GC.run > /dev/null || exit 1
    done
    sleep 2 ;;
  live-kib)
    count
    command -v jcmd > /dev/null || exit 64
    t=0
    for i in $(seq "$servers"); do
      p=$(live_pid "$i") || die "server $i is gone"
      u=$(timeout 60 jcmd "$p" GC.heap_info | sed -n 's/.*heap .*used \([0-9]*\)K.*/\1/p' | head -1)
      [ -n "$u" ] || exit 64
      t=$((t + u))
    done
    echo "$t" ;;
  stop-member) count; need_member; stop_member "$member" ;;
  start-member) count; need_member; launch "$member"; wait_serving "$member" ;;
  restart-member) count; need_member; stop_member "$member"; launch "$member"; wait_serving "$member" ;;
  *) sed -n '2,20p' "$0" | sed 's/^# \{0,1\}//' >&2; exit 1 ;;
esac
