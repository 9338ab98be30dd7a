# What the sides share (sourced): the verbs and variables of "Adding a side" in bench/README.md.
# A side sets `name`, sources this file, defines these functions and calls `side_main "$@"`:
#   prepare      fails unless the server can be run
#   configure I  writes the files of server I into $dir/I
#   launch I     calls `spawn I COMMAND...`
# A function verb_NAME adds or replaces a verb.

servers=${BENCH_SERVERS:-1}
base=${BENCH_BASE_PORT:-22810}
dir=${BENCH_DATA_DIR:-}
heap=${BENCH_HEAP_MB:-}
keep=no
START_TIMEOUT=60

die() { echo "$name side: $*" >&2; exit 1; }
members() { seq "$servers"; }
client_port() { echo $((base + $1 - 1)); }
quorum_port() { echo $((base + 10 + $1)); }
secure_port() { echo $((base + 30 + $1)); }
election_port() { echo $((base + 20 + $1)); }
port_open() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
start_time() { awk '{ sub(/^.*\) /, ""); if ($1 != "Z" || $18 > 1) print $20 }' "/proc/$1/stat" 2>/dev/null; }

# The pid of server $1, if it is still the process that spawn started.
live_pid() {
  local pid t
  read -r pid t 2>/dev/null < "$dir/$1/pid" || return 1
  [ -n "$t" ] && [ "$(start_time "$pid")" = "$t" ] && echo "$pid"
}

mode_of() {
  timeout 3 bash -c 'exec 3<>"/dev/tcp/127.0.0.1/$1" && printf srvr >&3 && cat <&3' _ "$(client_port "$1")" 2>/dev/null |
    sed -n 's/^Mode: //p'
}

# The memory cgroup of server $1: below this process's own with cgroups v1, and at the top with v2.
cgroup_of() {
  local own
  own=$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)
  echo "/sys/fs/cgroup${own:+/memory$own}/zkbench-$base-$1"
}

limit_memory() {
  local group file
  group=$(cgroup_of "$1")
  mkdir -p "$group" || die "BENCH_MEMORY_MB needs the right to make the cgroup $group"
  for file in "$group/memory.limit_in_bytes" "$group/memory.max"; do
    [ ! -e "$file" ] || { echo $((BENCH_MEMORY_MB << 20)) > "$file"; return; }
  done
  die "the cgroup $group has no memory controller"
}

spawn() {
  local enter=()
  if [ -n "${BENCH_MEMORY_MB:-}" ]; then
    limit_memory "$1" || exit 1
    # shellcheck disable=SC2016
    enter=(sh -c 'echo $$ > "$0/cgroup.procs" && exec "$@"' "$(cgroup_of "$1")")
  fi
  setsid "${enter[@]}" "${@:2}" >> "$dir/$1/out" 2>&1 < /dev/null &
  echo "$! $(start_time $!)" > "$dir/$1/pid"
}

# Both sides get the same protocol and cipher. The plain port stays open for mode_of.
tls_settings() {
  local prefix
  printf '%s\n' "secureClientPort=$(secure_port "$1")" secureClientPortAddress=127.0.0.1 \
    serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
  [ "$servers" = 1 ] || echo sslQuorum=true
  for prefix in ssl ssl.quorum; do
    printf "$prefix.%s\n" "keyStore.location=$BENCH_TLS/server.pem" "trustStore.location=$BENCH_TLS/ca.pem" \
      clientAuth=need enabledProtocols=TLSv1.3 ciphersuites=TLS_AES_256_GCM_SHA384
  done
}

write_zoo_cfg() {
  local home=$dir/$1 j
  mkdir "$home/data" "$home/log" || exit 1
  {
    printf '%s\n' "dataDir=$home/data" "dataLogDir=$home/log" "clientPort=$(client_port "$1")" clientPortAddress=127.0.0.1 \
      tickTime=2000 maxClientCnxns=0 '4lw.commands.whitelist=*' admin.enableServer=false
    if [ "$servers" -gt 1 ]; then
      printf '%s\n' initLimit=10 syncLimit=5
      for j in $(members); do echo "server.$j=127.0.0.1:$(quorum_port "$j"):$(election_port "$j")"; done
    fi
    [ -z "${BENCH_TLS:-}" ] || tls_settings "$1"
    tr ';' '\n' <<< "${BENCH_ZOOCFG:-}"
  } > "$home/zoo.cfg"
  echo "$1" > "$home/data/myid"
}

wait_serving() {
  local end=$((SECONDS + START_TIMEOUT)) i
  for i in "$@"; do
    until [ -n "$(mode_of "$i")" ]; do
      live_pid "$i" > /dev/null || { tail -n 5 "$dir/$i/out" >&2; return 1; }
      [ $SECONDS -lt $end ] || { echo "server $i does not serve after $START_TIMEOUT s" >&2; return 1; }
      sleep 0.1
    done
  done
}

