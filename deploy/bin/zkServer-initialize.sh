#!/usr/bin/env bash
# Creates the data directories and myid, with the options of ZooKeeper's zkServer-initialize.sh.
# Many start scripts pass --force at every start, so this script never deletes data.

# Many init scripts run this file with sh.
[ -n "$BASH_VERSION" ] || exec bash "$0" "$@"

only_define_functions=true
# shellcheck source=deploy/bin/zkServer.sh
. "$(dirname "$(readlink -f "$0")")/zkServer.sh" || exit

USAGE="Usage: $0 [--config <conf-dir>] [--configfile=FILE] [--myid=ID] [--force]"

# Prints the number in its argument without blanks and leading zeros, or fails.
parse_id() {
  [[ $1 =~ ^[[:space:]]*0*([0-9]{1,10})[[:space:]]*$ ]] && ((BASH_REMATCH[1] <= 2147483647)) && echo "${BASH_REMATCH[1]}"
}

# Whether Quoll or ZooKeeper has stored data in a directory.
has_data() {
  local path
  for path in "$1" "$1/quoll" "$1/version-2"; do
    [[ ! -d $path || (-r $path && -x $path) ]] || fail "cannot read $path; run this script as the server's user"
  done
  for path in "$1"/quoll/{superblock.*,snapshots/*.qsnap,log/*.qlog} "$1"/version-2/{log,snapshot}.*; do
    [[ ! -e $path ]] || return 0
  done
  return 1
}

# Renames a new file, so that root follows no link of the server's user, and a crash leaves one id.
write_id() {
  run_node -e '
    const [directory, id] = process.argv.slice(1);
    const temporary = `${directory}/myid.tmp`;
    try {
      fs.rmSync(temporary, { force: true });
      const file = fs.openSync(temporary, "wx");
      const { uid, gid } = fs.statSync(directory);
      if (process.getuid() === 0 && uid !== 0) fs.fchownSync(file, uid, gid);
      fs.writeFileSync(file, `${id}\n`);
      fs.fsyncSync(file);
      fs.renameSync(temporary, `${directory}/myid`);
      fs.fsyncSync(fs.openSync(directory));
    } catch (error) {
      console.error(`cannot write ${directory}/myid: ${error.message}`);
      process.exit(1);
    }
  ' -- "$data_dir" "$1"
}

file='' wanted=''
while (($# > 0)); do
  case $1 in
    --config | --configfile | --myid)
      (($# > 1)) || fail "$1 needs a value. $USAGE" 2
      set -- "$1=$2" "${@:3}"
      continue
      ;;
    --config=?*) ZOOCFGDIR=${1#*=} ;;
    --configfile=?*) file=${1#*=} ;;
    --myid=*) wanted=$(parse_id "${1#*=}") || fail "--myid must be a number from 0 to 2147483647, but is \"${1#*=}\"" 2 ;;
    --force | '') ;;
    -h | --help) echo "$USAGE" && exit ;;
    *) fail "Unknown option $1. $USAGE" 2 ;;
  esac
  shift
done

load_environment
find_program
[[ -z $file || $file == */* ]] || file=./$file
find_config "$file"
[[ -r $config ]] || fail "cannot read $config" 2
read_settings
[[ -n $data_dir ]] || fail "$config does not set dataDir" 2

directories=("$data_dir") kept=()
[[ ${data_log_dir:-$data_dir} == "$data_dir" ]] || directories+=("$data_log_dir")
for directory in "${directories[@]}"; do
  if has_data "$directory"; then kept+=("$directory"); fi
done

stored=''
if [[ -f $data_dir/myid ]]; then
  line=$(head -n 1 "$data_dir/myid") || exit 1
  stored=$(parse_id "${line#$'\xef\xbb\xbf'}")
fi
if [[ -n $wanted && -f $data_dir/myid && $wanted != "$stored" && ${#kept[@]} != 0 ]]; then
  fail "Refusing to change myid from ${stored:-an invalid id} to $wanted, because ${kept[0]} has data. If $data_dir/myid is wrong, edit it. Otherwise pass its id, or stop the server and move its data away."
fi

mkdir -p -- "${directories[@]}" || exit 1
for directory in "${kept[@]}"; do
  echo "Kept the data in $directory. This script never deletes data, even with --force."
done
if [[ -n $wanted && $wanted != "$stored" ]]; then
  write_id "$wanted" || exit 1
  echo "Wrote the id $wanted to $data_dir/myid."
elif [[ -n $stored ]]; then
  echo "Kept the id $stored in $data_dir/myid."
else
  echo "$data_dir/myid has no id. A member of an ensemble needs one: pass --myid."
fi
