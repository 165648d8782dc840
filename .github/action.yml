name: engine
description: Plan Ansible playbooks and post the plan as a pull request comment, or apply a reviewed plan
inputs:
  command:
    description: "Command to run: `plan` or `apply`"
    default: plan
  inventory:
    description: Inventory to use for `plan`
    default: hosts.yaml
  playbook:
    description: Playbook to use for `plan`; defaults to site.yaml
    default: ""
  arguments:
    description: Additional arguments for `engine plan` or `engine apply`. Bash evaluates them, so never pass untrusted input
    default: ""
  plan:
    description: Plan file that `plan` writes and `apply` reads
    default: plan.json
  comment:
    description: Whether to post the plan as a pull request comment (`true` or `false`)
    default: "true"
  token:
    description: GitHub token with permission to comment on the pull request
    default: ${{ github.token }}
runs:
  using: composite
  steps:
    # Skips the download if an earlier step already installed engine.
    - name: Install
      shell: bash
      env:
        RELEASES: ${{ github.server_url }}/${{ github.action_repository }}/releases
        VERSION: ${{ github.action_ref }}
      run: |
        command -v engine >/dev/null && exit 0
        case "$VERSION" in v[0-9]*) ;; *) echo "::error::use this action by the tag of a version, or install engine before"; exit 1 ;; esac
        name=engine-${VERSION#v}-$(uname -m)-unknown-linux-gnu
        curl -fsSL --retry 3 -o "$RUNNER_TEMP/$name.tar.gz" "$RELEASES/download/$VERSION/$name.tar.gz"
        curl -fsSL --retry 3 "$RELEASES/download/$VERSION/SHA256SUMS" | grep " $name.tar.gz\$" | (cd "$RUNNER_TEMP" && sha256sum -c -)
        tar -C "$RUNNER_TEMP" -xzf "$RUNNER_TEMP/$name.tar.gz"
        echo "$RUNNER_TEMP/$name/bin" >>"$GITHUB_PATH"
    - name: Plan
      if: inputs.command == 'plan'
      shell: bash
      env:
        INVENTORY: ${{ inputs.inventory }}
        PLAYBOOK: ${{ inputs.playbook }}
        ARGUMENTS: ${{ inputs.arguments }}
        PLAN: ${{ inputs.plan }}
      run: |
        eval "arguments=($ARGUMENTS)"
        engine plan -i "$INVENTORY" --out "$PLAN" "${arguments[@]}" ${PLAYBOOK:+"$PLAYBOOK"}
        engine show "$PLAN" --format markdown --max-bytes 60000 >"$RUNNER_TEMP/plan.md"
        cat "$RUNNER_TEMP/plan.md" >>"$GITHUB_STEP_SUMMARY"
    - name: Comment
      if: inputs.command == 'plan' && inputs.comment == 'true' && github.event.pull_request.number
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        GH_REPO: ${{ github.repository }}
        NUMBER: ${{ github.event.pull_request.number }}
      run: |
        gh pr comment "$NUMBER" --edit-last --create-if-none --body-file "$RUNNER_TEMP/plan.md"
    - name: Apply
      if: inputs.command == 'apply'
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        PLAN: ${{ inputs.plan }}
      run: |
        eval "arguments=($ARGUMENTS)"
        engine apply --yes "${arguments[@]}" "$PLAN"
