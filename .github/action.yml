name: engine
description: Show what a pull request changes on your hosts as a comment, or apply a reviewed plan
inputs:
  command:
    description: "Command to run: `diff`, `plan`, `apply`, `install` to only install, `comment` to post the report of the workflow run that triggered this one, or `approval` to check that a maintainer has approved `commit`"
    default: plan
  working-directory:
    description: Directory of the Ansible project. Other paths are relative to it
    default: .
  deploy:
    description: What is deployed, as the arguments that `engine diff` and `engine plan` share, such as `-i inventories/prod web.yml db.yml`. Bash evaluates them
    default: ""
  deploy-file:
    description: A committed file with such arguments. Only `diff` can do without it. Unlike a repository variable, it also reaches the jobs of forks
    default: ""
  commit:
    description: Full ID of the commit that a maintainer has named in a manual run, for `approval` and for `plan` with `pull-request`
    default: ""
  inventory:
    description: Inventories for `diff` and `plan`, one per line; defaults to those of ansible.cfg, or else to a file such as hosts.yaml
    default: ""
  playbook:
    description: Playbooks for `diff` and `plan`, one per line; defaults to site.yaml
    default: ""
  requirements:
    description: Requirements files to install, one per line, or `auto` to find them in the project's directory and below it
    default: ""
  cache:
    description: Whether to cache the build of engine and the downloaded requirements (`true` or `false`)
    default: "false"
  allow-unreachable:
    description: Whether `plan` succeeds if hosts are unreachable (`true` or `false`). The apply skips those hosts, and then fails
    default: "false"
  environment:
    description: Name that identifies the comment and the artifact, such as `production`; by default derived from `working-directory`, `inventory` and `playbook`
    default: ""
  base:
    description: Revision to compare with. For `diff` of a pull request's merge commit, the default is the target branch
    default: ""
  pull-request:
    description: Pull request whose approved commit `plan` runs on, from the output of `approval`
    default: ""
  snapshot:
    description: Snapshot file for `diff`; if the file does not exist, `diff` runs without it
    default: ""
  snapshot-artifact:
    description: Name of an artifact of the default branch that contains snapshot.json. If there is one, it replaces `snapshot`
    default: ""
  arguments:
    description: Additional arguments for `engine diff`, `engine plan` or `engine apply`. Bash evaluates them, so never pass untrusted input
    default: ""
  plan:
    description: Plan file that `plan` writes and `apply` reads
    default: plan.json
  comment:
    description: Whether `diff`, `plan` and `apply` post their result in a pull request comment (`true` or `false`)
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
  commit:
    description: Commit that a maintainer has approved, for `approval`; empty if there is none
    value: ${{ steps.approval.outputs.commit }}
  pull-request:
    description: Number of the approved commit's pull request
    value: ${{ steps.approval.outputs.pull-request }}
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
        DIRECTORY: ${{ inputs.working-directory }}
      run: bash "$GITHUB_ACTION_PATH/action/prepare.sh"
    - name: Check the approval
      id: approval
      if: inputs.command == 'approval'
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        GH_ENTERPRISE_TOKEN: ${{ inputs.token }}
        REPOSITORY: ${{ github.repository }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        HEAD_SHA: ${{ inputs.commit }}
        ACTOR: ${{ github.triggering_actor }}
      run: bash "$GITHUB_ACTION_PATH/action/approval.sh"
    - name: Merge the approved commit
      if: inputs.command == 'plan' && inputs.pull-request != ''
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        APPROVED_SHA: ${{ inputs.commit }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
      run: bash "$GITHUB_ACTION_PATH/action/merge.sh"
    - name: Choose the version
      id: version
      if: steps.prepare.outputs.needs-engine == 'true'
      shell: bash
      env:
        ENGINE_REPOSITORY: ${{ github.server_url }}/${{ github.action_repository }}
        VERSION: ${{ inputs.version }}
        REF: ${{ github.action_ref }}
        CACHE: ${{ inputs.cache }}
      run: bash "$GITHUB_ACTION_PATH/action/version.sh"
    - name: Restore engine
      id: engine-cache
      if: steps.version.outputs.cache-key != ''
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: ${{ steps.version.outputs.cache-key }}
        path: ${{ runner.temp }}/engine
    - name: Install
      if: steps.prepare.outputs.needs-engine == 'true'
      shell: bash
      env:
        ENGINE_REPOSITORY: ${{ steps.version.outputs.repository }}
        VERSION: ${{ steps.version.outputs.version }}
        SHA256: ${{ inputs.sha256 }}
        IS_CACHED: ${{ steps.engine-cache.outputs.cache-hit }}
      run: bash "$GITHUB_ACTION_PATH/action/install.sh"
    # Saving now keeps the build if the job fails, and keeps the project's files from affecting it.
    - name: Save engine
      if: steps.version.outputs.cache-key != '' && steps.engine-cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: ${{ steps.version.outputs.cache-key }}
        path: ${{ runner.temp }}/engine
    - name: Restore requirements
      id: requirements-cache
      if: steps.prepare.outputs.needs-engine == 'true' && inputs.requirements != '' && inputs.cache == 'true'
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: engine-requirements-${{ hashFiles('**/*requirements*.y*ml', '**/*requirements*.lock') }}
        path: ${{ runner.temp }}/engine-downloads
    - name: Install requirements
      id: requirements
      if: steps.prepare.outputs.needs-engine == 'true' && inputs.requirements != ''
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        COMMAND: ${{ inputs.command }}
        REQUIREMENTS: ${{ inputs.requirements }}
        XDG_CACHE_HOME: ${{ runner.temp }}/engine-downloads
      run: bash "$GITHUB_ACTION_PATH/action/run.sh" install
    - name: Save requirements
      if: inputs.cache == 'true' && steps.requirements.outputs.has-downloads == 'true' && steps.requirements-cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: ${{ steps.requirements-cache.outputs.cache-primary-key }}
        path: ${{ runner.temp }}/engine-downloads
    - name: Download the snapshot
      id: snapshot
      if: inputs.command == 'diff' && inputs.snapshot-artifact != ''
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        GH_ENTERPRISE_TOKEN: ${{ inputs.token }}
        REPOSITORY: ${{ github.repository }}
        DEFAULT_BRANCH: ${{ github.event.repository.default_branch }}
        ARTIFACT: ${{ inputs.snapshot-artifact }}
        REPORT: ${{ steps.prepare.outputs.report }}
      run: bash "$GITHUB_ACTION_PATH/action/snapshot.sh"
    - name: Plan
      id: plan
      if: inputs.command == 'plan' || inputs.command == 'diff'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        COMMAND: ${{ inputs.command }}
        INVENTORY: ${{ inputs.inventory }}
        PLAYBOOK: ${{ inputs.playbook }}
        BASE: ${{ inputs.base }}
        DEPLOY: ${{ inputs.deploy }}
        DEPLOY_FILE: ${{ inputs.deploy-file }}
        IS_LIVE: ${{ inputs.pull-request != '' }}
        SNAPSHOT: ${{ steps.snapshot.outputs.file || inputs.snapshot }}
        ALLOW_UNREACHABLE: ${{ inputs.allow-unreachable }}
        ARGUMENTS: ${{ inputs.arguments }}
        PLAN: ${{ inputs.plan }}
        REPORT: ${{ steps.prepare.outputs.report }}
      run: exec bash "$GITHUB_ACTION_PATH/action/run.sh" "$COMMAND"
    - name: Apply
      id: apply
      if: inputs.command == 'apply'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        DEPLOY: ${{ inputs.deploy }}
        DEPLOY_FILE: ${{ inputs.deploy-file }}
        PLAN: ${{ inputs.plan }}
        REPORT: ${{ steps.prepare.outputs.report }}
      run: exec bash "$GITHUB_ACTION_PATH/action/run.sh" apply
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
        ${{ !cancelled() && steps.prepare.outputs.report != '' && (inputs.command == 'comment' || inputs.comment == 'true' &&
        (inputs.command == 'apply' || (inputs.command == 'diff' || inputs.command == 'plan') && (inputs.pull-request || github.event.pull_request.number))) }}
      shell: bash
      env:
        GH_TOKEN: ${{ inputs.token }}
        GH_ENTERPRISE_TOKEN: ${{ inputs.token }}
        REPOSITORY: ${{ github.repository }}
        COMMAND: ${{ inputs.command }}
        ENVIRONMENT: ${{ steps.prepare.outputs.environment }}
        REPORT: ${{ steps.prepare.outputs.report }}
        ARTIFACT_URL: ${{ steps.upload.outputs.artifact-url }}
        PULL_REQUEST: ${{ inputs.pull-request || github.event.pull_request.number }}
        IS_APPROVED: ${{ inputs.pull-request != '' }}
        APPLIED_COMMITS: ${{ steps.apply.outputs.commits || github.sha }}
        RUN_ID: ${{ inputs.command == 'comment' && github.event.workflow_run.id || github.run_id }}
        HEAD_SHA: ${{ inputs.commit || github.event.workflow_run.head_sha || github.event.pull_request.head.sha }}
        HEAD_BRANCH: ${{ github.event.workflow_run.head_branch }}
        HEAD_REPOSITORY: ${{ github.event.workflow_run.head_repository.full_name || github.event.pull_request.head.repo.full_name }}
      # An apply's status must depend only on the hosts.
      run: bash "$GITHUB_ACTION_PATH/action/comment.sh" || [ "$COMMAND" = apply ]
