# GitLab CI jobs for engine. Include this file and extend its jobs, as engine/docs/review.md and engine/docs/ci.md show.
# Except for .engine-review, the image needs git, ssh, curl and jq. If it lacks engine, set ENGINE_REPOSITORY and ENGINE_VERSION.

.engine:
  variables:
    # Identifies the note and the snapshot. Use only letters, digits, hyphens and underscores.
    ENGINE_ENVIRONMENT: production
    # The Ansible project's directory. Other paths are relative to it.
    ENGINE_DIRECTORY: .
    # What is deployed: inventories, playbooks and the options that diff and plan share. The shell evaluates it.
    ENGINE_DEPLOY: ""
    # These three take one path per line.
    ENGINE_INVENTORY: ""
    ENGINE_PLAYBOOK: ""
    ENGINE_REQUIREMENTS: ""
    # The shell evaluates these arguments, so never include untrusted input.
    ENGINE_ARGUMENTS: ""
    GIT_SUBMODULE_STRATEGY: recursive

.engine-setup:
  script: &engine-setup |
    work=$(mktemp -d)
    if [ -n "${ENGINE_VERSION:-}" ] && ! command -v engine >/dev/null; then
      : "${ENGINE_REPOSITORY:?set it to the git URL of engine}"
      # The script comes from git, so that ENGINE_COMMIT pins the code that checks ENGINE_SHA256.
      git init -q --bare "$work/source"
      git -C "$work/source" fetch -q --depth 1 "$ENGINE_REPOSITORY" "${ENGINE_COMMIT:-refs/tags/v${ENGINE_VERSION#v}}"
      git -C "$work/source" show FETCH_HEAD:.github/install.sh >"$work/install.sh"
      PATH=$PATH:$work/bin
      sh "$work/install.sh" --version "$ENGINE_VERSION" --sha256 "${ENGINE_SHA256:-}" --prefix "$work"
    fi
    snapshot_url=$CI_API_V4_URL/projects/${CI_MERGE_REQUEST_PROJECT_ID:-$CI_PROJECT_ID}/packages/generic/engine-snapshot/$ENGINE_ENVIRONMENT/snapshot.json
    report=$PWD/engine-report
    # Artifacts and caches must be in the checkout, but are not changes to it.
    if [ -d .git ]; then mkdir -p .git/info && printf '\n%s\n' /engine-report/ /.engine-cache/ >>.git/info/exclude; fi
    cd "$ENGINE_DIRECTORY" || exit
    # Docker runners make the checkout world-writable, and ansible.cfg is then read only if it is named.
    if [ -f ansible.cfg ]; then export ANSIBLE_CONFIG="${ANSIBLE_CONFIG:-./ansible.cfg}"; fi
    eval "set -- $ENGINE_ARGUMENTS"
    deploy=$(eval "printf '%s\n' $ENGINE_DEPLOY")

    # Runs a job, which writes plan.md and plan.html.
    engine_ci() { # JOB REPORT_DIRECTORY [ARGUMENT...]
      name=$1 directory=$2
      shift 2
      rm -rf "$directory" && mkdir "$directory" &&
        engine ci "$name" --report="$directory" --max-bytes=800000 --deploy="$deploy" --inventory="$ENGINE_INVENTORY" --playbook="$ENGINE_PLAYBOOK" "$@"
    }

