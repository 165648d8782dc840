#!/usr/bin/env bash
# Downloads snapshot.json from the default branch's newest artifact with the name ARTIFACT.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=api.sh
. "$(dirname "$0")/api.sh"

REPO=${GITHUB_API_URL:+$GITHUB_API_URL/}repos/$REPOSITORY

download() {
  local id
  # A fork's branch can have the default branch's name.
  id=$(list "$REPO/actions/artifacts" '.artifacts[] | select(.expired | not)
    | select(.workflow_run | .head_branch == env.DEFAULT_BRANCH and .head_repository_id == .repository_id) | .id' -f "name=$ARTIFACT") || return
  id=$(sort -n <<<"$id" | tail -n 1)
  [ -n "$id" ] && request GET "$REPO/actions/artifacts/$id/zip" >"$REPORT.snapshot.zip" &&
    unzip -p "$REPORT.snapshot.zip" snapshot.json >"$REPORT.snapshot.json"
}

if download; then
  echo "file=$REPORT.snapshot.json" >>"$GITHUB_OUTPUT"
else
  echo "::notice::No snapshot is available, so more results are unknown"
fi
