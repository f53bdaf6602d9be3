# Translates the variables of Bitnami's ZooKeeper image. Sourced by entrypoint.sh.

declare -A BITNAMI_KEYS=(
  [ZOO_PORT_NUMBER]=clientPort
  [ZOO_ADMIN_SERVER_PORT_NUMBER]=admin.serverPort
  [ZOO_PEER_TYPE]=peerType
  [ZOO_MAX_CNXNS]=maxCnxns
  [ZOO_MAX_SESSION_TIMEOUT]=maxSessionTimeout
  [ZOO_AUTOPURGE_INTERVAL]=autopurge.purgeInterval
  [ZOO_AUTOPURGE_RETAIN_COUNT]=autopurge.snapRetainCount
  [ZOO_PRE_ALLOC_SIZE]=preAllocSize
  [ZOO_SNAPCOUNT]=snapCount
)
declare -A BITNAMI_SWITCHES=(
  [ZOO_ENABLE_ADMIN_SERVER]=admin.enableServer
  [ZOO_RECONFIG_ENABLED]=reconfigEnabled
  [ZOO_LISTEN_ALLIPS_ENABLED]=quorumListenOnAllIPs
  [ZOO_FIPS_MODE]=fips-mode
)
BITNAMI_VARIABLES=(
  "${!BITNAMI_KEYS[@]}" "${!BITNAMI_SWITCHES[@]}"
  ZOO_SERVER_ID ZOO_LOG_LEVEL ZOO_ENABLE_PROMETHEUS_METRICS ZOO_PROMETHEUS_METRICS_PORT_NUMBER
  ZOO_TLS_{PORT_NUMBER,CLIENT_AUTH,QUORUM_CLIENT_AUTH}
  ZOO_TLS_{CLIENT,QUORUM}_{ENABLE,{KEY,TRUST}STORE_{FILE,PASSWORD,TYPE}}
  ALLOW_ANONYMOUS_LOGIN ZOO_ENABLE_AUTH ZOO_SERVER_{USERS,PASSWORDS}
  ZOO_ENABLE_QUORUM_AUTH ZOO_QUORUM_{LEARNER_{USER,PASSWORD},SERVER_{USERS,PASSWORDS}}
  # These configure the JVM, and the client and health check inside Bitnami's container.
  ZOO_HEAP_SIZE ZOO_CLIENT_{USER,PASSWORD} ZOO_HC_TIMEOUT
)

# NAME_FILE names a file with the value of NAME.
read_bitnami_files() {
  local name file
  for name in "${BITNAMI_VARIABLES[@]}" "${OFFICIAL_VARIABLES[@]}" JVMFLAGS; do
    file=${name}_FILE
    [[ -n ${!file} ]] || continue
    [[ -f ${!file} && -r ${!file} ]] || fail "$file names ${!file}, which cannot be read"
    printf -v "$name" %s "$(<"${!file}")"
    printf -v "$name" %s "${!name#$'\xef\xbb\xbf'}"
    [[ $name != JVMFLAGS ]] || export JVMFLAGS
    known[$file]=1
  done
}

# One entry without an id is more likely a mistake in the official format.
has_bitnami_servers() {
  [[ -n $ZOO_SERVERS && $ZOO_SERVERS != *=* ]] &&
    [[ -n $ZOO_SERVER_ID || $ZOO_SERVERS =~ [^,\;[:space:]][,\;[:space:]]+[^,\;[:space:]] ]]
}

