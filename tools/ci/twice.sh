# Runs a command, and once more if it fails. The summary of the run then names the command.
# Use this only to install or start another project's program. A test is never repeated.
twice() {
  "$@" && return
  printf '\ntried twice: %s\n' "$*"
  "$@"
}
