# What the drop-in image does as root before it starts a server. Sourced by entrypoint.sh.

SERVER_UID=1000

is_drop_in_root() {
  [[ $QUOLL_IMAGE == drop-in && $EUID == 0 ]]
}

# give_to_server DIRECTORY [FIND_OPTION...]: changes the owner of root's files on a volume.
give_to_server() {
  local directory
  [[ -n $1 ]] || return 0
  directory=$(realpath -m -s -- "$1")
  # The server can create links on its volumes, so none may decide what root changes.
  [[ $directory == "$(realpath -m -- "$1")" && ! $directory/ =~ ^/(dev|proc|sys)/ ]] || return 0
  is_mounted "$directory" || return 0
  # NFS and shared folders may refuse, and be writable all the same.
  # -execdir rejects a PATH with a relative entry, which a derived image may have.
  {
    mkdir -p "$directory" && PATH=/usr/bin:/bin find "$directory" "${@:2}" -uid 0 \
      \( -type d -o -type f -links 1 \) -execdir chown -h $SERVER_UID {} +
  } 2>/dev/null || echo "warning: cannot give root's files in $directory to uid $SERVER_UID" >&2
}

# Succeeds for a file that the server cannot have written. Any other could name any directory.
is_provided() {
  [[ -f $1 ]] || return 1
  # The files of a ConfigMap are root's links.
  [[ ! -L $1 || $(stat -c %u -- "$1") == 0 ]] || return 1
  # Unless the mount is read-only, a file's owner can change its mode.
  [[ -O $1 || $(findmnt -n -o VFS-OPTIONS -T "$1" | tail -n 1) == ro* ]] || return 1
  (exec_as_server test ! -w "$1") 2>/dev/null
}

give_directories_to_server() {
  local config file=$ZOO_CONF_DIR/zoo.cfg
  if is_provided "$file"; then
    config=$(tr -d '\0' <"$file") || true
  else
    config=$(print_config)
  fi
  [[ -e $file ]] || give_to_server "$ZOO_CONF_DIR" -maxdepth 0
  # A directory that already has logs may be the host's /var/log.
  give_to_server "$ZOO_LOG_DIR" -maxdepth 0 -empty
  printf '%s\n' "$ZOO_DATA_DIR" \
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
