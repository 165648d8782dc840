#!/usr/bin/env bash
# Chooses the release to download, or else the cache key for a build of the action's own commit.
set -euo pipefail

if command -v engine >/dev/null; then exit 0; fi
if [ -z "$VERSION" ] && [[ $REF =~ ^v[0-9] ]]; then VERSION=$REF; fi

if [ -n "$VERSION" ]; then
  printf '%s\n' "version=${VERSION#v}" "repository=$ENGINE_REPOSITORY" >>"$GITHUB_OUTPUT"
elif [ "$CACHE" = true ]; then
  # REF may be a branch, and the action's directory is not a git clone.
  cd "$GITHUB_ACTION_PATH/.."
  digest=$(find Cargo.toml Cargo.lock .cargo engine modules -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
  echo "cache-key=engine-$(uname -s)-$(uname -m)-${digest%% *}" >>"$GITHUB_OUTPUT"
fi
