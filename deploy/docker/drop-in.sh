# What the drop-in image does as root before it starts a server. Sourced by entrypoint.sh.

SERVER_UID=1000

# give_to_server DIRECTORY [FIND_OPTION...]: changes the owner of root's files on a volume.
give_to_server() {
  local directory
  [[ -n $1 ]] || return 0
  directory=$(realpath -m -s -- "$1")
  # The server can create links on its volumes, so none may decide what root changes.
  [[ $directory == "$(realpath -m -- "$1")" && ! $directory/ =~ ^/(dev|proc|sys)/ ]] || return 0
  [[ ! -e $directory ]] || is_mounted "$directory" || return 0
  # NFS and shared folders may refuse, and be writable all the same.
  # -execdir rejects a PATH with a relative entry, which a derived image may have.
  {
    mkdir -p "$directory" && PATH=/usr/bin:/bin find "$directory" "${@:2}" -uid 0 \
      \( -type d -o -type f -links 1 \) -execdir chown -h $SERVER_UID {} +
  } 2>/dev/null || echo "warning: cannot give root's files in $directory to uid $SERVER_UID" >&2
}

# Succeeds for a file from a mount or a derived image. A generated zoo.cfg belongs to the server,
# which could have put any directory into it.
is_provided() {
  [[ -f $1 ]] || return 1
  # The files of a ConfigMap are links.
  if [[ -L $1 ]]; then is_mounted "${1%/*}"; else [[ -O $1 ]] || is_mounted "$1"; fi
}

give_directories_to_server() {
  local config file=$ZOO_CONF_DIR/zoo.cfg
  if is_provided "$file"; then
    config=$(tr -d '\0' <"$file") || true
  else
    config=$(print_config)
  fi
  [[ -e $file ]] || give_to_server "$ZOO_CONF_DIR" -maxdepth 0
  printf '%s\n' "$ZOO_DATA_DIR" "$ZOO_LOG_DIR" \
    "$(configured_value dataDir <<<"$config")" "$(configured_value dataLogDir <<<"$config")" |
    sort -u | while IFS= read -r directory; do give_to_server "$directory"; done
}

# Replaces this process. It keeps the groups of --group-add and fsGroup, but not root's group.
exec_as_server() {
  local group groups=$SERVER_UID drop
  for group in $(id -G); do ((group == 0)) || groups+=,$group; done
  drop=(setpriv --reuid=$SERVER_UID --regid=$SERVER_UID "--groups=$groups" --inh-caps=-all --no-new-privs)
  "${drop[@]}" true ||
    fail "cannot change to uid $SERVER_UID; add the capabilities SETUID and SETGID, or run the container with --user $SERVER_UID"
  [[ $HOME != /root ]] || HOME=$(getent passwd $SERVER_UID | cut -d: -f6)
  exec "${drop[@]}" "$@"
}
