#!/usr/bin/env bash
# Outputs HEAD_SHA and its pull request, if that is the pull request's latest commit and a maintainer has approved it.
# The approval is a manual run that names the commit.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=api.sh
. "$(dirname "$0")/api.sh"

REPO=${GITHUB_API_URL:+$GITHUB_API_URL/}repos/$REPOSITORY

# Write access is not enough, because it allows approving one's own push to another's branch.
is_maintainer() { # LOGIN
  local role
  role=$(request GET "$REPO/collaborators/$1/permission" --jq .role_name) || [ "$(response_status)" = 404 ] || exit 1
  [[ $role = admin || $role = maintain ]]
}

if [ "$GITHUB_EVENT_NAME" != workflow_dispatch ] || [ -z "$HEAD_SHA" ]; then
  echo "::error::The approval command requires a workflow_dispatch event and the commit input. Copy engine-plan.yml from the examples again"
  exit 1
fi
if ! is_maintainer "$ACTOR"; then
  echo "::error::A live plan must be started by someone with the Maintain or Admin role"
  exit 1
fi
# An approval of a pull request into another branch does not cover that branch's own commits.
numbers=$(list "$REPO/pulls" '.[] | select(.head.sha == env.HEAD_SHA) | .number' -f state=open -f "base=$DEFAULT_BRANCH")
if [ -z "$numbers" ]; then
  echo "::error::The commit is not the full ID of the latest commit of an open pull request into the default branch"
  exit 1
fi
printf '%s\n' "commit=$HEAD_SHA" "pull-request=${numbers%%$'\n'*}" >>"$GITHUB_OUTPUT"
