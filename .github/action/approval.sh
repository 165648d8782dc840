#!/usr/bin/env bash
# Outputs HEAD_SHA and its pull request, if that is the pull request's latest commit and a maintainer has approved it.
# A branch controls the workflow run that triggered this one, so everything but the commit comes from the API.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=api.sh
. "$(dirname "$0")/api.sh"

REPO=${GITHUB_API_URL:+$GITHUB_API_URL/}repos/$REPOSITORY

if [ -z "$HEAD_SHA" ]; then
  echo "::error::The approval command requires a workflow_run event"
  exit 1
fi

# A review of a pull request into another branch does not cover that branch's own commits.
numbers=$(list "$REPO/pulls" '.[] | select(.head.sha == env.HEAD_SHA) | .number' -f state=open -f "base=$DEFAULT_BRANCH")
for number in $numbers; do
  retargeted_at=$(list "$REPO/issues/$number/timeline" '.[]
    | select(.event == "base_ref_changed" or .event == "automatic_base_change_succeeded") | .created_at' | sort | tail -n 1)
  # Reviews are listed oldest first. Only each person's latest verdict counts.
  verdicts=$(list "$REPO/pulls/$number/reviews" '.[] | select(.user.type == "User" and .state != "COMMENTED" and .state != "PENDING")
    | "\(.user.login) \(.state) \(.submitted_at) \(.commit_id)"' | awk '{ latest[$1] = $0 } END { for (login in latest) print latest[login] }')
  is_approved=false
  while read -r login state submitted_at commit; do
    [[ $state = CHANGES_REQUESTED || ($state = APPROVED && $commit = "$HEAD_SHA" && $submitted_at > $retargeted_at) ]] || continue
    # Anyone can review a public repository. Write access is not enough either, because it allows approving one's own push to another's branch.
    role=$(request GET "$REPO/collaborators/$login/permission" --jq .role_name) || [ "$(response_status)" = 404 ]
    [[ $role = admin || $role = maintain ]] || continue
    if [ "$state" = CHANGES_REQUESTED ]; then continue 2; fi
    is_approved=true
  done <<<"$verdicts"
  if $is_approved; then
    printf '%s\n' "commit=$HEAD_SHA" "pull-request=$number" >>"$GITHUB_OUTPUT"
    exit 0
  fi
done
echo "::notice::$HEAD_SHA is not approved. It must be the latest commit of a pull request into the default branch, and have the approval of someone with the Maintain or Admin role"
