#!/usr/bin/env bash
# Installs the project's roles and collections.
set -euo pipefail

# Unlike a diff, the installation is not sandboxed, and these events give a fork's files the repository's secrets and caches.
if [ "$COMMAND" = diff ] && [[ $GITHUB_EVENT_NAME =~ ^(pull_request_target|workflow_run|issue_comment)$ ]]; then
  echo "::error::A branch's requirements are not installed for the $GITHUB_EVENT_NAME event; use pull_request"
  exit 1
fi

files=()
if [ "$REQUIREMENTS" = auto ]; then
  for file in {,roles/,collections/}requirements.{yml,yaml}; do
    if [ -f "$file" ]; then files+=("$file"); fi
  done
else
  mapfile -t files < <(grep . <<<"$REQUIREMENTS")
fi

if [ "$COMMAND" = plan ] || [ "$COMMAND" = apply ]; then
  [ ${#files[@]} = 0 ] || engine install "${files[@]/#/--requirements=}"
else
  # One private role must not prevent the report. Unlike `engine install`, this adds no lock file to the branch.
  for file in "${files[@]}"; do
    engine galaxy install --ignore-errors -r "$file" || echo "::warning::Some requirements are not installed, so more results are unknown"
  done
fi
if [ -d "$XDG_CACHE_HOME" ]; then echo has-downloads=true >>"$GITHUB_OUTPUT"; fi
