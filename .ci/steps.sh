# Runs named steps for .ci/run and .ci/long. A script defines `step_NAME` functions, lists their
# names in STEPS, and calls `run_steps "$@"`. Hyphens in a name are underscores in its function.
export CI=true FORCE_COLOR=0
# Each commit draws its own share of the seeded tests; the same commit draws the same again.
SEED=$((16#$(git rev-parse --short=7 HEAD) + 1))
export QUOLL_FUZZ_SEED=$SEED
PATH=$PWD/node_modules/.bin:$PATH

# Node.js 20 reads these certificates at each start, which takes 80 ms, and the tests start it
# thousands of times. Only commands that reach a registry get them.
export -n NODE_EXTRA_CA_CERTS
online() { NODE_EXTRA_CA_CERTS=${NODE_EXTRA_CA_CERTS-} "$@"; }

# Runs the named steps, or all. A step ends at its first failed command, and the next step runs.
run_steps() {
  local name started status summary='' failed=''
  for name in "$@"; do
    [[ " ${STEPS[*]} " == *" $name "* ]] && continue
    printf 'usage: %s [STEP...]\nsteps: %s\n' "$0" "${STEPS[*]}" >&2
    exit 2
  done
  (($# > 0)) || set -- "${STEPS[@]}"
  [ "$1" = install ] || node tools/prepare.mjs
  for name in "$@"; do
    printf '\n=== %s (after %s s)\n' "$name" "$SECONDS"
    started=$SECONDS
    # Bash ignores `set -e` inside a command that `||` or `if` tests.
    set +e
    (set -e; "step_${name//-/_}")
    status=$?
    set -e
    ((status == 0)) && status=ok || { status=FAIL; failed+=" $name"; }
    summary+=$(printf '\n%-4s %5d s  %s' "$status" $((SECONDS - started)) "$name")
    [ "$status $name" != 'FAIL install' ] || break
  done
  printf '\n=== summary (after %s s, seed %s)%s\n' "$SECONDS" "$SEED" "$summary"
  [ -z "$failed" ] || { echo "to repeat the failed steps: $0$failed"; exit 1; }
}
