#!/usr/bin/env bash
# Creates or updates an environment's comment on a pull request.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=api.sh
. "$(dirname "$0")/api.sh"

MAX_REPORT_BYTES=64000
MAX_COMMENT_BYTES=65536
API=${GITHUB_API_URL:+$GITHUB_API_URL/}
REPO=${API}repos/$REPOSITORY
RUN_URL=$GITHUB_SERVER_URL/$REPOSITORY/actions/runs/$RUN_ID
export MARKER="<!-- engine environment: $ENVIRONMENT -->"

# Fetches the report of the triggering run. A branch controls that artifact, so it is never unpacked or executed.
download_report() {
  local id name
  id=$(list "$REPO/actions/runs/$RUN_ID/artifacts" '.artifacts[] | select(.expired | not) | .id' -f "name=engine-report-$ENVIRONMENT")
  id=$(sort -n <<<"$id" | tail -n 1)
  [ -n "$id" ] || return 0
  request GET "$REPO/actions/artifacts/$id/zip" >"$REPORT.zip"
  for name in plan.md pull-request unrelated; do
    # A missing or oversized file makes unzip fail; `comment` handles both.
    { unzip -p "$REPORT.zip" $name || true; } | head -c $((MAX_REPORT_BYTES + 1)) >"$REPORT/$name"
  done
  ARTIFACT_URL=$RUN_URL/artifacts/$id
}

# Prints the comment's text. Its third line records the stage and the commit.
comment() {
  printf '%s\n' '<!-- engine plan -->' "$MARKER" "<!-- $STAGE of $HEAD_SHA -->"
  if [ -s "$REPORT/unrelated" ]; then
    echo '### No Ansible content changed'
  elif [ -s "$REPORT/plan.md" ] && [ "$(wc -c <"$REPORT/plan.md")" -le $MAX_REPORT_BYTES ]; then
    sed '1{/^<!-- engine plan -->$/d;}' "$REPORT/plan.md"
  elif [ "$STAGE" = apply ]; then
    printf '%s\n' '### The apply did not start' '' "The workflow run's log shows why."
  else
    printf '%s\n' '### No report for this commit' '' "The workflow run's log shows why."
  fi
  printf '\n%s\n' "\`$ENVIRONMENT\` at $HEAD_SHA · [Workflow run]($RUN_URL)${ARTIFACT_URL:+ · [HTML report]($ARTIFACT_URL)}"
}

update() { # ID
  request GET "$REPO/issues/comments/$1" --jq .body | tr -d '\r' >"$REPORT.old" || return
  comment >"$REPORT.md"
  if [ "$STAGE" = apply ]; then
    # The plan and earlier attempts stay below the result, if they fit.
    { cat "$REPORT.md" && printf '\n---\n\n' && sed '1,3{/^<!-- .* -->$/d;}' "$REPORT.old"; } >"$REPORT.both"
    [ "$(wc -c <"$REPORT.both")" -gt $MAX_COMMENT_BYTES ] || mv "$REPORT.both" "$REPORT.md"
  else
    # A slow or repeated job must not replace a later stage.
    case $STAGE:$(sed -n 3p "$REPORT.old") in
      *:'<!-- apply of '* | report:"<!-- live plan of $HEAD_SHA -->") return 0 ;;
    esac
  fi
  request PATCH "$REPO/issues/comments/$1" -F "body=@$REPORT.md" >/dev/null
}

post() { # NUMBER
  local ids id
  # Anyone can write the marker, so the author must match too.
  ids=$(list "$REPO/issues/$1/comments" '.[]
    | select(if env.LOGIN == "" then .user.type == "Bot" else .user.login == env.LOGIN end)
    | select(.body | split("\n")[1] // "" | rtrimstr("\r") == env.MARKER) | .id') || return
  for id in $ids; do update "$id" || return; done
  # A pull request that changes no Ansible content gets no comment, even when it is applied.
  if [ -n "$ids" ] || [ -s "$REPORT/unrelated" ] || [ "$STAGE" = apply ]; then return 0; fi
  # A report without a finding only replaces an earlier one.
  if [ "$STAGE" = report ] && [ "$(tail -n 1 "$REPORT/plan.md" 2>/dev/null)" = '<!-- no findings -->' ]; then return 0; fi
  comment >"$REPORT.md"
  request POST "$REPO/issues/$1/comments" -F "body=@$REPORT.md" >/dev/null
}

STAGE=report
if [ "$IS_APPROVED" = true ]; then STAGE='live plan'; fi

# A slow run must not replace the report of a newer commit, so only pull requests that are still at HEAD_SHA get the comment.
if [ "$COMMAND" = comment ]; then
  if [ -z "$HEAD_BRANCH" ]; then
    echo "::error::The comment command requires a workflow_run event"
    exit 1
  fi
  download_report
  # The event lists no pull requests for forks.
  numbers=$(list "$REPO/pulls" '.[] | select(.head.sha == env.HEAD_SHA) | .number' -f "head=${HEAD_REPOSITORY%/*}:$HEAD_BRANCH")
  # One branch can have pull requests for several targets. The artifact may choose among them, but cannot name another.
  if [ -s "$REPORT/pull-request" ]; then numbers=$(grep -xFf "$REPORT/pull-request" <<<"$numbers" || true); fi
elif [ "$COMMAND" = apply ]; then
  STAGE=apply HEAD_SHA=${APPLIED_COMMITS%% *}
  numbers=$(for sha in $APPLIED_COMMITS; do list "$REPO/commits/$sha/pulls" '.[] | select(.merged_at) | .number' || exit; done | sort -u) || {
    echo "::warning::Cannot post the result; check that the token has the permission pull-requests: write"
    exit 0
  }
  [ -n "$numbers" ] || exit 0
else
  head=$(request GET "$REPO/pulls/$PULL_REQUEST" --jq .head.sha)
  numbers=$PULL_REQUEST
  [ "$head" = "$HEAD_SHA" ] || numbers=''
fi
if [ -z "$numbers" ]; then
  echo "::notice::No comment was posted, because $HEAD_SHA is not the latest commit of an open pull request"
  exit 0
fi

# The workflow's own token and the tokens of apps have no user, and comment as a bot.
LOGIN=$(request GET "${API}user" --jq .login 2>"$REPORT.log") || [ "$(response_status)" = 403 ] || { cat "$REPORT.log" && exit 1; }
export LOGIN

for number in $numbers; do
  if post "$number"; then
    continue
  elif [ "$COMMAND" != comment ] && [ "$STAGE" = report ] && [ "$HEAD_REPOSITORY" != "$REPOSITORY" ] && [ "$(response_status)" = 403 ]; then
    echo "::warning::A fork's token cannot comment; the report is in the job summary. To post it, use the comment command"
  else
    echo "::error::Cannot comment on pull request $number; check that the token has the permission pull-requests: write"
    exit 1
  fi
done