# These functions need `token` and `work`.
.engine-note-functions:
  script: &engine-note-functions |
    project=$CI_API_V4_URL/projects/${CI_MERGE_REQUEST_PROJECT_ID:-$CI_PROJECT_ID}
    marker="<!-- engine environment: $ENGINE_ENVIRONMENT -->"
    max_attempts=5
    max_wait_seconds=900
    max_report_bytes=900000
    # A diff's stage is `commit`. The later stages are `live plan of` and `apply of`.
    stage=commit link='Job and HTML report' unrelated=''

    response_header() { # NAME
      tr -d '\r' <"$work/headers" | grep -i "^$1:" | tail -n 1 | cut -d ' ' -f 2-
    }

    # Sends a request, sets `status`, and saves the response in $work/body.
    request() { # METHOD URL [CURL_ARGUMENT...]
      attempt=1
      while :; do
        # Unlike PRIVATE-TOKEN, this header is not forwarded if a download redirects to object storage.
        status=$(curl -sSL --max-time 120 --max-filesize 50M -H "Authorization: Bearer $token" \
          -D "$work/headers" -o "$work/body" -w '%{http_code}' -X "$@") || status=000
        case $1:$status in
          *:2??) return 0 ;;
          # Some rate limits send no Retry-After. They are counted per minute.
          *:429) delay=$(response_header retry-after) || true ;;
          # A POST may have taken effect, so repeating it could create a second note.
          GET:5?? | GET:000 | PUT:5?? | PUT:000) delay=$((1 << attempt)) ;;
          *) break ;;
        esac
        if [ $attempt = $max_attempts ] || [ "${delay:=60}" -gt $max_wait_seconds ]; then break; fi
        sleep "$delay"
        attempt=$((attempt + 1))
      done
      echo "$1 $2: HTTP $status" >&2
      return 1
    }

    # Prints the items of every page of a list.
    list() { # URL
      url=$1
      while [ -n "$url" ]; do
        request GET "$url" && jq -c '.[]' "$work/body" || return
        url=$(response_header link | sed -n 's/.*<\([^>]*\)>; rel="next".*/\1/p') || true
      done
    }

    find_user() {
      request GET "$CI_API_V4_URL/user" && user=$(jq .id "$work/body")
    }

    # Saves a merge request in $work/merge-request, and sets `sha` to its latest commit.
    find_merge_request() { # IID
      notes=$project/merge_requests/$1/notes
      request GET "$project/merge_requests/$1" && cp "$work/body" "$work/merge-request" && sha=$(jq -r .sha "$work/merge-request")
    }

    # Sets `note` to the ID of the environment's note, if there is one. Its third line, `old_state`, records the stage and the commit.
    find_note() {
      list "$notes?per_page=100&sort=asc" >"$work/notes" || return
      # Anyone can write the marker, so the author must match too.
      jq -s --argjson user "$user" --arg marker "$marker" \
        'map(select(.author.id == $user and (.body | split("\n")[1]) == $marker))[0] // empty' "$work/notes" >"$work/note"
      note=$(jq -r .id "$work/note")
      old_state=$(jq -r '.body | split("\n")[2]' "$work/note")
      state="<!-- $stage $sha, job ${job:-none} -->"
    }

    # True if the note shows a later stage, which a slow or repeated job must not replace.
    is_superseded() {
      case $stage:$old_state in
        *:'<!-- apply of '* | commit:"<!-- live plan of $sha,"*) return 0 ;;
        *) return 1 ;;
      esac
    }

    # Creates or updates the note from $work/report. If `unrelated` is set, no Ansible content changed, so it creates none.
    # A diff without a finding only replaces an earlier note.
    write_note() {
      if [ -z "$note" ] && [ "$stage:$(tail -n 1 "$work/report")" = 'commit:<!-- no findings -->' ]; then return 0; fi
      if [ -n "$unrelated" ]; then
        [ -n "$note" ] || return 0
        echo '### No Ansible content changed' >"$work/report"
      fi
      {
        printf '%s\n' '<!-- engine plan -->' "$marker" "$state"
        # A branch controls the report, and GitLab would run a line such as `/merge` as a quick action of the token's user.
        tr -d '\000\r' <"$work/report" | sed -e '1{/^<!-- engine plan -->$/d;}' -e 's|^/|\\/|'
        printf '\n%s\n' "\`$ENGINE_ENVIRONMENT\` at $sha${job:+ · [$link]($job_url)}"
        # The plan and earlier attempts stay below an apply's result, if they fit.
        if [ "$stage" = 'apply of' ] && [ "$(wc -c <"$work/note")" -le $max_report_bytes ]; then
          printf '\n---\n\n'
          jq -r .body "$work/note" | sed -e '1,3{/^<!-- .* -->$/d;}' -e 's|^/|\\/|'
        fi
      } | jq -Rs '{body: .}' >"$work/payload"
      if [ -n "$note" ]; then set -- PUT "$notes/$note"; else set -- POST "$notes"; fi
      request "$@" -H 'Content-Type: application/json' --data-binary "@$work/payload"
    }

