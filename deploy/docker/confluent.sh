# Translates the variables of Confluent's ZooKeeper image. Sourced by entrypoint.sh.
# The server itself reads the system properties in KAFKA_OPTS.

# By variable name without ZOOKEEPER_. These names are the keys in upper case, with underscores
# before capitals and in place of dots.
declare -A CONFLUENT_KEYS=()
for key in clientPort clientPortAddress secureClientPort client.portUnification tickTime initLimit \
  syncLimit globalOutstandingLimit preAllocSize snapCount maxClientCnxns {min,max}SessionTimeout \
  fsync.warningthresholdms autopurge.{snapRetainCount,purgeInterval} syncEnabled electionAlg \
  leaderServes cnxTimeout forceSync serverCnxnFactory peerType reconfigEnabled standaloneEnabled \
  admin.{enableServer,serverAddress,serverPort,idleTimeout} 4lw.commands.whitelist sslQuorum \
  ssl.authProvider ssl.{,quorum.}{clientAuth,protocol,enabledProtocols,context.supplier.class} \
  ssl.{,quorum.}{hostnameVerification,crl,ocsp,handshakeDetectionTimeoutMillis}; do
  name=${key//./_}
  while [[ $name =~ ^(.*[a-z])([A-Z].*)$ ]]; do name=${BASH_REMATCH[1]}_${BASH_REMATCH[2]}; done
  CONFLUENT_KEYS[${name^^}]=$key
done
for key in ssl.{,quorum.}{key,trust}Store.{location,password,type}; do
  name=${key//./_}
  CONFLUENT_KEYS[${name^^}]=$key
done
CONFLUENT_KEYS+=(
  [ADMIN_COMMAND_URL]=admin.commandURL
  [JUTE_MAX_BUFFER]=jute.maxbuffer
  [QUORUM_LISTEN_ON_ALL_IPS]=quorumListenOnAllIPs
  [SKIP_ACL]=skipACL
  [SSL_CIPHER_SUITES]=ssl.ciphersuites
  [SSL_QUORUM_CIPHER_SUITES]=ssl.quorum.ciphersuites
  # Confluent spells these so.
  [SSL_OCPS]=ssl.ocsp
  [SSL_QUORUM_OCPS]=ssl.quorum.ocsp
  [X509_AUTHENTICATION_PROVIDER_SUPER_USER]=X509AuthenticationProvider.superUser
)

# translate_confluent_list VARIABLE KEY_PREFIX
translate_confluent_list() {
  local entry index=0
  for entry in ${!1//;/ }; do set_key "$1" "$2.$((++index))" "$entry"; done
}

translate_confluent() {
  local name key names=(ZOOKEEPER_{SERVER_ID,SERVERS,GROUPS,WEIGHTS,LOG4J_ROOT_LOGLEVEL})
  for name in "${!ZOOKEEPER_AUTH_PROVIDER_@}"; do
    key=${name#ZOOKEEPER_AUTH_PROVIDER_}
    CONFLUENT_KEYS[AUTH_PROVIDER_$key]=authProvider.${key,,}
  done
  for name in "${!CONFLUENT_KEYS[@]}"; do names+=("ZOOKEEPER_$name"); done
  # This one only tells Confluent's health check whether to use the JAAS file.
  [[ ${ZOOKEEPER_SASL_ENABLED,,} != false && $KAFKA_OPTS$EXTRA_ARGS != *login.config=* ]] || known[ZOOKEEPER_SASL_ENABLED]=1
  # Applications use the same name for a connect string, often in a shared env file.
  if [[ ! $ZOOKEEPER_SERVERS =~ :[0-9]+:[0-9] ]] && { is_official || [[ -z $ZOOKEEPER_SERVER_ID ]]; }; then
    ZOOKEEPER_SERVERS=
  fi
  claim_variables "${names[@]}" || return 0

  # Confluent's start script passes these to the JVM too, after KAFKA_OPTS.
  [[ $EXTRA_ARGS != *-D* ]] || export KAFKA_OPTS="$KAFKA_OPTS $EXTRA_ARGS"
  use_volume /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log
  use_id ZOOKEEPER_SERVER_ID
  if [[ -n $ZOOKEEPER_SERVERS ]]; then
    [[ -z $ZOO_SERVERS && ${keys[*]} != *server.* ]] || fail "set only one of ZOOKEEPER_SERVERS and ZOO_SERVERS"
    [[ -n $ZOO_MY_ID$QUOLL_POD_NAME ]] || require ZOOKEEPER_SERVERS ZOOKEEPER_SERVER_ID
  fi
  if ! is_official && [[ -z $image ]]; then
    image=confluent
    : "${ZOO_TICK_TIME:=3000}"
    [[ -n $ZOOKEEPER_SECURE_CLIENT_PORT ]] || : "${ZOOKEEPER_CLIENT_PORT:=2181}"
  fi
  for name in "${!CONFLUENT_KEYS[@]}"; do copy_key "ZOOKEEPER_$name" "${CONFLUENT_KEYS[$name]}"; done
  translate_confluent_list ZOOKEEPER_SERVERS server
  translate_confluent_list ZOOKEEPER_GROUPS group
  translate_confluent_list ZOOKEEPER_WEIGHTS weight
  use_log_level ZOOKEEPER_LOG4J_ROOT_LOGLEVEL
}
