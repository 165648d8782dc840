name: engine
description: Show what a pull request changes on your hosts as a comment, or apply a reviewed plan
inputs:
  command:
    description: "Command to run: `diff`, `plan`, `apply`, or `comment` to post the report of the workflow run that triggered this one"
    default: plan
  inventory:
    description: Inventory to use for `diff` and `plan`
    default: hosts.yaml
  playbook:
    description: Playbook to use for `diff` and `plan`; defaults to site.yaml
    default: ""
  environment:
    description: Name that identifies the comment and the artifact, such as `production`; by default derived from `inventory` and `playbook`
    default: ""
  base:
    description: Revision to compare with. For `diff` of a pull request's merge commit, the default is the target branch
    default: ""
  snapshot:
    description: Snapshot file for `diff`; if the file does not exist, `diff` runs without it
    default: ""
  arguments:
    description: Additional arguments for `engine diff`, `engine plan` or `engine apply`. Bash evaluates them, so never pass untrusted input
    default: ""
  plan:
    description: Plan file that `plan` writes and `apply` reads
    default: plan.json
  comment:
    description: Whether `diff` and `plan` post their report as a pull request comment (`true` or `false`)
    default: "true"
  artifact:
    description: Whether to upload the HTML and Markdown reports as an artifact (`true` or `false`)
    default: "true"
  token:
    description: GitHub token with permission to comment on the pull request
    default: ${{ github.token }}
  version:
    description: Release of engine to download if none is installed, such as `v1.2.3`; defaults to the tag that this action is referenced by
    default: ""
  sha256:
    description: Expected SHA-256 digest of the release archive; defaults to the digest that the release lists
    default: ""
outputs:
  changes:
    description: "`true` if there are changes or unknown results, `false` if there are none, and empty if there is no report"
    value: ${{ steps.plan.outputs.changes }}
  create:
    description: Number of resources to create
    value: ${{ steps.plan.outputs.create }}
  update:
    description: Number of resources to update
    value: ${{ steps.plan.outputs.update }}
  delete:
    description: Number of resources to delete
    value: ${{ steps.plan.outputs.delete }}
  run:
    description: Number of commands to run
    value: ${{ steps.plan.outputs.run }}
  unknown:
    description: Number of tasks whose result is unknown
    value: ${{ steps.plan.outputs.unknown }}
  failed:
    description: Number of failed tasks
    value: ${{ steps.plan.outputs.failed }}
  unreachable:
    description: Number of unreachable hosts
    value: ${{ steps.plan.outputs.unreachable }}
  exit-code:
    description: Exit code of `engine diff` or `engine plan`
    value: ${{ steps.plan.outputs.exit-code }}
  report:
    description: Directory that contains `plan.html` and `plan.md`
    value: ${{ steps.prepare.outputs.report }}
runs:
  using: composite
  steps:
    - name: Prepare
      id: prepare
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        ENVIRONMENT: ${{ inputs.environment }}
        INVENTORY: ${{ inputs.inventory }}
        PLAYBOOK: ${{ inputs.playbook }}
      run: bash "$GITHUB_ACTION_PATH/action/prepare.sh"
    - name: Install
      if: inputs.command != 'comment'
      shell: bash
      env:
        RELEASES: ${{ github.server_url }}/${{ github.action_repository }}/releases
        VERSION: ${{ inputs.version }}
        REF: ${{ github.action_ref }}
        SHA256: ${{ inputs.sha256 }}
      run: bash "$GITHUB_ACTION_PATH/action/install.sh"
    - name: Plan
      id: plan
      if: inputs.command == 'plan' || inputs.command == 'diff'
      shell: bash
      env:
        COMMAND: ${{ inputs.command }}
        INVENTORY: ${{ inputs.inventory }}
        PLAYBOOK: ${{ inputs.playbook }}
        BASE: ${{ inputs.base }}
        SNAPSHOT: ${{ inputs.snapshot }}
        ARGUMENTS: ${{ inputs.arguments }}
        PLAN: ${{ inputs.plan }}
        REPORT: ${{ steps.prepare.outputs.report }}
      run: bash "$GITHUB_ACTION_PATH/action/plan.sh"
    - name: Upload
      id: upload
      if: ${{ !cancelled() && inputs.artifact == 'true' && steps.plan.outputs.exit-code != '' }}
      # GitHub Enterprise Server does not support this version, and a missing artifact must not block a deployment.
      continue-on-error: true
      uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
      with:
        name: engine-report-${{ steps.prepare.outputs.environment }}
        path: ${{ steps.prepare.outputs.report }}
        overwrite: true
    # This also runs after a failure, or else the report of an earlier commit would remain.
    - name: Comment
      if: >-
        ${{ !cancelled() && steps.prepare.outputs.report != '' && (inputs.command == 'comment' ||
        inputs.command != 'apply' && inputs.comment == 'true' && github.event.pull_request.number) }}
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        GH_ENTERPRISE_TOKEN: ${{ inputs.token }}
        REPOSITORY: ${{ github.repository }}
        COMMAND: ${{ inputs.command }}
        ENVIRONMENT: ${{ steps.prepare.outputs.environment }}
        REPORT: ${{ steps.prepare.outputs.report }}
        ARTIFACT_URL: ${{ steps.upload.outputs.artifact-url }}
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        RUN_ID: ${{ github.event.workflow_run.id || github.run_id }}
        HEAD_SHA: ${{ github.event.workflow_run.head_sha || github.event.pull_request.head.sha }}
        HEAD_BRANCH: ${{ github.event.workflow_run.head_branch }}
        HEAD_REPOSITORY: ${{ github.event.workflow_run.head_repository.full_name || github.event.pull_request.head.repo.full_name }}
      run: bash "$GITHUB_ACTION_PATH/action/comment.sh"
    - name: Apply
      if: inputs.command == 'apply'
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        PLAN: ${{ inputs.plan }}
      run: |
        eval "arguments=($ARGUMENTS)"
        engine apply --yes "${arguments[@]}" "$PLAN"
