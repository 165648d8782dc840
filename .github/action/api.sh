# Functions that call GitHub's REST API through gh.
# shellcheck shell=bash

MAX_ATTEMPTS=5
MAX_WAIT_SECONDS=900
# GitHub's minimum wait after a rate limit response that specifies none.
DEFAULT_WAIT_SECONDS=60

response=$(mktemp "$RUNNER_TEMP/engine-response.XXXXXX")

# Prints the HTTP status of the last response, or nothing if there was no response.
response_status() {
  awk '{ print $2; exit }' "$response"
}

response_header() { # LOWERCASE_NAME
  awk -v name="$1:" '{ sub(/\r$/, "") } $0 == "" { exit } tolower($1) == name { sub(/^[^ ]* /, ""); print }' "$response"
}

# Prints how many seconds to wait before repeating the last request, or nothing if it must not be repeated.
retry_delay() { # METHOD ATTEMPT
  case $(response_status) in
    403 | 429)
      if [ -n "$(response_header retry-after)" ]; then
        response_header retry-after
      elif [ "$(response_header x-ratelimit-remaining)" = 0 ]; then
        local seconds=$(($(response_header x-ratelimit-reset) - $(date +%s)))
        echo $((seconds > 0 ? seconds + 1 : 1))
      elif [ "$(response_status)" = 429 ] || grep -qi 'secondary rate limit' "$response"; then
        echo $((DEFAULT_WAIT_SECONDS << ($2 - 1)))
      fi
      ;;
    # A POST may have taken effect, so repeating it could create a second comment.
    '' | 5??) [ "$1" = POST ] || echo $((1 << $2)) ;;
  esac
}

# Sends a request and prints the body of the response.
request() { # METHOD URL [GH_API_ARGUMENT...]
  local attempt delay
  for ((attempt = 1; ; attempt++)); do
    if gh api --include --method "$@" >"$response"; then
      LC_ALL=C sed $'1,/^\r$/d' "$response"
      return
    fi
    delay=$(retry_delay "$1" $attempt)
    if [ -z "$delay" ] || [ $attempt = $MAX_ATTEMPTS ] || [ "$delay" -gt $MAX_WAIT_SECONDS ]; then return 1; fi
    echo "Retrying in $delay seconds" >&2
    sleep "$delay"
  done
}

# Applies a jq filter to every page of a list.
list() { # URL FILTER [GH_API_ARGUMENT...]
  local url=$1 filter=$2 parameters=(-f per_page=100 "${@:3}")
  while [ -n "$url" ]; do
    request GET "$url" --jq "$filter" "${parameters[@]}" || return
    # The link repeats the parameters.
    url=$(response_header link | sed -n 's/.*<\([^>]*\)>; rel="next".*/\1/p')
    parameters=()
  done
}
