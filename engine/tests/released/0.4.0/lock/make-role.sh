#!/bin/sh
# Creates the repository that `requirements.lock` names. Its first commit is the locked one.
set -e
export GIT_AUTHOR_DATE='2027-01-01T00:00:00Z' GIT_COMMITTER_DATE='2027-01-01T00:00:00Z' GIT_CONFIG_GLOBAL=/dev/null
mkdir -p source/tasks source/meta
cd source
git init -q -b main
echo 'dependencies: []' >meta/main.yml
for version in "$@"; do
  echo "- debug: {msg: $version}" >tasks/main.yml
  git add .
  git -c user.name=a -c user.email=a@example.org commit -qm "$version"
done
