#!/usr/bin/env bash
# Puts engine on the PATH of later steps, unless it is already there: from a release or the cache, or else built from the action's own commit.
set -euo pipefail

if command -v engine >/dev/null; then exit 0; fi

if [ -n "$VERSION" ]; then
  prefix=$RUNNER_TEMP/engine-$VERSION
  PATH=$PATH:$prefix/bin sh "$GITHUB_ACTION_PATH/install.sh" --version "$VERSION" --sha256 "$SHA256" --prefix "$prefix"
  echo "$prefix/bin" >>"$GITHUB_PATH"
elif [ "$IS_CACHED" = true ]; then
  echo "$RUNNER_TEMP/engine/bin" >>"$GITHUB_PATH"
elif command -v cargo >/dev/null; then
  echo "::notice::Building engine from source, which is slow. With cache: true, later jobs reuse the build"
  # In the workspace, a branch's rust-toolchain.toml or .cargo/config.toml would control the build.
  cd "$GITHUB_ACTION_PATH/.."
  cargo install --locked --path engine --root "$RUNNER_TEMP/engine"
  echo "$RUNNER_TEMP/engine/bin" >>"$GITHUB_PATH"
else
  echo "::error::Cannot install engine: set the version input, or install engine or Rust in an earlier step"
  exit 1
fi
