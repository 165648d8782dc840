#!/usr/bin/env bash
# Installs the project's roles and collections.
# With `-u`, the Bash 3.2 of macOS rejects empty arrays.
set -eo pipefail

# Unlike a diff, the installation is not sandboxed, and these events give a fork's files the repository's secrets and caches.
if [ "$COMMAND" = diff ] && [[ $GITHUB_EVENT_NAME =~ ^(pull_request_target|workflow_run|issue_comment)$ ]]; then
  echo "::error::A branch's requirements are not installed for the $GITHUB_EVENT_NAME event; use pull_request"
  exit 1
fi

# Prints the tracked requirements files, except those of roles, collections and tests. Playbooks and other tools' files can have such names too.
find_requirements() {
  git -c core.quotePath=false ls-files '*requirements*.yml' '*requirements*.yaml' |
    grep -E 'requirements[^/]*$' | grep -vE '(^|/)(\.[^/]*|roles/[^/]*|ansible_collections|tasks|molecule|tests?|examples?|docs)/' |
    while IFS= read -r file; do
      if grep -qsE '^(roles:|collections:| *- +(src|name):)' "./$file" &&
        ! grep -qE '^[- ]*(hosts|[a-z.]*import_playbook|dependencies):' "./$file"; then
        printf '%s\n' "$file"
      fi
    done
}

# One private role must not prevent the report. Unlike `engine install`, this adds no lock file, and keeps the installed versions.
try_install() { # FILE
  engine galaxy install --ignore-errors -r "$1" || echo "::warning::Some requirements are not installed"
}

files=() other_files=()
if [ "$REQUIREMENTS" = auto ]; then
  for file in {,roles/,collections/}requirements.{yml,yaml}; do
    if [ -f "$file" ]; then files+=("$file"); fi
  done
  while IFS= read -r file; do other_files+=("$file"); done < <(find_requirements | grep -vxE '(roles/|collections/)?requirements\.ya?ml')
else
  while IFS= read -r file; do files+=("$file"); done < <(grep . <<<"$REQUIREMENTS")
fi

if [ "$COMMAND" = plan ] || [ "$COMMAND" = apply ]; then
  if [ ${#files[@]} != 0 ]; then
    engine install "${files[@]/#/--requirements=}"
  elif [ ${#other_files[@]} != 0 ] && engine install "${other_files[@]/#/--requirements=}"; then
    other_files=()
  fi
else
  for file in "${files[@]}"; do try_install "$file"; done
fi
for file in "${other_files[@]}"; do
  # A diff uses each playbook's nearest ansible.cfg, which can set where roles are installed. A plan uses that of this directory.
  directory=$(dirname "./$file")
  until [ "$directory" = . ] || { [ "$COMMAND" = diff ] && [ -f "$directory/ansible.cfg" ]; }; do directory=$(dirname "$directory"); done
  (file=$PWD/$file && cd "$directory" && try_install "$file")
done
if [ -d "$XDG_CACHE_HOME" ]; then echo has-downloads=true >>"$GITHUB_OUTPUT"; fi
