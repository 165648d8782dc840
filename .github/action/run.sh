#!/usr/bin/env bash
# Becomes `engine ci JOB`, which writes the reports and the step's outputs. When a job is cancelled, GitHub signals only the step's own process.
# With `-u`, the Bash 3.2 of macOS rejects empty arrays.
set -eo pipefail

fail() {
  echo "::error::$1"
  exit 1
}

job=$1
# These events give a fork's files the repository's secrets and caches. An installation is not sandboxed, and arguments can name any program.
if [ "$COMMAND" = diff ] && [ -n "$REQUIREMENTS$DEPLOY_FILE" ] && [[ $GITHUB_EVENT_NAME =~ ^(pull_request_target|workflow_run|issue_comment)$ ]]; then
  fail "A branch's requirements and deploy-file are not used for the $GITHUB_EVENT_NAME event; use pull_request"
fi
options=() arguments=() deploy=()
if [ "$job" = install ]; then
  [ "$COMMAND" = plan ] || [ "$COMMAND" = apply ] || options+=(--for-diff)
  engine ci install "${options[@]}" -- "$REQUIREMENTS"
  if [ -d "$XDG_CACHE_HOME" ]; then echo has-downloads=true >>"$GITHUB_OUTPUT"; fi
  exit
fi
# shellcheck disable=SC2153 # action.yml sets ARGUMENTS and DEPLOY.
eval "arguments=($ARGUMENTS) deploy=($DEPLOY)"

# A push that creates a branch reports a previous commit of all zeros.
if [[ $BASE =~ ^0{40,}$ ]]; then BASE=''; fi
if [ "$job" = diff ]; then
  if [ -z "$BASE" ]; then
    # Only the merge commit has the target branch as its first parent. Any other parent would hide the branch's earlier commits.
    [[ $GITHUB_REF == refs/pull/*/merge && $(git rev-parse HEAD) == "$GITHUB_SHA" ]] ||
      fail "Set the base input, because the checkout is not the merge commit of a pull request"
    BASE=$(git rev-parse --quiet --verify HEAD^) || fail "The target branch is not in the checkout; set fetch-depth: 2 for actions/checkout"
  fi
  if [ -f "$SNAPSHOT" ]; then
    arguments+=(--snapshot "$SNAPSHOT")
  elif [ -n "$SNAPSHOT" ]; then
    echo "::warning::The snapshot file does not exist, so more results are unknown"
  fi
elif [ "$IS_LIVE" = true ]; then
  # A live plan runs on the merge commit, so its base is the latest commit of the default branch.
  BASE=${BASE:-$GITHUB_SHA}
  options+=(--live)
fi
if [ "$ALLOW_UNREACHABLE" = true ]; then options+=(--allow-unreachable); fi
if [[ $GITHUB_REF =~ ^refs/pull/([0-9]+)/ ]]; then echo "${BASH_REMATCH[1]}" >"$REPORT/pull-request"; fi

exec engine ci "$job" --report="$REPORT" --plan="$PLAN" --outputs="$GITHUB_OUTPUT" --summary="$GITHUB_STEP_SUMMARY" \
  --deploy="$(printf '%s\n' "${deploy[@]}")" ${DEPLOY_FILE:+"--deploy-file=$DEPLOY_FILE"} --inventory="$INVENTORY" --playbook="$PLAYBOOK" \
  ${BASE:+"--base=$BASE"} "${options[@]}" -- "${arguments[@]}"
