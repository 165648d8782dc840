# GitLab CI jobs for engine. Include this file and extend the four jobs, as engine/docs/ci.md shows.
# The image needs engine, git, ssh, curl and jq.

.engine:
  variables:
    # Identifies the note and the snapshot. Use only letters, digits, hyphens and underscores.
    ENGINE_ENVIRONMENT: production
    ENGINE_INVENTORY: hosts.yaml
    ENGINE_PLAYBOOK: ""
    # The shell evaluates these arguments, so never include untrusted input.
    ENGINE_ARGUMENTS: ""

.engine-setup:
  script: &engine-setup |
    work=$(mktemp -d)
    snapshot_url=$CI_API_V4_URL/projects/${CI_MERGE_REQUEST_PROJECT_ID:-$CI_PROJECT_ID}/packages/generic/engine-snapshot/$ENGINE_ENVIRONMENT/snapshot.json
    eval "set -- $ENGINE_ARGUMENTS"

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
    - |
      # The first variable is set only if the checkout is the result of merging into that commit.
      base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
      if curl -fsSL --retry 4 -H "JOB-TOKEN: $CI_JOB_TOKEN" -o "$work/snapshot.json" "$snapshot_url"; then
        set -- "$@" --snapshot "$work/snapshot.json"
      else
        echo "warning: no snapshot is available, so more results are unknown"
      fi
      set -- -i "$ENGINE_INVENTORY" --base "$base" ${ENGINE_PLAYBOOK:+"$ENGINE_PLAYBOOK"} "$@"
      rm -rf engine-report && mkdir engine-report
      echo "${CI_MERGE_REQUEST_SOURCE_BRANCH_SHA:-$CI_COMMIT_SHA}" >engine-report/commit
      code=0
      engine diff "$@" || code=$?
      engine diff "$@" --format markdown >engine-report/plan.md 2>/dev/null || [ $? = $code ]
      engine diff "$@" --format html >engine-report/plan.html 2>/dev/null || [ $? = $code ]
      [ $code = 0 ] || exit $code
  artifacts:
    when: always
    expose_as: engine diff
    paths: [engine-report/]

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
      work=$(mktemp -d)
      project=$CI_API_V4_URL/projects/$CI_PROJECT_ID
      marker="<!-- engine environment: $ENGINE_ENVIRONMENT -->"
      max_attempts=5
      max_wait_seconds=900
      max_report_bytes=900000

      response_header() { # NAME
        tr -d '\r' <"$work/headers" | grep -i "^$1:" | tail -n 1 | cut -d ' ' -f 2-
      }

      # Sends a request, sets `status`, and saves the response in $work/body.
      request() { # METHOD URL [CURL_ARGUMENT...]
        attempt=1
        while :; do
          # Unlike PRIVATE-TOKEN, this header is not forwarded if a download redirects to object storage.
          status=$(curl -sSL --max-time 120 --max-filesize 50M -H "Authorization: Bearer $ENGINE_NOTES_TOKEN" \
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
        request GET "$source/jobs/$job/artifacts/engine-report/plan.md" || { is_unavailable; return; }
        [ ! -s "$work/body" ] || [ "$(wc -c <"$work/body")" -gt $max_report_bytes ] || cp "$work/body" "$work/report"
      }

      update_note() { # IID
        notes=$project/merge_requests/$1/notes
        request GET "$project/merge_requests/$1" && cp "$work/body" "$work/merge-request" || return
        sha=$(jq -r .sha "$work/merge-request")
        find_job || return
        list "$notes?per_page=100&sort=asc" >"$work/notes" || return
        # Anyone can write the marker, so the author must match too.
        jq -s --argjson user "$user" --arg marker "$marker" \
          'map(select(.author.id == $user and (.body | split("\n")[1]) == $marker))[0] // empty' "$work/notes" >"$work/note"
        note=$(jq -r .id "$work/note")
        state="<!-- commit $sha, job ${job:-none} -->"
        if [ -z "$note$job" ] || [ "$(jq -r '.body | split("\n")[2]' "$work/note")" = "$state" ]; then return 0; fi

        printf '%s\n' '### No report for this commit' '' 'The diff job has not finished, or failed before it wrote a report.' >"$work/report"
        [ -z "$job" ] || download_report || return
        {
          printf '%s\n' '<!-- engine plan -->' "$marker" "$state"
          # A branch controls the report, and GitLab would run a line such as `/merge` as a quick action of the token's user.
          tr -d '\000\r' <"$work/report" | sed -e '1{/^<!-- engine plan -->$/d;}' -e 's|^/|\\/|'
          printf '\n%s\n' "\`$ENGINE_ENVIRONMENT\` at $sha${job:+ · [Job and HTML report]($job_url)}"
        } | jq -Rs '{body: .}' >"$work/payload"
        if [ -n "$note" ]; then set -- PUT "$notes/$note"; else set -- POST "$notes"; fi
        request "$@" -H 'Content-Type: application/json' --data-binary "@$work/payload"
      }

      request GET "$CI_API_V4_URL/user"
      user=$(jq .id "$work/body")
      list "$project/merge_requests?state=opened&per_page=100" >"$work/merge-requests"
      failed=''
      # One merge request with a locked discussion must not block the others.
      for iid in $(jq .iid "$work/merge-requests"); do
        update_note "$iid" || failed="$failed !$iid"
      done
      [ -z "$failed" ] || { echo "error: cannot update the notes of$failed"; exit 1; }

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
  script:
    - *engine-setup
    - |
      # The first pipeline of a branch reports a previous commit of all zeros.
      case $CI_COMMIT_BEFORE_SHA in *[!0]*) set -- "$@" --base "$CI_COMMIT_BEFORE_SHA" ;; esac
      rm -rf engine-report && mkdir engine-report
      code=0
      engine plan -i "$ENGINE_INVENTORY" --out engine-report/plan.json ${ENGINE_PLAYBOOK:+"$ENGINE_PLAYBOOK"} "$@" || code=$?
      [ ! -f engine-report/plan.json ] || engine show engine-report/plan.json --format html >engine-report/plan.html
      [ $code = 0 ] || exit $code
  artifacts:
    when: always
    paths: [engine-report/]

# Applies the plan when someone starts this job, then publishes a snapshot for later diffs.
.engine-apply:
  extends: .engine
  rules:
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      when: manual
  environment:
    name: $ENGINE_ENVIRONMENT
  resource_group: engine-apply-$ENGINE_ENVIRONMENT
  script:
    - *engine-setup
    - |
      # engine refuses a plan that another user owns or can write, which is how runners may extract artifacts.
      (umask 077 && cat engine-report/plan.json >"$work/plan.json")
      engine apply --yes "$work/plan.json" "$@"
      engine plan -i "$ENGINE_INVENTORY" --record "$work/snapshot.json" ${ENGINE_PLAYBOOK:+"$ENGINE_PLAYBOOK"} "$@"
      curl -fsS --retry 4 -H "JOB-TOKEN: $CI_JOB_TOKEN" --upload-file "$work/snapshot.json" "$snapshot_url"
