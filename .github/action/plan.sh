#!/usr/bin/env bash
# Runs `engine plan` or `engine diff`. Writes the reports and the step's outputs even if it fails, then exits with its code.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=playbooks.sh
. "$(dirname "$0")/playbooks.sh"

# Leaves room for the lines that comment.sh adds, within GitHub's limit of 65,536 characters.
MAX_REPORT_BYTES=60000
# The part of that for the diff below a live plan.
MAX_DIFF_BYTES=20000
EXIT_UNREACHABLE=4

# True if a diff's JSON lists only changed files that no playbook uses, such as a README.
is_unrelated() { # FILE
  awk '
    /^    "/ { in_files = $1 == "\"files\":"; has_files += in_files }
    in_files && /^        "path":/ { related++ }
    in_files && /^        "reason": "not part of any playbook"/ { related-- }
    END { exit related || !has_files }
  ' "$1"
}

# True if every host of a plan's plays is unreachable.
reaches_no_host() { # FILE
  awk '
    /^  "/ { field = $1 }
    field == "\"totals\":" && $1 == "\"unreachable\":" { unreachable = $2 + 0 }
    field == "\"plays\":" && /^      [^ ]/ { in_hosts = $1 == "\"hosts\":"; next }
    field == "\"plays\":" && in_hosts && /^        "/ { sub(/,$/, ""); if (!seen[$0]++) hosts++ }
    END { exit unreachable < hosts }
  ' "$1"
}

arguments=() deploy=()
# shellcheck disable=SC2153 # action.yml sets ARGUMENTS and DEPLOY.
eval "arguments=($ARGUMENTS) deploy=($DEPLOY)"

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

if [ -z "$INVENTORY$DEPLOY" ] && [ -e hosts.yaml ]; then INVENTORY=hosts.yaml; fi
inventories=()
while read -r line; do inventories+=(${line:+-i "$line"}); done <<<"$INVENTORY"
sources=("${inventories[@]}" "${deploy[@]}")
while read -r line; do sources+=(${line:+"$line"}); done <<<"$PLAYBOOK"

# A live plan runs on the merge commit, so its base is the latest commit of the default branch.
if [ "$IS_LIVE" = true ]; then BASE=${BASE:-$GITHUB_SHA}; fi
# This finds every playbook that the change affects, deployed or not.
affected=$REPORT.affected.json
if [ "$IS_LIVE" = true ] || { [ "$COMMAND" = diff ] && [ -n "$DEPLOY" ]; }; then
  engine diff --affected --format json --base "$BASE" "${inventories[@]}" >"$affected" && is_unrelated "$affected" && unrelated=true
fi
if [ "$IS_LIVE" = true ]; then
  if [ "${unrelated:-}" = true ]; then
    echo "::notice::No Ansible content changed, so there is nothing to plan"
    echo true >"$REPORT/unrelated"
    printf '%s\n' changes=false exit-code=0 >>"$GITHUB_OUTPUT"
    exit 0
  fi
  MAX_REPORT_BYTES=$((MAX_REPORT_BYTES - MAX_DIFF_BYTES))
  selection=(--affected)
  if [ -n "$DEPLOY$PLAYBOOK" ]; then selection=(); fi
  # A diff that fails still has a report, or else the plan's error explains why not.
  engine diff --format markdown --max-bytes $MAX_DIFF_BYTES --base "$BASE" "${selection[@]}" "${sources[@]}" >"$REPORT.diff.md" || true
fi
arguments=("${sources[@]}" ${BASE:+--base "$BASE"} "${arguments[@]}")

# An existing file must not pass for the result of a run that fails early.
rm -f -- "$PLAN"
code=0
if [ "$COMMAND" = plan ]; then
  engine plan --out "$PLAN" "${arguments[@]}" || code=$?
else
  engine diff --format json --report "markdown=$REPORT/plan.md" --report "html=$REPORT/plan.html" --max-bytes $MAX_REPORT_BYTES \
    "${arguments[@]}" >"$PLAN" || code=$?
fi
echo "exit-code=$code" >>"$GITHUB_OUTPUT"
if [[ $GITHUB_REF =~ ^refs/pull/([0-9]+)/ ]]; then echo "${BASH_REMATCH[1]}" >"$REPORT/pull-request"; fi

if [ -s "$PLAN" ]; then
  if [ "$COMMAND" = plan ]; then
    engine show "$PLAN" --format markdown --max-bytes $MAX_REPORT_BYTES >"$REPORT/plan.md"
    engine show "$PLAN" --format html >"$REPORT/plan.html"
  fi
  omitted=''
  if [ -s "$affected" ]; then
    omitted=$(comm -23 <(playbooks_of "$affected" | sort) <(playbooks_of "$PLAN" | sort) | sed 20q | paste -sd ' ' -)
  fi
  if [ -n "$omitted" ]; then
    printf '\n%s\n' "**Not planned or deployed,** although the change affects them: $omitted" >>"$REPORT/plan.md"
  elif [ "$COMMAND" = diff ] && [ $code = 0 ] && is_unrelated "$PLAN"; then
    echo true >"$REPORT/unrelated"
  fi
  if [ -s "$REPORT.diff.md" ]; then
    printf '\n%s\n\n%s\n\n%s\n' '<details><summary>What the pull request itself changes</summary>' \
      "$(sed '1{/^<!-- engine plan -->$/d;}' "$REPORT.diff.md")" '</details>' >>"$REPORT/plan.md"
  fi
  # This avoids jq, which self-hosted runners may lack. Only top-level fields are indented by two spaces.
  awk -F '[": ,]+' -v command="$COMMAND" '
    /^  "/ { field = $2; next }
    field == "totals" && /^    "/ { print $2 "=" $3; if ($2 ~ /^(create|update|delete|run|unknown)$/) changes += $3 }
    field == "left" && command == "diff" { changes++ }
    field == "review" && $2 == "status" && $3 != "no_effects" { changes++ }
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
if [ $code = $EXIT_UNREACHABLE ] && [ "$ALLOW_UNREACHABLE" = true ] && [ -s "$PLAN" ]; then
  if reaches_no_host "$PLAN"; then
    echo "::error::No host is reachable from this runner"
    exit $code
  fi
  echo "::warning::Some hosts are unreachable, so applying this plan skips them"
  exit 0
fi
exit $code
