# Runs named steps for .ci/run and .ci/long. A script defines `step_NAME` functions, lists their
# names in STEPS, and calls `run_steps "$@"`. Hyphens in a name are underscores in its function.
export CI=true FORCE_COLOR=0
# Each version of src/ draws its own share of the seeded tests, so a change to the manual or to a
# benchmark cannot change their results.
SEED=$((16#$(git rev-parse HEAD:src | cut -c1-7) + 1))
export QUOLL_FUZZ_SEED=$SEED
PATH=$PWD/node_modules/.bin:$PATH

# Node.js 20 reads these certificates at each start, which takes 80 ms, and the tests start it
# thousands of times. Only commands that reach a registry get them.
export -n NODE_EXTRA_CA_CERTS
online() { NODE_EXTRA_CA_CERTS=${NODE_EXTRA_CA_CERTS-} "$@"; }

# These steps run beside the others, at the lowest priority. They must have no time limits.
BACKGROUND=()

contains() { [[ " ${*:2} " == *" $1 "* ]]; }

# A step ends at its first failed command. Its result is appended to $RESULTS.
run_step() {
  local started=$SECONDS result=ok
  printf '\n=== %s (after %s s)\n' "$1" "$SECONDS"
  # Bash ignores `set -e` inside a command that `||` or `if` tests.
  set +e
  (set -e; "step_${1//-/_}")
  (($? == 0)) || result=FAIL
  set -e
  printf '%-4s %5d s  %s\n' "$result" $((SECONDS - started)) "$1" >>"$RESULTS"
}

# Runs the named steps, or all. Only a failure of `install` prevents the later steps.
run_steps() {
  local name now=() beside=()
  (($# > 0)) || set -- "${STEPS[@]}"
  for name in "$@"; do
    if ! contains "$name" "${STEPS[@]}"; then
      printf 'usage: %s [STEP...]\nsteps: %s\n' "$0" "${STEPS[*]}" >&2
      exit 2
    fi
    [ "$name" != install ] || continue
    if contains "$name" "${BACKGROUND[@]}"; then beside+=("$name"); else now+=("$name"); fi
  done
  ((${#now[@]} > 0)) || { now=("${beside[@]}"); beside=(); }

  RESULTS=$(mktemp)
  trap 'rm -f "$RESULTS" "$RESULTS.log"' EXIT
  if contains install "$@"; then run_step install; else node tools/prepare.mjs; fi
  if ! grep -q ^FAIL "$RESULTS"; then
    (
      renice -n 19 -p "$BASHPID" >/dev/null
      for name in "${beside[@]}"; do run_step "$name"; done
    ) >"$RESULTS.log" 2>&1 &
    for name in "${now[@]}"; do run_step "$name"; done
    wait $!
    cat "$RESULTS.log"
  fi

  printf '\n=== summary (after %s s, seed %s)\n' "$SECONDS" "$SEED"
  cat "$RESULTS"
  grep -q ^FAIL "$RESULTS" || return 0
  echo "to repeat the failed steps: $0$(awk '/^FAIL/ { printf " %s", $4 }' "$RESULTS")"
  return 1
}
