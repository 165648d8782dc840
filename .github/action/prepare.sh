#!/usr/bin/env bash
# Validates the action's inputs, names the environment, and creates an empty directory for its report.
set -euo pipefail
export LC_ALL=C

case $COMMAND in
  diff | plan | apply | install) echo needs-engine=true >>"$GITHUB_OUTPUT" ;;
  comment | approval) ;;
  *)
    printf '::error::Unknown command %q; use diff, plan, apply, install, comment or approval\n' "$COMMAND"
    exit 1
    ;;
esac

# The name is used in an HTML comment, a URL and a path.
if [ -z "$ENVIRONMENT" ]; then
  sources=${INVENTORY:-hosts.yaml}${PLAYBOOK:+ $PLAYBOOK}
  [ "$DIRECTORY" = . ] || sources="$DIRECTORY $sources"
  readable=${sources//[^A-Za-z0-9._]/-}
  ENVIRONMENT=${readable:0:60}-$(cksum <<<"$sources" | cut -d ' ' -f 1)
elif [[ ! $ENVIRONMENT =~ ^[A-Za-z0-9._-]+$ ]]; then
  printf '::error::Invalid environment %q; use only letters, digits, dots, hyphens and underscores\n' "$ENVIRONMENT"
  exit 1
fi

echo "environment=$ENVIRONMENT" >>"$GITHUB_OUTPUT"
echo "report=$(mktemp -d "$RUNNER_TEMP/engine-report.XXXXXX")" >>"$GITHUB_OUTPUT"
