#!/usr/bin/env bash
# Apache ZooKeeper with its default settings, as a side.
# The verb class-path prints APACHE_CLASSPATH, then the release in VIVARIUM_APACHE or from .ci/packages.
set -u
name=apache
. "$(dirname "$0")/side.sh"
JAVA=${JAVA:-java}

verb_class_path() {
  local release=${VIVARIUM_APACHE:-$HOME/.cache/vivarium/apache-3.9.4}
  [ -d "$release/lib" ] ||
    die "there is no $release/lib: run .ci/packages, which needs micromamba, or name an unpacked release of Apache ZooKeeper in VIVARIUM_APACHE"
  echo "${APACHE_CLASSPATH:+$APACHE_CLASSPATH:}$release/lib/*"
}

prepare() {
  command -v "$JAVA" > /dev/null || die "no java"
  verb_class_path > /dev/null
}

configure() {
  local i=$1
  write_zoo_cfg "$i"
  mkdir "$dir/$i/conf"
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
}

# The main class, flags and default heap of zkServer.sh, without the local JMX agent.
launch() {
  local home=$dir/$1 cp
  cp=$home/conf:$(verb_class_path) || exit 1
  # shellcheck disable=SC2086
  spawn "$1" "$JAVA" -Xmx"${heap:-1000}m" -XX:+ExitOnOutOfMemoryError \
    -Dzookeeper.log.dir="$home" -Dzookeeper.log.file=zookeeper.log -Dlog4j.configuration="file:$home/conf/log4j.properties" \
    ${BENCH_JVMFLAGS:-} -cp "$cp" org.apache.zookeeper.server.quorum.QuorumPeerMain "$home/zoo.cfg"
}

jcmd_each() {
  local i pid
  need_started
  command -v jcmd > /dev/null || exit 64
  for i in $(members); do
    pid=$(live_pid "$i") || die "server $i is gone"
    timeout 60 jcmd "$pid" "$1" || exit 1
  done
}

verb_settle() { jcmd_each GC.run > /dev/null; sleep 2; }

verb_live_kib() {
  local info
  info=$(jcmd_each GC.heap_info) || exit
  sed -n 's/.*heap .*used \([0-9]*\)K.*/\1/p' <<< "$info" | awk '{ sum += $1 } END { if (!NR) exit 64; print sum }'
}

side_main "$@"
