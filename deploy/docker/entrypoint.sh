#!/usr/bin/env bash
# Writes zoo.cfg and myid from the variables of the official ZooKeeper image, Bitnami's or Confluent's,
# then runs its arguments.
# Globbing is off because lists such as ZOO_CFG_EXTRA can contain * and [::1].
set -ef

: "${ZOO_CONF_DIR:=/conf}" "${ZOO_DATA_DIR:=/data}" "${ZOO_DATA_LOG_DIR:=/datalog}"
export ZOO_CONF_DIR

here=$(dirname "$(readlink -f "$0")")
source "$here/variables.sh"
source "$here/volumes.sh"
source "$here/drop-in.sh"
source "$here/bitnami.sh"
source "$here/confluent.sh"

OFFICIAL_VARIABLES=(
  ZOO_{CONF_DIR,DATA_DIR,DATA_LOG_DIR,LOG_DIR,MY_ID,SERVERS,TICK_TIME,INIT_LIMIT,SYNC_LIMIT,CFG_EXTRA}
  ZOO_{AUTOPURGE_{SNAPRETAINCOUNT,PURGEINTERVAL},MAX_CLIENT_CNXNS,STANDALONE_ENABLED}
  ZOO_{ADMINSERVER_ENABLED,4LW_COMMANDS_WHITELIST,DATADIR_AUTOCREATE_DISABLE}
)
declare -A ARCHIVE_KEYS=(
  [URL]=url [ENDPOINT]=endpoint [REGION]=region [PATH_STYLE]=pathStyle [RETENTION]=retention
  [INTERVAL_MS]=intervalMs [KEY_FILE]=keyFile [RESTORE_AT_BOOTSTRAP]=restoreAtBootstrap
  [SERVER_SIDE_ENCRYPTION]=serverSideEncryption [KMS_KEY_ID]=kmsKeyId
)
# Set by the translations: the image whose defaults apply, and the text of a JAAS file.
image= jaas=
# The variable that the server's id comes from.
id_variable=ZOO_MY_ID

# The rename keeps an interrupted start from leaving a partial file, which later starts would keep.
# The exclusive creation keeps root from writing through a link that the server has left.
write_file() {
  local directory=${1%/*}
  {
    mkdir -p "$directory" && rm -f "$1.tmp" &&
      printf '%s\n' "$2" | dd of="$1.tmp" conv=excl,fsync status=none && mv -T "$1.tmp" "$1"
  } || fail "cannot write $1; $(permission_advice "$directory")"
  # A wrapper such as "sh -c" may go on to start the server, which needs its configuration.
  if is_drop_in_root && [[ $directory == "$ZOO_CONF_DIR" ]]; then
    chown -h $SERVER_UID "$1" || true
    [[ $1 != */zoo.cfg ]] || give_to_server "$directory" -maxdepth 0
  elif [[ $EUID == 0 && $1 == */myid && ! -O $directory ]]; then
    chown -h --reference="$directory" "$1" 2>/dev/null || true
  fi
}

print_list() {
  local entry
  for entry in ${2//$'\r'/ }; do
    [[ $entry == ?*=* ]] || fail "$1 takes key=value entries separated by spaces; use QUOLL_CFG for values with spaces"
    printf '%s\n' "$entry"
  done
}

print_config() {
  local line index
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
  [[ -n $QUOLL_JOIN$image ]] || : "${ZOO_SERVERS:=server.1=localhost:2888:3888;2181}"
  for index in "${!keys[@]}"; do printf '%s\n' "${keys[index]}=${values[index]}"; done
  print_list ZOO_SERVERS "$ZOO_SERVERS"
  print_list ZOO_CFG_EXTRA "$ZOO_CFG_EXTRA"
  printf '%s\n' "$QUOLL_CFG"
}

translate_variables() {
  forget_service_links
  claim_variables "${OFFICIAL_VARIABLES[@]}" || true
  read_bitnami_files
  translate_bitnami
  translate_bitnami_keys
  translate_confluent
  for name in "${!ARCHIVE_KEYS[@]}"; do
    if claim_variables "QUOLL_ARCHIVE_$name"; then copy_key "QUOLL_ARCHIVE_$name" "quoll.archive.${ARCHIVE_KEYS[$name]}"; fi
  done
}

starts_server() {
  case ${1##*/} in
    zkServer.sh) [[ " ${*:2} " =~ \ (start|start-foreground|restart)\  ]] ;;
    quoll) [[ $2 == serve ]] ;;
    node.sh) [[ $3 == serve ]] ;;
    *) return 1 ;;
  esac
}

# zkServer.sh, zkCli.sh and "quoll serve" pass this when root runs them in the drop-in image.
if [[ $1 == --as-server ]]; then
  shift
  if starts_server "$@"; then (translate_variables; give_directories_to_server); fi
  exec_as_server bash "$@"
fi

if is_drop_in_root && starts_server "$@"; then
  # The subshell leaves the variables unchanged for the second run of this script.
  (translate_variables; give_directories_to_server)
  exec_as_server "$here/entrypoint.sh" "$@"
fi

translate_variables
check_unknown_variables

if [[ -z $ZOO_MY_ID && -n $QUOLL_POD_NAME ]]; then
  [[ $QUOLL_POD_NAME =~ -([0-9]+)$ ]] || fail "QUOLL_POD_NAME must end in a StatefulSet ordinal, but is $QUOLL_POD_NAME"
  ZOO_MY_ID=$((10#${BASH_REMATCH[1]} + 1))
  id_variable=QUOLL_POD_NAME
fi
if ! [[ ${ZOO_MY_ID:-1} =~ ^[[:space:]]*([0-9]{1,10})[[:space:]]*$ ]] || ((10#${BASH_REMATCH[1]} > 2147483647)); then
  fail "ZOO_MY_ID must be a number from 0 to 2147483647, but is $ZOO_MY_ID"
fi
id=${BASH_REMATCH[1]}

if [[ -f $ZOO_CONF_DIR/zoo.cfg ]]; then
  check_existing_config "$ZOO_CONF_DIR/zoo.cfg"
else
  config=$(print_config)
  ([[ $config != *[Pp]assword=* ]] || umask 077; write_file "$ZOO_CONF_DIR/zoo.cfg" "$config")
fi
for key in dataDir dataLogDir; do
  refuse_misplaced_link "$(configured_value $key <"$ZOO_CONF_DIR/zoo.cfg")"
done
[[ -z $jaas ]] || (umask 077; write_file "$ZOO_CONF_DIR/zoo_jaas.conf" "$jaas")
[[ -n $QUOLL_JOIN || -f $ZOO_DATA_DIR/myid ]] || write_file "$ZOO_DATA_DIR/myid" "$id"
[[ -n $QUOLL_JOIN || -z $ZOO_MY_ID ]] || check_stored_id "$id_variable" "$id"
if starts_server "$@"; then warn_of_unwritable_directories; fi

exec "$@"
