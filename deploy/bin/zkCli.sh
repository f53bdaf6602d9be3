#!/usr/bin/env bash
# Runs quoll shell with the options and variables of ZooKeeper's zkCli.sh.

# Many init scripts run this file with sh.
[ -n "$BASH_VERSION" ] || exec bash "$0" "$@"
set +o posix

# The image's server can write the files that this script sources.
[[ $QUOLL_IMAGE != drop-in || $EUID != 0 ]] || exec /opt/quoll/docker/entrypoint.sh --as-server "$0" "$@"

# zkServer.sh and zkCli.sh both contain this function, so that a copy of either works.
load_environment() {
  local file home
  ZOOBINDIR=$(cd "$(dirname "$0")" >/dev/null && pwd)
  ZOOKEEPER_PREFIX=$ZOOBINDIR/..
  # A health check does not inherit the entry point's choice of Bitnami's directory.
  [[ $ZOO_CONF_DIR != /conf || ! -f /opt/bitnami/zookeeper/conf/zoo.cfg ]] || ZOO_CONF_DIR=/opt/bitnami/zookeeper/conf
  if [[ -z ${ZOOCFGDIR:=$ZOO_CONF_DIR} ]]; then
    ZOOCFGDIR=$ZOOKEEPER_PREFIX/conf
    [[ -d $ZOOCFGDIR || ! -f $ZOOKEEPER_PREFIX/etc/zookeeper/zoo.cfg ]] || ZOOCFGDIR=$ZOOKEEPER_PREFIX/etc/zookeeper
    [[ -d $ZOOCFGDIR ]] || ZOOCFGDIR=/etc/zookeeper/conf
  fi
  home=$(dirname "$(readlink -f "$0")")/../..
  [[ -x $home/runtime/bin/node ]] || home=/usr/lib/quoll
  # These files often assign JVMFLAGS without exporting it. Debian's package uses "environment".
  set -a
  for file in environment zookeeper-env.sh java.env; do
    [[ -f $ZOOCFGDIR/$file ]] || continue
    # The deb and the rpm let the server write to this directory, which must not make it root.
    if [[ $EUID == 0 && -O $0 && $ZOOCFGDIR -ef $home/conf && ! -O $ZOOCFGDIR ]]; then
      echo "Refusing to run $ZOOCFGDIR/$file as root, because another user owns its directory. Run this command as that user." >&2
      exit 1
    fi
    # shellcheck disable=SC1090
    . "$ZOOCFGDIR/$file"
  done
  set +a
  export -n file
  # A script's "declare" makes a variable local to this function, so the caller evaluates this.
  script_exports=$(export -p)
  # Operators also add options to ZooKeeper's own zkEnv.sh. It runs in a subshell, because it
  # overwrites other variables, and with a stand-in for Java, without which it would exit. The file
  # may be years out of date, so Quoll only reports its JVM options.
  file=$ZOOKEEPER_PREFIX/libexec/zkEnv.sh
  [[ -f $file ]] || file=$ZOOBINDIR/zkEnv.sh
  [[ ! -f $file ]] || eval "$(
    # This stays set if the file is unreadable, ends the subshell or returns an error.
    printf 'export ZKENV_UNREAD=%q\n' "$file"
    java() { :; }
    # The status alone proves nothing, because the last line may be a test that fails.
    set -T
    trap '[[ ${FUNCNAME[0]} != source ]] || zkenv_last=$BASH_COMMAND' DEBUG
    # shellcheck disable=SC1090
    . "$file" >/dev/null </dev/null
    [[ $? != 0 && ${zkenv_last:-return} =~ ^return( |$) ]] || echo 'unset ZKENV_UNREAD'
    set +eu
    printf 'export ZKENV_%s=%q\n' JVMFLAGS "$SERVER_JVMFLAGS $JVMFLAGS" CLIENT_JVMFLAGS "$CLIENT_JVMFLAGS $JVMFLAGS"
    printf 'zkenv_%s=%q\n' log_dir "$ZOO_LOG_DIR" pid_file "$ZOOPIDFILE"
  )"
  client_flags="$JAVA_TOOL_OPTIONS $JDK_JAVA_OPTIONS $CLIENT_JVMFLAGS $JVMFLAGS $_JAVA_OPTIONS"
}

# Quoll's own --config names a file, and ZooKeeper's a directory.
if [[ $1 == --config && -d $2 ]]; then
  ZOOCFGDIR=$2
  shift 2
fi
load_environment
eval "$script_exports" 2>/dev/null || :
export QUOLL_CLIENT_JVMFLAGS=${QUOLL_CLIENT_JVMFLAGS-$client_flags}
package="$(dirname "$(readlink -f "$0")")/../.."
built=$package/dist/quoll.cjs
[[ ! -x $package/runtime/bin/node ]] || built=$package/bin/quoll
[[ -z $QUOLL_BIN && -x $built ]] && QUOLL_BIN=$built
exec "${QUOLL_BIN:-quoll}" shell "$@"