stop_member() {
  local pid
  if pid=$(live_pid "$1"); then
    kill "$pid" 2>/dev/null
    for _ in $(seq 100); do live_pid "$1" > /dev/null || break; sleep 0.1; done
    if pid=$(live_pid "$1"); then kill -KILL "$pid" 2>/dev/null; sleep 0.3; fi
  fi
  rm -f "$dir/$1/pid"
  [ ! -d "$(cgroup_of "$1")" ] || rmdir "$(cgroup_of "$1")"
}

stop_members() {
  local i
  for i in $(members); do stop_member "$i" & done
  wait
}

# The file .zkbench marks a directory as made by start, and holds its settings.
need_started() { read -r servers base 2>/dev/null < "$dir/.zkbench" || die "nothing was started in $dir"; }
need_member() { need_started; [[ $member == [1-5] && -d $dir/$member ]] || die "no member \"$member\""; }

verb_start() {
  local i port
  [[ $servers == [135] ]] || die "servers: 1, 3 or 5"
  [[ $base =~ ^[1-9][0-9]*$ ]] || die "bad base port"
  prepare || exit 1
  if [ -n "$(ls -A "$dir" 2>/dev/null)" ]; then
    [ -f "$dir/.zkbench" ] || die "$dir exists and was not made by this script"
    for i in 1 2 3 4 5; do ! live_pid "$i" > /dev/null || die "already running in $dir"; done
    rm -rf "$dir"
  fi
  for i in $(members); do
    for port in $(client_port "$i") $(quorum_port "$i") $(election_port "$i") ${BENCH_TLS:+$(secure_port "$i")}; do ! port_open "$port" || die "port $port is in use"; done
  done
  mkdir -p "$dir" || exit 1
  echo "$servers $base" > "$dir/.zkbench"
  for i in $(members); do mkdir "$dir/$i" && configure "$i" || exit 1; done
  for i in $(members); do launch "$i"; done
  # shellcheck disable=SC2046
  wait_serving $(members) || { stop_members; die "did not start; logs are in $dir"; }
}

verb_stop() {
  [ -f "$dir/.zkbench" ] || return 0
  need_started
  stop_members
  [ $keep = yes ] || rm -rf "$dir"
}

verb_status() {
  local i pid mode status=0
  need_started
  for i in $(members); do
    pid=$(live_pid "$i") || { echo "$i not running"; status=1; continue; }
    mode=$(mode_of "$i")
    echo "$i pid $pid port $(client_port "$i") ${mode:-not serving}"
    [ -n "$mode" ] || status=1
  done
  return $status
}

verb_connect_string() {
  local port=client_port
  need_started
  ! grep -qs ^secureClientPort= "$dir/1/zoo.cfg" || port=secure_port
  for i in $(members); do echo "127.0.0.1:$($port "$i")"; done | paste -sd,
}
address_of_role() {
  local i
  need_started
  for i in $(members); do
    [ "$(mode_of "$i")" = "$1" ] || continue
    verb_connect_string | cut -d, -f"$i"
    return
  done
  die "no server is a $1"
}
verb_leader() { address_of_role leader; }
verb_follower() { address_of_role follower; }
verb_pids() { need_started; for i in $(members); do live_pid "$i"; done | paste -sd' '; }
verb_stop_member() { need_member; stop_member "$member"; }
verb_start_member() { need_member; launch "$member"; wait_serving "$member"; }
verb_restart_member() { verb_stop_member; verb_start_member; }
verb_settle() { return 64; }
verb_live_kib() { return 64; }

usage() {
  echo "usage: ${0##*/} VERB [MEMBER] [-n SERVERS] [-p BASE_PORT] [-d DIR] [-H HEAP_MB] [-k]"
  echo "verbs: $(compgen -A function verb_ | cut -c6- | tr _ - | paste -sd' ')"
  echo "The options override the BENCH_ variables of bench/README.md. With -k, stop keeps the data."
  exit 1
} >&2

side_main() {
  local verb=verb_${1:-} option
  verb=${verb//-/_}
  declare -F "$verb" > /dev/null || usage
  shift
  case $verb in *_member) member=${1:-}; shift ;; esac
  while getopts n:p:d:H:k option; do
    case $option in n) servers=$OPTARG ;; p) base=$OPTARG ;; d) dir=$OPTARG ;; H) heap=$OPTARG ;; k) keep=yes ;; *) usage ;; esac
  done
  dir=${dir:-${TMPDIR:-/tmp}/zkbench-$name-$base}
  [[ $dir == /* ]] || dir=$PWD/$dir
  "$verb"
}
