# The shell of one job:  bash job.sh KIND TIMES-FILE COMMAND
set -euo pipefail

# A suite that is written with node:test.
suite() { node --test-reporter=spec "$@"; }

# One of two variants, chosen by the seed.
either() { if ((SEED % 2 == 0)); then echo "$1"; else echo "$2"; fi; }

# Runs a command whose servers have I/O threads for half of the seeds, independently of `either`.
# QUOLL_TEST_IO_THREADS=N forces the number.
io_mode() {
  local count=${QUOLL_TEST_IO_THREADS:-$((SEED / 2 % 2 * 2))}
  echo "quoll.ioThreads=$count"
  QUOLL_TEST_IO_THREADS=$count "$@"
}

# Puts the Node.js LTS that the image uses first on PATH.
use_lts() {
  PATH=$LTS_HOME/bin:$PATH
  node --version | grep "^v$LTS\."
}

releases() { node -e "import('./test/lib/builds.mjs').then((m) => console.log(m.releasedCommits.join()))"; }
latest_release() { releases | sed 's/.*,//'; }
earlier_releases() { releases | sed 's/,[^,]*$//'; }

# fuzz COUNT TEST...
fuzz() { QUOLL_FUZZ_COUNT=$1 vitest run "${@:2}" --testTimeout=3600000; }

if [ "$1" = cpu ]; then
  renice -n 12 -p $$ >/dev/null
  # Where Linux groups processes by session, a nice value counts only within the session.
  { echo 12 >/proc/self/autogroup; } 2>/dev/null || true
fi

trap 'times >"$2"' EXIT
echo "\$ $3"
(eval "$3")
