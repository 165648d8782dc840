#!/usr/bin/env bash
# Defines `playbooks_of`.

# Prints the playbooks of a plan or diff in JSON, one per line, as Markdown code. A branch chooses the names, so unusual characters are replaced.
playbooks_of() { # FILE
  # shellcheck disable=SC2016 # The backticks are Markdown.
  sed -n '/^  "command": {/,/^  }/{/^    "playbooks": \[$/,/^    \]/s/^      "\(\.\/\)\{0,1\}\(.*\)",\{0,1\}$/\2/p;}' "$1" |
    LC_ALL=C sed -e 's|[^A-Za-z0-9 ./_-]|?|g' -e 's/.*/`&`/'
}
