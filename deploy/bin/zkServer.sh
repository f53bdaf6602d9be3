#!/usr/bin/env bash
# Runs Quoll with the commands, variables, output and exit codes of ZooKeeper's zkServer.sh.

# Many init scripts run this file with sh.
[ -n "$BASH_VERSION" ] || exec bash "$0" "$@"
set +o posix

# The image's server can write the files that this script sources.
[[ $QUOLL_IMAGE != drop-in || $EUID != 0 ]] || exec /opt/quoll/docker/entrypoint.sh --as-server "$0" "$@"

fail() {
  echo "$1" >&2
  exit "${2:-1}"
}

usage() {
  fail "Usage: $0 [--config <conf-dir>] {start|start-foreground|stop|version|restart|status|print-cmd} [config]" 2
}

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

find_program() {
  local built
  package="$(dirname "$(readlink -f "$0")")/../.."
  built=$package/dist/quoll.cjs
  [[ ! -x $package/runtime/bin/node ]] || built=$package/bin/quoll
  [[ -z $QUOLL_BIN && -x $built ]] && QUOLL_BIN=$built
  command -v "${QUOLL_BIN:=quoll}" >/dev/null || fail "cannot run $QUOLL_BIN; install Quoll or set QUOLL_BIN"
}

# The archive, the deb and the rpm include Node.js. A copy of this script finds it through quoll.
run_node() {
  local node=$package/runtime/bin/node
  [[ -x $node ]] || node="$(dirname "$(readlink -f "$(command -v "$QUOLL_BIN")")")/../runtime/bin/node"
  [[ -x $node ]] || node=node
  "$node" "$@"
}

