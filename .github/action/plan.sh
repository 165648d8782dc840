#!/usr/bin/env bash
# Runs `engine plan` or `engine diff`. Writes the reports and the step's outputs even if it fails, then exits with its code.
set -eo pipefail

# Leaves room for the lines that comment.sh adds, within GitHub's limit of 65,536 characters.
MAX_REPORT_BYTES=60000

arguments=()
# shellcheck disable=SC2153 # action.yml sets ARGUMENTS.
eval "arguments=($ARGUMENTS)"

# A push that creates a branch reports a previous commit of all zeros.
if [[ $BASE =~ ^0{40,}$ ]]; then BASE=''; fi
if [ "$COMMAND" = diff ]; then
  PLAN=$REPORT.json
  # Only the merge commit has the target branch as its first parent. Any other parent would hide the branch's earlier commits.
  if [ -z "$BASE" ] && [[ $GITHUB_REF == refs/pull/*/merge ]] && [ "$(git rev-parse HEAD)" = "$GITHUB_SHA" ]; then
    if ! BASE=$(git rev-parse --quiet --verify HEAD^); then
      echo "::error::The target branch is not in the checkout; set fetch-depth: 2 for actions/checkout"
      exit 1
    fi
  elif [ -z "$BASE" ]; then
    echo "::error::Set the base input, because the checkout is not the merge commit of a pull request"
    exit 1
  fi
  if [ -f "$SNAPSHOT" ]; then
    arguments+=(--snapshot "$SNAPSHOT")
  elif [ -n "$SNAPSHOT" ]; then
    echo "::warning::The snapshot file does not exist, so more results are unknown"
  fi
fi

arguments=(-i "$INVENTORY" ${BASE:+--base "$BASE"} ${PLAYBOOK:+"$PLAYBOOK"} "${arguments[@]}")

render() { # FORMAT
  local options=(--format "$1" --max-bytes "$MAX_REPORT_BYTES")
  if [ "$COMMAND" = plan ]; then
    engine show "$PLAN" "${options[@]}"
  else
    # A diff cannot be saved, so it is evaluated again.
    engine diff "${arguments[@]}" "${options[@]}" 2>/dev/null || [ $? = "$code" ]
  fi
}

# An existing file must not pass for the result of a run that fails early.
rm -f -- "$PLAN"
code=0
if [ "$COMMAND" = plan ]; then
  engine plan --out "$PLAN" "${arguments[@]}" || code=$?
else
  engine diff --format json "${arguments[@]}" >"$PLAN" || code=$?
fi
echo "exit-code=$code" >>"$GITHUB_OUTPUT"
if [[ $GITHUB_REF =~ ^refs/pull/([0-9]+)/ ]]; then echo "${BASH_REMATCH[1]}" >"$REPORT/pull-request"; fi

if [ -s "$PLAN" ]; then
  render markdown >"$REPORT/plan.md"
  render html >"$REPORT/plan.html"
  # This avoids jq, which self-hosted runners may lack. Only top-level fields are indented by two spaces.
  awk -F '[": ,]+' -v command="$COMMAND" '
    /^  "/ { field = $2; next }
    field == "totals" && /^    "/ { print $2 "=" $3; if ($2 ~ /^(create|update|delete|run|unknown)$/) changes += $3 }
    field == "left" && command == "diff" { changes++ }
    END { print "changes=" (changes ? "true" : "false") }
  ' "$PLAN" >>"$GITHUB_OUTPUT"
else
  # The error stays in the log, because GitHub masks the workflow's secrets there but not in comments.
  cat >"$REPORT/plan.md" <<END
<!-- engine plan -->
### No report: \`engine $COMMAND\` failed with exit code $code

The workflow run's log shows the error.
END
fi
cat "$REPORT/plan.md" >>"$GITHUB_STEP_SUMMARY"
exit $code
