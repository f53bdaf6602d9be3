#!/usr/bin/env bash
# Writes zoo.cfg and myid from the variables of the official ZooKeeper image, then runs its arguments.
# Globbing is off because lists such as ZOO_CFG_EXTRA can contain * and [::1].
set -ef

: "${ZOO_CONF_DIR:=/conf}" "${ZOO_DATA_DIR:=/data}" "${ZOO_DATA_LOG_DIR:=/datalog}"
export ZOO_CONF_DIR

fail() {
  echo "error: $1" >&2
  exit 2
}

# The rename keeps an interrupted start from leaving a partial file, which later starts would keep.
write_file() {
  local directory=${1%/*}
  { mkdir -p "$directory" && printf '%s\n' "$2" >"$1.tmp" && sync "$1.tmp" && mv "$1.tmp" "$1"; } ||
    fail "cannot write $1; make $directory writable by uid $UID"
}

print_list() {
  local entry
  for entry in ${2//$'\r'/ }; do
    [[ $entry == ?*=* ]] || fail "$1 takes key=value entries separated by spaces; use QUOLL_CFG for values with spaces"
    printf '%s\n' "$entry"
  done
}

print_config() {
  local line
  for line in \
    "dataDir=$ZOO_DATA_DIR" \
    "dataLogDir=$ZOO_DATA_LOG_DIR" \
    "tickTime=${ZOO_TICK_TIME:-2000}" \
    "initLimit=$ZOO_INIT_LIMIT" \
    "syncLimit=$ZOO_SYNC_LIMIT" \
    "autopurge.snapRetainCount=$ZOO_AUTOPURGE_SNAPRETAINCOUNT" \
    "autopurge.purgeInterval=$ZOO_AUTOPURGE_PURGEINTERVAL" \
    "maxClientCnxns=$ZOO_MAX_CLIENT_CNXNS" \
    "standaloneEnabled=$ZOO_STANDALONE_ENABLED" \
    "admin.enableServer=${ZOO_ADMINSERVER_ENABLED:-true}" \
    "4lw.commands.whitelist=$ZOO_4LW_COMMANDS_WHITELIST" \
    "gossip.join=$QUOLL_JOIN"; do
    [[ -z ${line#*=} ]] || printf '%s\n' "$line"
  done
  [[ -n $QUOLL_JOIN ]] || : "${ZOO_SERVERS:=server.1=localhost:2888:3888;2181}"
  print_list ZOO_SERVERS "$ZOO_SERVERS"
  print_list ZOO_CFG_EXTRA "$ZOO_CFG_EXTRA"
  printf '%s\n' "$QUOLL_CFG"
}

if [[ -z $ZOO_MY_ID && -n $QUOLL_POD_NAME ]]; then
  [[ $QUOLL_POD_NAME =~ -([0-9]+)$ ]] || fail "QUOLL_POD_NAME must end in a StatefulSet ordinal, but is $QUOLL_POD_NAME"
  ZOO_MY_ID=$((10#${BASH_REMATCH[1]} + 1))
fi
if ! [[ ${ZOO_MY_ID:-1} =~ ^[[:space:]]*([0-9]{1,10})[[:space:]]*$ ]] || ((10#${BASH_REMATCH[1]} > 2147483647)); then
  fail "ZOO_MY_ID must be a number from 0 to 2147483647, but is $ZOO_MY_ID"
fi
id=${BASH_REMATCH[1]}

if [[ ! -f $ZOO_CONF_DIR/zoo.cfg ]]; then
  config=$(print_config)
  write_file "$ZOO_CONF_DIR/zoo.cfg" "$config"
fi
[[ -n $QUOLL_JOIN || -f $ZOO_DATA_DIR/myid ]] || write_file "$ZOO_DATA_DIR/myid" "$id"

exec "$@"