# Runs for every merge request, including those from forks. It needs no secrets.
.engine-diff:
  extends: .engine
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables:
    GIT_DEPTH: "0"
  interruptible: true
  script:
    - *engine-setup
    - &engine-diff |
      engine ci install --for-diff -- "$ENGINE_REQUIREMENTS"
      # The first variable is set only if the checkout is the result of merging into that commit.
      base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
      if curl -fsSL --retry 4 -H "JOB-TOKEN: $CI_JOB_TOKEN" -o "$work/snapshot.json" "$snapshot_url"; then
        set -- "$@" --snapshot "$work/snapshot.json"
      else
        echo "warning: no snapshot is available, so more results are unknown"
      fi
      code=0
      engine_ci diff "$report" --base="$base" -- "$@" || code=$?
      echo "${CI_MERGE_REQUEST_SOURCE_BRANCH_SHA:-$CI_COMMIT_SHA}" >"$report/commit"
    - '[ $code = 0 ] || exit $code'
  artifacts:
    when: always
    expose_as: engine diff
    paths: [engine-report/]

# Like .engine-diff, but also installs engine and the requirements, and posts the note if the pipeline has ENGINE_REVIEW_TOKEN.
# Any branch can write this cache, so never use it in a job that can reach the hosts.
.engine-review:
  extends: .engine-diff
  image: rust:1
  variables:
    ENGINE_REQUIREMENTS: auto
    ENGINE_ARGUMENTS: --affected
  cache:
    key: engine-review-$ENGINE_COMMIT
    paths: [.engine-cache/]
    when: always
  script:
    - |
      export XDG_CACHE_HOME="$PWD/.engine-cache"
      build=$XDG_CACHE_HOME/${ENGINE_COMMIT:-}-$(uname -m)
      [ -n "${ENGINE_VERSION:-}" ] || PATH=$PATH:$build/bin
      if [ -z "${ENGINE_VERSION:-}" ] && ! command -v engine >/dev/null; then
        : "${ENGINE_REPOSITORY:?set it to the git URL of engine}" "${ENGINE_COMMIT:?set it to a full commit ID of engine}"
        # In the checkout, the project's rust-toolchain.toml would control the build.
        (cd / && cargo install --locked --root "$build" --git "$ENGINE_REPOSITORY" --rev "$ENGINE_COMMIT" engine)
      fi
    - *engine-setup
    - *engine-diff
    - *engine-note-functions
    - |
      token=$ENGINE_REVIEW_TOKEN job=$CI_JOB_ID job_url=$CI_JOB_URL
      if [ -z "$token" ]; then
        echo "No note is posted, because this pipeline has no ENGINE_REVIEW_TOKEN. The merge request links to the report."
      else
        command -v jq >/dev/null || { apt-get update -qq && apt-get install -qq jq; }
        printf '%s\n' '### No report for this commit' '' "The job's log shows why." >"$work/report"
        [ ! -s "$report/plan.md" ] || cp "$report/plan.md" "$work/report"
        [ ! -f "$report/unrelated" ] || unrelated=true
        find_user
        find_merge_request "$CI_MERGE_REQUEST_IID"
        find_note
        # A slow job must not replace the report of a newer commit.
        [ "$sha" != "$(cat "$report/commit")" ] || is_superseded || write_note
      fi
      [ $code = 0 ] || exit $code

