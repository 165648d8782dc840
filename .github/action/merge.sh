#!/usr/bin/env bash
# Replaces the checkout of an approved commit with its merge into the default branch.
# A review shows only what a branch changes. Its other files may be ones that the default branch has since removed.
set -eo pipefail

if [ "$(git rev-parse HEAD)" != "$APPROVED_SHA" ]; then
  echo "::error::The pull-request input requires a checkout of the approved commit; see the example engine-plan.yml"
  exit 1
fi
if [ "$GITHUB_REF" != "refs/heads/$DEFAULT_BRANCH" ]; then
  echo "::error::A live plan must run from the default branch; see the example engine-plan.yml"
  exit 1
fi
if ! git merge-base "$GITHUB_SHA" HEAD >/dev/null; then
  echo "::error::The target branch is not in the checkout; set fetch-depth: 0 for actions/checkout"
  exit 1
fi
git checkout -q --detach "$GITHUB_SHA"
if ! git -c user.name=engine -c user.email=engine@invalid merge -q --no-ff -m "Merge $APPROVED_SHA" "$APPROVED_SHA"; then
  echo "::error::The pull request conflicts with the default branch"
  exit 1
fi
git submodule -q sync --recursive
git submodule -q update --init --recursive
# A submodule that the merge lacks would stay on disk.
git diff --name-only --diff-filter=D -z "$APPROVED_SHA" HEAD | while IFS= read -rd '' path; do
  git -C "$(git rev-parse --show-toplevel)" --literal-pathspecs clean -qffd -- "$path"
done