find_config() {
  config=${1:-${ZOOCFG:-zoo.cfg}}
  [[ $config == */* ]] || config="$ZOOCFGDIR/$config"
  echo "Using config: $config" >&2
  [[ -f $config ]] || fail "$config does not exist; set ZOOCFGDIR or use --config" 2
  serve=("$QUOLL_BIN" serve "$config")
  [[ -z $ZOO_DATADIR_AUTOCREATE_DISABLE ]] || serve+=(-Ddatadir.autocreate=false)
  if has_sourced_scripts; then export QUOLL_SCRIPTS_SOURCED=true; fi
}

# Whether load_environment has run all of the scripts that Quoll reads. Unless ZOOCFGDIR is
# exported, Quoll reads those beside the configuration file.
has_sourced_scripts() {
  local file
  [[ -n $(printenv ZOOCFGDIR) || ${config%/*}/ -ef $ZOOCFGDIR ]] || return 1
  for file in "$ZOOCFGDIR"/{environment,zookeeper-env.sh,java.env}; do
    [[ -f $file ]] || continue
    # This fails for an unreadable file, and for a syntax error, at which the shell has stopped.
    "$BASH" -O extglob -n "$file" 2>/dev/null || return 1
    # The shell takes a byte order mark for a part of a command's name, and loses that statement.
    if LC_ALL=C grep -q $'^\xef\xbb\xbf[[:space:]]*[^#[:space:]]' "$file"; then return 1; fi
  done
}

# Quoll parses the file, so that encodings, dynamic files and JVMFLAGS mean the same as to the server.
read_settings() {
  IFS=$'\x1f' read -r data_dir data_log_dir < <(
    "$QUOLL_BIN" config "$config" --json | run_node -p '
      const { settings } = JSON.parse(fs.readFileSync(0));
      const valueOf = (name) => settings.find(({ key }) => key === name)?.value;
      process.argv.slice(1).map(valueOf).join("\x1f")
    ' dataDir dataLogDir
  ) || fail "cannot read $config" 2
  pid_file=${ZOOPIDFILE:-$data_dir/zookeeper_server.pid}
  # zkEnv.sh's paths may be gone, and its default "." is wherever the caller happens to be.
  [[ ${zkenv_log_dir:-.} == . || ! -w $zkenv_log_dir ]] || ZOO_LOG_DIR=${ZOO_LOG_DIR:-$zkenv_log_dir}
  if [[ -z $ZOOPIDFILE && -n ${zkenv_pid_file-} ]] && [[ -w $zkenv_pid_file || -w $(dirname "$zkenv_pid_file") ]]; then
    pid_file=$zkenv_pid_file
  fi
}

# After a crash or a reboot, the pid can belong to another program. Zombies have no command line.
is_server() {
  [[ $1 =~ ^[1-9][0-9]*$ ]] || return 1
  if [[ -d /proc/self ]]; then tr '\0' ' ' <"/proc/$1/cmdline"; else ps -ww -o args= -p "$1"; fi 2>/dev/null |
    grep -q -E 'quoll.* serve |org\.apache\.zookeeper\.server'
}

# In the deb and the rpm, only root can write beside this script.
default_log_dir() {
  local beside=$ZOOBINDIR/../logs
  if [[ -O /var/log/quoll ]] && ! { mkdir -p "$beside" 2>/dev/null && [[ -w $beside ]]; }; then
    echo /var/log/quoll
  else
    echo "$beside"
  fi
}

# Opens descriptor 47. Root creates a new file where another user could have put a link.
open_pid_file() {
  if [[ $EUID == 0 ]] && [[ $pid_file == "$data_dir"/* || ! -O $(dirname "$pid_file") ]]; then
    rm -f "$pid_file" && set -C && exec 47>"$pid_file" && set +C && [[ -f /dev/fd/47 ]]
  else
    exec 47>"$pid_file"
  fi
}

# Opens descriptor 48 for appending. Root follows only its own links, because the service's user
# can often write to the log directory.
open_output() {
  if [[ $EUID != 0 || -n $(find "$1" -prune -user 0 ! -type f ! -type d 2>/dev/null) ]]; then
    exec 48>>"$1"
    return
  fi
  if [[ -n $(find "$1" -prune \( -type l -o -type p -o -type f -links +1 \) 2>/dev/null) ]]; then
    echo "warning: replacing $1 with a new file, because another user may have redirected it" >&2
    rm -f "$1" || return
  fi
  [[ -e $1 ]] || (set -C && : >"$1") || return
  if [[ -d /proc/self/fd ]]; then
    # A link may have appeared since the check, so this verifies an open file and reopens that one.
    { [[ $(stat -c %d:%i:%h "$1") == "$(stat -L -c %d:%i:1 /proc/self/fd/0)" ]] && exec 48>>/proc/self/fd/0; } <"$1"
  else
    exec 48>>"$1"
  fi
}

start() {
  local pid log_dir=${ZOO_LOG_DIR:-$(default_log_dir)}
  local output="$log_dir/zookeeper-$USER-server-$HOSTNAME.out"
  printf 'Starting zookeeper ... '
  pid=$(cat "$pid_file" 2>/dev/null)
  if is_server "$pid"; then
    echo "already running as process $pid."
    exit 1
  fi
  "$QUOLL_BIN" config "$config" >/dev/null || start_failed "$config is invalid"
  if [[ -n $ZOO_DATADIR_AUTOCREATE_DISABLE && ! -d $data_dir ]]; then
    start_failed "data directory $data_dir does not exist"
  fi
  { mkdir -p "$log_dir" "$(dirname "$pid_file")" && open_output "$output" && open_pid_file; } ||
    start_failed 'set ZOO_LOG_DIR and ZOOPIDFILE to writable paths'
  # The owner of dataDir must be able to start the server after root has.
  if [[ $EUID == 0 && $pid_file == "$data_dir"/* ]]; then
    chown -h --reference="$data_dir" "$pid_file" 2>/dev/null
  fi
  # Job control gives the server its own process group, which Ctrl-C in the caller does not reach.
  # Unlike Java, Node.js does not keep ignoring SIGINT in the background.
  set -m
  nohup "${serve[@]}" >&48 2>&1 </dev/null 47>&- 48>&- &
  set +m
  printf %s $! >&47
  sleep 1
  if ! kill -0 $! 2>/dev/null; then
    rm -f "$pid_file"
    start_failed "$(tail -n 5 "$output")"
  fi
  echo STARTED
}

start_foreground() {
  [[ -n $ZOO_NOEXEC ]] || exec "${serve[@]}"
  "${serve[@]}"
}

start_failed() {
  echo 'FAILED TO START'
  fail "$1"
}

stop() {
  local pid deadline=$((SECONDS + 60))
  printf 'Stopping zookeeper ... '
  if [[ ! -f $pid_file ]]; then
    echo "no zookeeper to stop (could not find file $pid_file)"
    return
  fi
  pid=$(cat "$pid_file") || exit 1
  if is_server "$pid"; then kill "$pid" || exit 1; fi
  while is_server "$pid"; do
    ((SECONDS < deadline)) || fail "process $pid is still running after 60 seconds"
    sleep 0.1
  done
  rm -f "$pid_file"
  echo STOPPED
}

restart() {
  "$QUOLL_BIN" config "$config" >/dev/null || fail "$config is invalid; the server was not stopped"
  stop
  start
}

status() {
  # Only these two variables override Quoll's own.
  [[ -z $QUOLL_TLS_CA$QUOLL_TLS_CERT ]] || client_flags="$CLIENT_JVMFLAGS $JVMFLAGS"
  QUOLL_CLIENT_JVMFLAGS=$client_flags "$QUOLL_BIN" zkserver-status "$config"
}

# zkServer-initialize.sh sources this file.
[[ -z $only_define_functions ]] || return 0

if [[ $1 == --config ]]; then
  ZOOCFGDIR=$2
  shift 2 || usage
fi
load_environment
eval "$script_exports" 2>/dev/null || :
find_program

case $1 in
  start | stop | restart) find_config "$2" && read_settings && "$1" ;;
  status) find_config "$2" && status ;;
  start-foreground) find_config "$2" && start_foreground ;;
  print-cmd) find_config "$2" && printf '%q ' "${serve[@]}" && echo ;;
  version) echo "Quoll, version $("$QUOLL_BIN" version)" ;;
  *) usage ;;
esac
