#!/usr/bin/env bash
# Runs quoll shell with the options and variables of ZooKeeper's zkCli.sh.

# Many init scripts run this file with sh.
[ -n "$BASH_VERSION" ] || exec bash "$0" "$@"
set +o posix

# zkServer.sh and zkCli.sh both contain this function and the next, so that a copy of either works.
load_environment() {
  local file
  ZOOBINDIR=$(cd "$(dirname "$0")" >/dev/null && pwd)
  ZOOKEEPER_PREFIX=$ZOOBINDIR/..
  # A health check does not inherit the entry point's choice of Bitnami's directory.
  [[ $ZOO_CONF_DIR != /conf || ! -f /opt/bitnami/zookeeper/conf/zoo.cfg ]] || ZOO_CONF_DIR=/opt/bitnami/zookeeper/conf
  if [[ -z ${ZOOCFGDIR:=$ZOO_CONF_DIR} ]]; then
    ZOOCFGDIR=$ZOOKEEPER_PREFIX/conf
    [[ -d $ZOOCFGDIR || ! -f $ZOOKEEPER_PREFIX/etc/zookeeper/zoo.cfg ]] || ZOOCFGDIR=$ZOOKEEPER_PREFIX/etc/zookeeper
    [[ -d $ZOOCFGDIR ]] || ZOOCFGDIR=/etc/zookeeper/conf
  fi
  # These files often assign JVMFLAGS without exporting it. Debian's package uses "environment".
  set -a
  for file in environment zookeeper-env.sh java.env; do
    # shellcheck disable=SC1090
    [[ ! -f $ZOOCFGDIR/$file ]] || . "$ZOOCFGDIR/$file"
  done
  set +a
  # Operators also add options to ZooKeeper's own zkEnv.sh. It runs in a subshell, because it
  # overwrites other variables, and with a stand-in for Java, without which it would exit. The file
  # may be years out of date, so every other source overrides it.
  file=$ZOOKEEPER_PREFIX/libexec/zkEnv.sh
  [[ -f $file ]] || file=$ZOOBINDIR/zkEnv.sh
  zkenv_client_flags=
  [[ ! -f $file ]] || eval "$(
    java() { :; }
    server_before="$SERVER_JVMFLAGS $JVMFLAGS"
    # shellcheck disable=SC1090
    . "$file" >/dev/null </dev/null
    set +eu
    printf 'export ZKENV_JVMFLAGS=%q\n' "$(added_options "$server_before" "$SERVER_JVMFLAGS $JVMFLAGS")"
    printf 'zkenv_%s=%q\n' client_flags "$CLIENT_JVMFLAGS $JVMFLAGS" log_dir "$ZOO_LOG_DIR" pid_file "$ZOOPIDFILE"
  )"
  client_flags="$zkenv_client_flags $JAVA_TOOL_OPTIONS $JDK_JAVA_OPTIONS $CLIENT_JVMFLAGS $JVMFLAGS $_JAVA_OPTIONS"
}

# Prints the options in $2 that are not in $1. It disables globbing, so run it in a subshell.
added_options() {
  local option
  set -f
  for option in $2; do
    [[ " $1 " == *[[:space:]]"$option"[[:space:]]* ]] || printf '%s ' "$option"
  done
}

# Quoll's own --config names a file, and ZooKeeper's a directory.
if [[ $1 == --config && -d $2 ]]; then
  ZOOCFGDIR=$2
  shift 2
fi
load_environment
export QUOLL_CLIENT_JVMFLAGS=${QUOLL_CLIENT_JVMFLAGS-$client_flags}
built="$(dirname "$(readlink -f "$0")")/../../dist/quoll.cjs"
[[ -z $QUOLL_BIN && -x $built ]] && QUOLL_BIN=$built
exec "${QUOLL_BIN:-quoll}" shell "$@"
