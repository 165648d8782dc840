#!/usr/bin/env bash
# Runs `engine apply`. Writes the result as Markdown even if it fails, then exits with its code.
set -eo pipefail
# shellcheck source-path=SCRIPTDIR source=playbooks.sh
. "$(dirname "$0")/playbooks.sh"

MAX_COMMITS=50
MAX_OUTPUT_BYTES=30000
VISIBLE_LINES=30

# Hides the values of environment variables, because GitHub masks the workflow's secrets in logs but not in comments.
mask() {
  awk '
    BEGIN {
      for (name in ENVIRON) if (name !~ /^(GITHUB_.*|RUNNER_.*|HOME|LANG|LOGNAME|PWD|SHELL|USER)$/ || name ~ /TOKEN|PASS|SECRET|KEY/) {
        count = split(ENVIRON[name], lines, /[\r\n]/)
        for (i = 1; i <= count; i++) if (length(lines[i]) >= 6) secrets[lines[i]]
      }
    }
    {
      masked = $0
      for (secret in secrets) for (start = 0; (found = index(substr($0, start + 1), secret)) > 0;) {
        start += found
        cover = secret
        gsub(/./, "\001", cover)
        masked = substr(masked, 1, start - 1) cover substr(masked, start + length(secret))
      }
      gsub(/\001+/, "***", masked)
      print masked
    }'
}

# Prints text as indented code, which no line can end. All but the last lines are folded.
quote() {
  tail -c $MAX_OUTPUT_BYTES | awk -v visible=$VISIBLE_LINES '
    { lines[NR] = $0 }
    END {
      if (NR > visible) print "<details><summary>Earlier output</summary>\n"
      for (i = 1; i <= NR; i++) print "    " lines[i] (i == NR - visible ? "\n\n</details>\n" : "")
    }'
}

arguments=() deploy=()
# shellcheck disable=SC2153 # action.yml sets ARGUMENTS and DEPLOY.
eval "arguments=($ARGUMENTS) deploy=($DEPLOY)"
# A saved plan stores all that is deployed, except for extra variables.
previous=''
for word in "${deploy[@]}"; do
  if [[ $word == -e* || $word == --extra-vars* || $previous == -e || $previous == --extra-vars ]]; then arguments+=("$word"); fi
  previous=$word
done

# One apply can deploy several merges: all those since the plan's base.
base=$(sed -n '/^  "base": {/,/^  }/s/^    "commit": "\([0-9a-f]*\)".*/\1/p' "$PLAN" 2>/dev/null) || base=''
if [ -n "$base" ] && commits=$(git rev-list --first-parent --max-count=$MAX_COMMITS "$base..HEAD"); then
  echo "commits=${commits//$'\n'/ }" >>"$GITHUB_OUTPUT"
fi

code=0
engine apply --yes "${arguments[@]}" "$PLAN" 2>&1 | tee "$REPORT.output" || code=$?
case $code in
  0) title="Applied $(playbooks_of "$PLAN" | paste -sd ' ' - || true)" ;;
  3) title='Not fully applied: a task failed' ;;
  4) title='Not fully applied: a host was unreachable or locked' ;;
  5) title='Not fully applied: the plan is stale' ;;
  6) title='Not fully applied: a rule refused a change' ;;
  *) title="The apply failed with exit code $code" ;;
esac
{
  printf '%s\n\n' "### $title"
  tr -d '\000\r' <"$REPORT.output" | LC_ALL=C mask | quote
} | tee "$REPORT/plan.md" >>"$GITHUB_STEP_SUMMARY"
exit $code