# Copies the reports of the job ENGINE_DIFF_JOB into notes on all open merge requests. A job token cannot write notes, and a branch can
# read every variable of its own pipeline, so this job runs on a schedule on the default branch, with the protected variable ENGINE_NOTES_TOKEN.
.engine-notes:
  extends: .engine
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables:
    ENGINE_DIFF_JOB: diff
    GIT_STRATEGY: none
  resource_group: engine-notes-$ENGINE_ENVIRONMENT
  script:
    - |
      : "${ENGINE_NOTES_TOKEN:?set it to an access token with the api scope and the Reporter role}"
      token=$ENGINE_NOTES_TOKEN
      work=$(mktemp -d)
    - *engine-note-functions
    - |
      # True if the last request failed because the item does not exist, or is in a fork that the token cannot read.
      is_unavailable() {
        [ "$status" = 403 ] || [ "$status" = 404 ]
      }

      # Sets `job` and `job_url` to the finished diff job of the merge request in $work/merge-request, if there is one.
      find_job() {
        job='' job_url=''
        pipeline=$(jq -r '.head_pipeline.id // empty' "$work/merge-request")
        [ -n "$pipeline" ] || return 0
        source=$CI_API_V4_URL/projects/$(jq -r .head_pipeline.project_id "$work/merge-request")
        list "$source/pipelines/$pipeline/jobs?per_page=100" >"$work/jobs" || { is_unavailable; return; }
        jq --arg name "$ENGINE_DIFF_JOB" 'select(.name == $name and (.status == "success" or .status == "failed"))' "$work/jobs" >"$work/job"
        job=$(jq -r .id "$work/job")
        job_url=$(jq -r .web_url "$work/job")
      }

      # Saves the job's report in $work/report, if the job produced one for the commit `sha`.
      download_report() {
        request GET "$source/jobs/$job/artifacts/engine-report/commit" || { is_unavailable; return; }
        [ "$(head -n 1 "$work/body")" = "$sha" ] || return 0
        if request GET "$source/jobs/$job/artifacts/engine-report/unrelated" 2>/dev/null; then unrelated=true; else is_unavailable || return; fi
        request GET "$source/jobs/$job/artifacts/engine-report/plan.md" || { is_unavailable; return; }
        [ ! -s "$work/body" ] || [ "$(wc -c <"$work/body")" -gt $max_report_bytes ] || cp "$work/body" "$work/report"
      }

      update_note() { # IID
        find_merge_request "$1" && find_job && find_note || return
        if [ -z "$note$job" ] || [ "$old_state" = "$state" ] || is_superseded; then return 0; fi

        unrelated=''
        printf '%s\n' '### No report for this commit' '' 'The diff job has not finished, or failed before it wrote a report.' >"$work/report"
        [ -z "$job" ] || download_report || return
        write_note
      }

      find_user
      list "$project/merge_requests?state=opened&per_page=100" >"$work/merge-requests"
      failed=''
      # One merge request with a locked discussion must not block the others.
      for iid in $(jq .iid "$work/merge-requests"); do
        update_note "$iid" || failed="$failed !$iid"
      done
      [ -z "$failed" ] || { echo "error: cannot update the notes of$failed"; exit 1; }

# Plans a merge request on the real hosts, and posts the plan. To approve that, run a pipeline for the default branch with the variable
# ENGINE_APPROVED_COMMIT. GitLab allows this only to those who may merge into the protected branch, and no merge request can edit that pipeline.
.engine-live-plan:
  extends: .engine
  rules:
    - if: $ENGINE_APPROVED_COMMIT && $CI_PIPELINE_SOURCE =~ /^(web|api)$/ && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables:
    GIT_DEPTH: "0"
  environment:
    name: $ENGINE_ENVIRONMENT
    action: prepare
  allow_failure:
    exit_codes: [4]
  script:
    - |
      token=${ENGINE_NOTES_TOKEN:-${ENGINE_REVIEW_TOKEN:?set it or ENGINE_NOTES_TOKEN to the token that posts the notes}}
      work=$(mktemp -d)
    - *engine-note-functions
    - |
      # Only the full ID is accepted, because another commit can have the same abbreviation.
      list "$project/merge_requests?state=opened&per_page=100" >"$work/merge-requests"
      iid=$(jq -s 'map(select(.sha == env.ENGINE_APPROVED_COMMIT and .target_branch == env.CI_DEFAULT_BRANCH).iid) | min // empty' \
        "$work/merge-requests")
      if [ -z "$iid" ]; then
        echo "error: ENGINE_APPROVED_COMMIT is not the full ID of the latest commit of an open merge request into $CI_DEFAULT_BRANCH"
        exit 1
      fi
      git fetch -q --no-recurse-submodules origin "refs/merge-requests/$iid/head"
      # A review shows only what a branch changes, so the rest must come from the default branch.
      # The branch may have moved since the check, so this names the commit.
      git checkout -q --detach "$CI_COMMIT_SHA"
      if ! git -c user.name=engine -c user.email=engine@invalid merge -q --no-ff -m "Merge !$iid" "$ENGINE_APPROVED_COMMIT"; then
        echo "error: the merge request conflicts with $CI_DEFAULT_BRANCH"
        exit 1
      fi
      if [ "$GIT_SUBMODULE_STRATEGY" != none ]; then
        git submodule -q sync --recursive
        git submodule -q update --init --recursive
      fi
    - *engine-setup
    - engine ci install -- "$ENGINE_REQUIREMENTS"
    - |
      code=0
      engine_ci plan "$report" --live --base="$CI_COMMIT_SHA" --plan="$work/plan.json" -- "$@" || code=$?
      printf '%s\n' '### No live plan for this commit' '' "The job's log shows why." >"$work/report"
      [ ! -s "$report/plan.md" ] || cp "$report/plan.md" "$work/report"
      [ ! -f "$report/unrelated" ] || unrelated=true
      stage='live plan of' job=$CI_JOB_ID job_url=$CI_JOB_URL
      find_user
      find_merge_request "$iid"
      find_note
      [ "$sha" != "$ENGINE_APPROVED_COMMIT" ] || is_superseded || write_note
      [ $code = 0 ] || exit $code
  artifacts:
    when: always
    paths: [engine-report/]

