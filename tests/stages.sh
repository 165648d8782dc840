# shellcheck shell=bash
# The stages that `tests/run` and `.ci/run` share. Source this file from the repository's root.

target=${CARGO_TARGET_DIR:-$PWD/target}
builds=$target/$(rustc -vV | sed -n 's/^host: //p')
# Tests compare the modes of new files.
umask 022
# CI builds everything once.
[ -z "${CI:-}" ] || export CARGO_INCREMENTAL=0

summary='' reports=() failed=0

die() {
  echo "error: $*" >&2
  exit 1
}

# Runs a command and records its duration. After a failure the run continues, and fails at the end.
stage() { # NAME COMMAND...
  local started=$SECONDS status result=''
  printf '\n==> %s\n' "$1"
  # `||` and `if` would turn off `set -e` inside a function.
  set +e
  (
    set -e
    "${@:2}"
  )
  status=$?
  set -e
  [ "$status" = 0 ] || failed=$status result='  FAILED'
  summary+=$(printf '%6d s  %s%s' $((SECONDS - started)) "$1" "$result")$'\n'
}

# Like `stage`, but ends the run if anything has failed.
required_stage() { # NAME COMMAND...
  stage "$@"
  [ "$failed" = 0 ] || finish
}

finish() {
  [ ${#reports[@]} = 0 ] || python3 tests/tools/slowest.py "${reports[@]}"
  printf '\nStages:\n%s%6d s  total\n' "$summary" "$SECONDS"
  exit "$failed"
}

# Runs Cargo for the tests. It normally uses the same profile, features and compiler as the README's demo, and reuses that build. CI has
# no such build, so it compiles with Clippy's driver, which takes a fifth of the time that a separate `cargo clippy` would add.
test_cargo() {
  if [ -z "${CI:-}" ]; then
    cargo "$@"
  else
    RUSTC_WORKSPACE_WRAPPER=$(rustc --print sysroot)/bin/clippy-driver CLIPPY_ARGS=-Dwarnings cargo "$@"
  fi
}

build_tests() {
  # Tests contain the path of the checkout, but Cargo would accept a target directory from another checkout as fresh.
  if [ -e "$target/checkout" ] && [ "$(cat "$target/checkout")" != "$PWD" ]; then
    find engine modules tests -name '*.rs' -exec touch {} +
  fi
  mkdir -p "$target"
  printf '%s' "$PWD" >"$target/checkout"
  test_cargo build --locked --profile quick --workspace --all-targets
}

build_packages() {
  .ci/release "$target/packages"
  # The packaged program must use its embedded agents, so the tests get a directory without other agents.
  rm -rf "$builds/packaged"
  mkdir "$builds/packaged"
  cp "$builds/dist/engine" "$builds/quick/loom" "$builds/quick/loom-next" "$builds/packaged"
  ln -s "$(realpath "$target/packages")" "$builds/packaged/packages"
}

# Runs the tests that a profile in .config/nextest.toml selects, on the programs that one Cargo profile has built.
nextest_stage() { # NAME NEXTEST_PROFILE CARGO_PROFILE OPTION...
  local report=target/nextest/$2/junit.xml
  rm -f "$report"
  # Tests spend much of their time waiting.
  NEXTEST_TEST_THREADS=${NEXTEST_TEST_THREADS:-$(($(nproc) + 1))} ENGINE_BIN_DIR=$builds/$3 \
    stage "$1" test_cargo nextest run --workspace --cargo-profile quick --profile "$2" "${@:4}"
  [ ! -e "$report" ] || reports+=("$report")
}
