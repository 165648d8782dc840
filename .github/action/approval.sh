#!/usr/bin/env bash
# Outputs HEAD_SHA and its pull request, if that is the pull request's latest commit and a maintainer has approved it.
# The approval is a manual run that names the commit, or else a review. A branch controls the workflow run that reports a review,
# so everything but the commit comes from the API.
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

approve() { # NUMBER
  printf '%s\n' "commit=$HEAD_SHA" "pull-request=$1" >>"$GITHUB_OUTPUT"
  exit 0
}

if [ -z "$HEAD_SHA" ]; then
  echo "::error::The approval command requires a workflow_run event, or the commit input"
  exit 1
fi

# A review of a pull request into another branch does not cover that branch's own commits.
numbers=$(list "$REPO/pulls" '.[] | select(.head.sha == env.HEAD_SHA) | .number' -f state=open -f "base=$DEFAULT_BRANCH")
if [ "$GITHUB_EVENT_NAME" = workflow_dispatch ]; then
  if ! is_maintainer "$ACTOR"; then
    echo "::error::A live plan must be started by someone with the Maintain or Admin role"
    exit 1
  fi
  for number in $numbers; do approve "$number"; done
  echo "::error::The commit is not the full ID of the latest commit of an open pull request into the default branch"
  exit 1
fi
for number in $numbers; do
  # After a force-push, GitHub may move an earlier review to the new commit.
  rewritten_at=$(list "$REPO/issues/$number/timeline" '.[]
    | select(.event == "base_ref_changed" or .event == "automatic_base_change_succeeded" or .event == "head_ref_force_pushed")
    | .created_at' | sort | tail -n 1)
  # Reviews are listed oldest first. Only each person's latest verdict counts.
  verdicts=$(list "$REPO/pulls/$number/reviews" '.[] | select(.user.type == "User" and .state != "COMMENTED" and .state != "PENDING")
    | "\(.user.login) \(.state) \(.submitted_at) \(.commit_id)"' | awk '{ latest[$1] = $0 } END { for (login in latest) print latest[login] }')
  is_approved=false
  while read -r login state submitted_at commit; do
    [[ $state = CHANGES_REQUESTED || ($state = APPROVED && $commit = "$HEAD_SHA" && $submitted_at > $rewritten_at) ]] || continue
    is_maintainer "$login" || continue
    if [ "$state" = CHANGES_REQUESTED ]; then continue 2; fi
    is_approved=true
  done <<<"$verdicts"
  if $is_approved; then approve "$number"; fi
done
echo "::notice::$HEAD_SHA is not approved. It must be the latest commit of a pull request into the default branch, and have the approval of someone with the Maintain or Admin role"