# Plans a merged commit on the real hosts.
.engine-plan:
  extends: .engine
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  variables:
    GIT_DEPTH: "0"
  environment:
    name: $ENGINE_ENVIRONMENT
    action: prepare
  # If a host is unreachable, the plan can still be applied to the others.
  allow_failure:
    exit_codes: [4]
  script:
    - *engine-setup
    - engine ci install -- "$ENGINE_REQUIREMENTS"
    - engine_ci plan "$report" --plan="$report/plan.json" -- --base-last-applied "$@"
  artifacts:
    when: always
    paths: [engine-report/]

# Applies the plan when someone starts this job, adds the result to the merged requests' notes, and publishes a snapshot for later diffs.
.engine-apply:
  extends: .engine
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: manual
  variables:
    GIT_DEPTH: "0"
  environment:
    name: $ENGINE_ENVIRONMENT
  resource_group: engine-apply-$ENGINE_ENVIRONMENT
  script:
    - *engine-setup
    - engine ci install -- "$ENGINE_REQUIREMENTS"
    - *engine-note-functions
    - |
      post_result() {
        cp "$work/apply/plan.md" "$work/report" || return
        commits=$(sed -n 's/^commits=//p' "$work/outputs")
        for commit in ${commits:-$CI_COMMIT_SHA}; do
          list "$project/repository/commits/$commit/merge_requests?per_page=100" || return
        done >"$work/merge-requests"
        stage='apply of' sha=$CI_COMMIT_SHA job=$CI_JOB_ID job_url=$CI_JOB_URL link=Job
        find_user || return
        for iid in $(jq 'select(.state == "merged").iid' "$work/merge-requests" | sort -u); do
          notes=$project/merge_requests/$iid/notes
          # A merge request that changes no Ansible content has no note, and gets none.
          { find_note && { [ -z "$note" ] || write_note; }; } || echo "warning: cannot post the result on !$iid"
        done
      }
    - |
      # engine refuses a plan that another user owns or can write, which is how runners may extract artifacts.
      (umask 077 && cat "$report/plan.json" >"$work/plan.json")
      : >"$work/outputs"
      code=0
      engine_ci apply "$work/apply" --plan="$work/plan.json" --outputs="$work/outputs" -- "$@" || code=$?
      token=${ENGINE_NOTES_TOKEN:-${ENGINE_REVIEW_TOKEN:-}}
      [ -z "$token" ] || post_result || echo "warning: cannot post the result"
      # An unreachable host (exit code 4) fails the job, but the other hosts are still recorded.
      [ "$code" = 0 ] || [ "$code" = 4 ] || exit "$code"
      engine_ci plan "$work/after" --plan="$work/after.json" --allow-unreachable -- --record "$work/snapshot.json" "$@"
      curl -fsS --retry 4 -H "JOB-TOKEN: $CI_JOB_TOKEN" --upload-file "$work/snapshot.json" "$snapshot_url"
      [ "$code" = 0 ] || exit "$code"
