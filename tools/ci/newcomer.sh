#!/usr/bin/env bash
# Runs a command as a newcomer might:  tools/ci/newcomer.sh COMMAND...
# The user is not root, the clone and the temporary directory have a space and a non-ASCII letter in
# their paths, and the clone is made with core.autocrlf=true. It includes uncommitted changes.
set -euo pipefail
cd "$(dirname "$0")/../.."
umask 022

NOBODY=65534
as_user=()
if ((EUID == 0)); then as_user=(setpriv --reuid $NOBODY --regid $NOBODY --clear-groups); fi

# This checkout and TMPDIR may be closed to the user, and /tmp may forbid programs.
make_scratch() {
  local parent
  for parent in /tmp /var/tmp /opt; do
    scratch=$(mktemp -d "$parent/quoll-new-XXXXXX") || continue
    # A killed run leaves its clone behind.
    find "$parent" -maxdepth 1 -name 'quoll-new-??????' -mtime +0 -exec rm -rf {} + || true
    chmod 755 "$scratch"
    cp /bin/true "$scratch/true"
    "${as_user[@]}" env "$scratch/true" && return
    rm -r "$scratch"
  done
  echo 'an ordinary user cannot run programs in /tmp, /var/tmp or /opt' >&2
  return 1
}

clone_working_tree() {
  local origin=(git --git-dir "$scratch/origin" --work-tree . -c core.compression=0 -c gc.auto=0)
  git init -q --bare -b main "$scratch/origin"
  git ls-files -z --cached --others --exclude-standard |
    "${origin[@]}" update-index --add --remove -z --stdin
  "${origin[@]}" -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false \
    commit -q --no-verify -m 'The working tree'
  git clone -q -c core.autocrlf=true "$scratch/origin" "$clone"
}

# Copies the installation of Node.js if it is in a closed directory, such as /root.
provide_node() {
  local node
  node=$(node -p process.execPath)
  "${as_user[@]}" env "$node" --version &>/dev/null && return
  cp -a "${node%/bin/*}" "$scratch/node"
  PATH=$scratch/node/bin:$PATH
}

make_scratch
trap 'rm -rf "$scratch"' EXIT
home="$scratch/café home"
clone=$home/quoll
mkdir -p "$home/tmp"
clone_working_tree
# In place of `npm ci`, because jobs have no network.
cp -aH node_modules "$clone"
if [ -d dist ]; then cp -r dist "$clone"; fi
provide_node
if ((EUID == 0)); then chown -hR $NOBODY:$NOBODY "$scratch"; fi

cd "$clone"
# With a closed directory on PATH, a missing program would be reported as EACCES.
open_path=$("${as_user[@]}" sh -c 'IFS=:; for d in $PATH; do [ ! -x "$d" ] || printf :%s "$d"; done')
# These name files of the calling user.
unset NODE_EXTRA_CA_CERTS NODE_COMPILE_CACHE "${!XDG_@}" "${!GIT_@}" "${!npm_@}" "${!NPM_@}"
export HOME=$home TMPDIR=$home/tmp PATH=$clone/node_modules/.bin$open_path
export npm_config_update_notifier=false
echo "user $("${as_user[@]}" id -u), Node.js $("${as_user[@]}" env node --version), in $clone"
"${as_user[@]}" env "$@"
