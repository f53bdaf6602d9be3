# Chooses the data directories from the container's volumes. Sourced by entrypoint.sh and node.sh.

# Succeeds if the path, or a parent of it other than /, is a mount point.
is_mounted() {
  local point path
  path=$(readlink -m -- "$1")
  while read -r _ _ _ _ point _; do
    # The kernel writes a space as \040.
    printf -v point %b "${point//\\/\\0}"
    [[ $path/ != "$point"/* ]] || return 0
  done </proc/self/mountinfo
  return 1
}

has_files() {
  [[ -n $(ls -A -- "$1" 2>/dev/null) ]]
}

holds_data() {
  [[ -d $1/quoll || -d $1/version-2 ]]
}

# Like holds_data, but not for the empty version-2 that an image may have.
is_used() {
  [[ -d $1/quoll ]] || has_files "$1/version-2"
}

# use_volume PARENT DATA_DIR LOG_DIR: chooses another image's directories if they are in use.
# This image has them too, but empty, so files decide first, and mounts second.
use_volume() {
  [[ -d $1 && $ZOO_DATA_DIR == /data && ! -f /data/myid ]] || return 0
  # A dynamic observer has no myid.
  [[ ! -d /data/quoll || -d $2/quoll ]] || return 0
  refuse_misplaced_link "$2"
  if [[ $ZOO_DATA_LOG_DIR == /datalog ]]; then
    # A separate log directory is optional, so a link to its parent matters only if it leads to a log.
    if has_files "$3"; then refuse_misplaced_link "$3"; else refuse_misplaced_link --to-data "$3"; fi
  fi
  has_files "$2" || has_files "$3" || is_mounted "$2" || is_mounted "$3" || return 0
  ZOO_DATA_DIR=$2
  [[ $ZOO_DATA_LOG_DIR == /datalog && ! -d /datalog/version-2 ]] || return 0
  ZOO_DATA_LOG_DIR=$2
  if [[ -d $3 ]]; then
    if has_files "$3/quoll" || has_files "$3/version-2" || is_mounted "$3"; then ZOO_DATA_LOG_DIR=$3; fi
  elif [[ -w $1 ]] && is_mounted "$3" && ! has_files "$2/quoll/log"; then
    ZOO_DATA_LOG_DIR=$3
  fi
}

# Images up to 0.8.0 lack the other images' directories, so a derived image could create one with
# "ln -s". That command now puts its link inside the directory, under the name of its target.
misplaced_links() {
  local link directories=(/bitnami{,/zookeeper{,/data}} /var/lib/zookeeper{,/data,/log})
  while IFS= read -r link; do
    [[ " ${directories[*]} " != *" $link "* && $(basename -- "$(readlink -- "$link")") == "${link##*/}" ]] || continue
    echo "$link"
  done < <(find "${directories[@]}" -mindepth 1 -maxdepth 1 -type l 2>/dev/null)
}

# refuse_misplaced_link [--to-data] DIRECTORY...: fails if such a link was meant to lead one of them
# to data or, without the option, to put it on a volume.
refuse_misplaced_link() {
  local link directory target path meant is_volume=is_mounted
  [[ $1 != --to-data ]] || { is_volume=false && shift; }
  while IFS= read -r link; do
    directory=${link%/*}
    target=$(readlink -- "$link")
    [[ $target == /* ]] || target=${directory%/*}/$target
    # "ln -sr" writes a target that is relative to the link's actual place.
    [[ -e $target || ! -e $link ]] || target=$link
    # A new volume can lack the target.
    [[ -d $target || (! -e $target && $link != */myid) ]] || continue
    for path; do
      path=$(realpath -sm -- "${path:-/}")
      [[ $path/ == "$directory"/* ]] || continue
      # A link with such a name belongs here, unless its target is a whole data directory.
      [[ $link != "$path"/@(quoll|version-2) ]] || holds_data "$link" || continue
      meant=$(readlink -m -- "$target${path#"$directory"}")
      if is_mounted "$path"; then
        # Docker copies the link into a new volume.
        is_used "$meant" && ! is_used "$path" || continue
      else
        holds_data "$meant" || $is_volume "$meant" || continue
      fi
      fail "the link $link is inside the image's directory, so $path does not lead to $meant; remove $directory from the image before you create a link in its place, or rename a link that belongs inside it"
    done
  done < <(misplaced_links)
}

# served_directory KEY FLAG ARGUMENT...: prints the directory that "quoll serve ARGUMENT..." uses.
served_directory() {
  local word previous='' in_flag='' in_file=''
  for word in "${@:3}"; do
    if [[ $previous == "$2" ]]; then
      in_flag=$word
    elif [[ $word == "$2="* || $word == "-D$1="* || ($previous == -D && $word == "$1="*) ]]; then
      in_flag=${word#*=}
    elif [[ -z $in_file && -f $word && -r $word ]]; then
      in_file=$(configured_value "$1" <"$word")
    fi
    previous=$word
  done
  echo "${in_flag:-$in_file}"
}

# Prints the last value of a key in the zoo.cfg on standard input.
configured_value() {
  tr -d '\0\r' | LC_ALL=C sed -n -E "s/^[^#![:alnum:]]*$1[[:space:]=:]+(.*[^[:space:]])[[:space:]]*\$/\\1/p" | tail -n 1
}

permission_advice() {
  printf %s "make $1 writable by uid $UID"
  if [[ $(stat -L -c %g%A -- "$1" 2>/dev/null) == 0d???rw* && " $(id -G) " != *' 0 '* ]]; then
    printf %s ", or run the container with --group-add 0"
  elif [[ $QUOLL_IMAGE != drop-in ]]; then
    printf %s ", or use the drop-in image (--target drop-in, or the tag VERSION-drop-in), which takes ownership of root's directories"
  fi
}

# Only a warning, because the server's arguments can name other directories.
warn_of_unwritable_directories() {
  local key directory
  for key in dataDir dataLogDir; do
    directory=$(configured_value $key <"$ZOO_CONF_DIR/zoo.cfg") || true
    [[ ! -d $directory || -w $directory || -w $directory/quoll ]] ||
      echo "warning: cannot write to $key; $(permission_advice "$directory")" >&2
  done
}