translate_bitnami_servers() {
  local entry id=0 entries=(${ZOO_SERVERS//[,;$'\r']/ })
  for entry in "${entries[@]}"; do
    [[ $entry =~ ^(.+:[0-9]+:[0-9]+(:observer|:participant)?)(::([0-9]+))?$ ]] ||
      fail "ZOO_SERVERS takes host:port:port or host:port:port::id, but has $entry"
    id=${BASH_REMATCH[4]:-$((id + 1))}
    ((${#entries[@]} == 1)) ||
      set_key ZOO_SERVERS "server.$id" "${BASH_REMATCH[1]};${ZOO_PORT_NUMBER:-2181}"
  done
  ZOO_SERVERS=
}

# translate_bitnami_stores CLIENT|QUORUM KEY_PREFIX
translate_bitnami_stores() {
  local store name
  require "ZOO_TLS_$1_ENABLE" "ZOO_TLS_$1_KEYSTORE_FILE"
  for store in key trust; do
    name=ZOO_TLS_$1_${store^^}STORE
    copy_key "${name}_FILE" "$2.${store}Store.location"
    copy_key "${name}_PASSWORD" "$2.${store}Store.password"
    copy_key "${name}_TYPE" "$2.${store}Store.type"
  done
}

translate_bitnami_tls() {
  if is_on ZOO_TLS_CLIENT_ENABLE; then
    set_key ZOO_TLS_CLIENT_ENABLE secureClientPort "${ZOO_TLS_PORT_NUMBER:-3181}"
    copy_key ZOO_TLS_CLIENT_AUTH ssl.clientAuth
    translate_bitnami_stores CLIENT ssl
  fi
  if is_on ZOO_TLS_QUORUM_ENABLE; then
    set_key ZOO_TLS_QUORUM_ENABLE sslQuorum true
    copy_key ZOO_TLS_QUORUM_CLIENT_AUTH ssl.quorum.clientAuth
    translate_bitnami_stores QUORUM ssl.quorum
  fi
}

# add_jaas_section NAME OPTION VALUE...
add_jaas_section() {
  local value
  jaas+="$1 {"$'\n  org.apache.zookeeper.server.auth.DigestLoginModule required'
  shift
  while (($# > 0)); do
    value=${2//\\/\\\\}
    jaas+=$'\n'"  \"$1\"=\"${value//\"/\\\"}\""
    shift 2
  done
  jaas+=$';\n};\n'
}

# add_jaas_users SECTION USERS_VARIABLE PASSWORDS_VARIABLE
add_jaas_users() {
  local index options=() users=(${!2//[,;]/ }) passwords=(${!3//[,;]/ })
  ((${#users[@]} == ${#passwords[@]})) || fail "$2 and $3 must have the same number of entries"
  for index in "${!users[@]}"; do options+=("user_${users[index]}" "${passwords[index]}"); done
  add_jaas_section "$1" "${options[@]}"
}

translate_bitnami_authentication() {
  local key source
  if is_on ZOO_ENABLE_AUTH; then
    source=ZOO_ENABLE_AUTH
    require $source ZOO_SERVER_USERS
    add_jaas_users Server ZOO_SERVER_USERS ZOO_SERVER_PASSWORDS
    set_key $source authProvider.1 org.apache.zookeeper.server.auth.SASLAuthenticationProvider
    # Bitnami's image keeps anonymous clients out by setting an ACL on the root of a new tree, also
    # with ALLOW_ANONYMOUS_LOGIN. Quoll sets no ACL, so only the key itself may admit them.
    trim ZOO_CFG_sessionRequireClientSASLAuth
    if [[ -z $ZOO_CFG_sessionRequireClientSASLAuth ]]; then
      ! is_on ALLOW_ANONYMOUS_LOGIN ||
        fail "ALLOW_ANONYMOUS_LOGIN with ZOO_ENABLE_AUTH would leave a new tree open to anyone; remove it to reject anonymous clients, or set ZOO_CFG_sessionRequireClientSASLAuth=false and protect the tree with ACLs"
      set_key $source sessionRequireClientSASLAuth true
    fi
  elif [[ -n $ALLOW_ANONYMOUS_LOGIN ]] && ! is_on ALLOW_ANONYMOUS_LOGIN; then
    fail "ALLOW_ANONYMOUS_LOGIN=$ALLOW_ANONYMOUS_LOGIN needs ZOO_ENABLE_AUTH=yes"
  elif [[ -n $ZOO_SERVER_USERS && -z $ALLOW_ANONYMOUS_LOGIN ]] && ! is_official; then
    fail "ZOO_SERVER_USERS needs ZOO_ENABLE_AUTH=yes; for an open server, set ALLOW_ANONYMOUS_LOGIN=yes"
  fi
  if is_on ZOO_ENABLE_QUORUM_AUTH; then
    source=ZOO_ENABLE_QUORUM_AUTH
    require $source ZOO_QUORUM_{LEARNER_USER,LEARNER_PASSWORD,SERVER_USERS}
    add_jaas_section QuorumLearner username "$ZOO_QUORUM_LEARNER_USER" password "$ZOO_QUORUM_LEARNER_PASSWORD"
    add_jaas_users QuorumServer ZOO_QUORUM_SERVER_USERS ZOO_QUORUM_SERVER_PASSWORDS
    for key in enableSasl learnerRequireSasl serverRequireSasl; do set_key $source "quorum.auth.$key" true; done
  fi
  [[ -z $source ]] || set_key "$source" java.security.auth.login.config "$ZOO_CONF_DIR/zoo_jaas.conf"
}

translate_bitnami() {
  local name key
  claim_variables "${BITNAMI_VARIABLES[@]}" || has_bitnami_servers || return 0

  [[ $ZOO_CONF_DIR != /conf || ! -f /opt/bitnami/zookeeper/conf/zoo.cfg ]] || ZOO_CONF_DIR=/opt/bitnami/zookeeper/conf
  use_volume /bitnami /bitnami/zookeeper/data /bitnami/zookeeper/data
  use_id ZOO_SERVER_ID
  if has_bitnami_servers; then translate_bitnami_servers; fi
  # Confluent's variable means TLS only, also beside a stray ALLOW_ANONYMOUS_LOGIN.
  if ! is_official && [[ -z $ZOOKEEPER_SECURE_CLIENT_PORT ]]; then
    image=bitnami
    : "${ZOO_PORT_NUMBER:=2181}" "${ZOO_4LW_COMMANDS_WHITELIST:=srvr,mntr}"
  fi
  for name in "${!BITNAMI_KEYS[@]}"; do copy_key "$name" "${BITNAMI_KEYS[$name]}"; done
  for name in "${!BITNAMI_SWITCHES[@]}"; do
    [[ -n ${!name} ]] || continue
    if is_on "$name"; then key=true; else key=false; fi
    set_key "$name" "${BITNAMI_SWITCHES[$name]}" $key
  done
  use_log_level ZOO_LOG_LEVEL
  if is_on ZOO_ENABLE_PROMETHEUS_METRICS; then
    set_key ZOO_ENABLE_PROMETHEUS_METRICS metricsProvider.httpPort "${ZOO_PROMETHEUS_METRICS_PORT_NUMBER:-7000}"
  fi
  translate_bitnami_tls
  translate_bitnami_authentication
}

# ZOO_CFG_a_b sets the key a.b.
translate_bitnami_keys() {
  local name key
  for name in "${!ZOO_CFG_@}"; do
    [[ -z ${known[$name]} ]] || continue
    known[$name]=1
    key=${name#ZOO_CFG_}
    copy_key "$name" "${key//_/.}"
  done
}
