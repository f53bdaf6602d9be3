# Collects zoo.cfg settings, each with the variable that it comes from. Sourced by entrypoint.sh.
# Messages never show a value that could be a password.

keys=() values=() sources=()
# The variables that some part of the entry point understands.
declare -A known=()

# Dropping one of these would leave a server open, alone or without its backup.
ESSENTIAL_KEYS='^(server\.|secureClientPort$|sslQuorum$|authProvider\.|sessionRequire|java\.security\.auth|quorum\.auth\.|quoll\.archive\.(url|keyFile)$)'
ESSENTIAL_VARIABLES='TLS|SSL|AUTH|SASL|JAAS|KERBEROS|ACL|SECURE|PASSWORD|SERVERS|_ID$|^QUOLL_ARCHIVE_'

fail() {
  echo "error: $1" >&2
  exit 2
}

# set_key VARIABLE KEY VALUE
set_key() {
  [[ $3 != *[$'\r\n']* ]] || fail "$1 must be one line"
  sources+=("$1") keys+=("$2") values+=("$3")
}

# copy_key VARIABLE KEY
copy_key() {
  trim "$1"
  [[ -z ${!1} ]] || set_key "$1" "$2" "${!1}"
}

# Removes the line ending that an env file or a Secret often leaves.
trim() {
  while [[ ${!1} == *[$'\r\n'] ]]; do printf -v "$1" %s "${!1%?}"; done
}

# Marks the variables as known, and succeeds if one of them is set.
claim_variables() {
  local name status=1
  for name; do
    known[$name]=1
    trim "$name"
    [[ -z ${!name} ]] || status=0
  done
  return $status
}

is_on() {
  local value=${!1//[[:space:]]/}
  case ${value,,} in
    yes | true | 1) return 0 ;;
    no | false | 0 | '') return 1 ;;
    *) fail "$1 must be yes or no, but is ${!1}" ;;
  esac
}

# require VARIABLE OTHER...
require() {
  local name
  for name in "${@:2}"; do [[ -n ${!name} ]] || fail "$1 needs $name"; done
}

# A server that is configured in the official way must not get the open port of another image.
is_official() {
  [[ $ZOO_SERVERS == *=* || -n $QUOLL_JOIN || $ZOO_STANDALONE_ENABLED == false ]]
}

use_id() {
  local id=${!1//[[:space:]]/} stored=
  [[ -n $id ]] || return 0
  [[ $id =~ ^[0-9]{1,9}$ ]] || fail "$1 must be a number, but is ${!1}"
  [[ ${ZOO_MY_ID:-$id} == "$id" ]] || fail "$1 is $id, but another variable sets the id to $ZOO_MY_ID"
  [[ ! -f $ZOO_DATA_DIR/myid ]] || stored=$(tr -cd 0-9 <"$ZOO_DATA_DIR/myid")
  ((10#${stored:-$id} == 10#$id)) || fail "$1 is $id, but $ZOO_DATA_DIR/myid has $stored; check the volume"
  ZOO_MY_ID=$id
  id_variable=$1
}

# check_stored_id VARIABLE ID: an existing myid wins, as in the official image.
check_stored_id() {
  local directory stored
  # The last setting counts. It may come from a mounted file or from another variable.
  directory=$(configured_value dataDir <"$ZOO_CONF_DIR/zoo.cfg") || true
  directory=${directory:-$ZOO_DATA_DIR}
  [[ -f $directory/myid && -r $directory/myid ]] || return 0
  stored=$(head -n 1 "$directory/myid" | tr -cd 0-9)
  ((10#${stored:-$2} == 10#$2)) ||
    echo "warning: $1 sets the id $2, but $directory/myid has $stored, which the server uses; check the volume" >&2
}

use_log_level() {
  case ${!1^^} in
    '') ;;
    ALL | TRACE) set_key "$1" quoll.logLevel debug ;;
    FATAL | OFF) set_key "$1" quoll.logLevel error ;;
    *) set_key "$1" quoll.logLevel "${!1,,}" ;;
  esac
}

# Kubernetes and Docker links describe each service, such as one named zookeeper, in variables.
forget_service_links() {
  local name
  for name in "${!ZOO_@}" "${!ZOOKEEPER_@}" "${!QUOLL_ARCHIVE_@}"; do
    if [[ ${!name} =~ ^(tcp|udp):// || $name =~ _SERVICE_(HOST|PORT)|_PORT_[0-9]+_(TCP|UDP) ]]; then
      unset "$name"
    elif [[ $name == *_NAME && ${!name} == /*/* ]]; then
      # A link also copies every variable of the other container.
      unset "$name" $(compgen -v "${name%NAME}ENV_")
    fi
  done
}

# Kubernetes puts a Secret into a setting through a variable of any name, as key=$(NAME).
is_substituted() {
  local value=${!1//[[:space:]]/} settings=$QUOLL_CFG$ZOO_CFG_EXTRA$JVMFLAGS$SERVER_JVMFLAGS
  # These would also match an unrelated setting.
  [[ ! ${value,,} =~ ^(yes|no|true|false|need|want|none|[0-9]{0,3})$ ]] || return 1
  [[ ${settings//[[:space:]]/} == *"=$value"* ]]
}

check_unknown_variables() {
  local name
  for name in "${!ZOO_@}" "${!ZOOKEEPER_@}" "${!QUOLL_ARCHIVE_@}"; do
    [[ -z ${known[$name]} && -n ${!name} ]] && ! is_substituted "$name" || continue
    [[ ! $name =~ $ESSENTIAL_VARIABLES ]] ||
      fail "$name is not supported; remove it, and put the zoo.cfg key in QUOLL_CFG"
    echo "warning: $name has no effect" >&2
  done
}

# An existing file wins over the variables, unless it lacks something essential.
check_existing_config() {
  local index key
  for index in "${!keys[@]}"; do
    key=${keys[index]}
    [[ $key =~ $ESSENTIAL_KEYS && ${values[index]} != false ]] || continue
    # A reconfig changes the server lines.
    [[ $key != server.* ]] || key='(server\.[0-9]+|dynamicConfigFile)'
    [[ $key != authProvider.* ]] || key='authProvider\.[[:alnum:]]+'
    tr -d '\0' <"$1" | grep -a -E "^[^#![:alnum:]]*$key[[:space:]=:]" | grep -a -q -v -i -E '[=:[:space:]]false[[:space:]]*$' ||
      fail "${sources[index]} has no effect, because $1 exists and does not set ${keys[index]}; add the key, or delete the file"
  done
}
