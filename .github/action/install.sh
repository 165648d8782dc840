#!/usr/bin/env bash
# Puts engine on the PATH of later steps, unless it is already there: from a release or the cache, or else built from the action's own commit.
set -euo pipefail

if command -v engine >/dev/null; then exit 0; fi

if [ -n "$VERSION" ]; then
  name=engine-$VERSION-$(uname -m)-unknown-linux-gnu
  cd "$RUNNER_TEMP"
  curl -fsSL --retry 3 -o "$name.tar.gz" "$RELEASE_URL/$name.tar.gz"
  if [ -z "$SHA256" ]; then
    SHA256=$(curl -fsSL --retry 3 "$RELEASE_URL/SHA256SUMS" | awk -v file="$name.tar.gz" '$2 == file { print $1 }')
  fi
  if ! sha256sum -c - <<<"$SHA256  $name.tar.gz"; then
    echo "::error::$name.tar.gz does not have the expected SHA-256 digest"
    exit 1
  fi
  tar -xzf "$name.tar.gz"
  echo "$RUNNER_TEMP/$name/bin" >>"$GITHUB_PATH"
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
