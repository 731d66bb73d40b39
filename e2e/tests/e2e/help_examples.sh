#!/usr/bin/env bash
# Runs one example of the plugin's --help in the quick start's shell, after creating the request or file that it names.
set -euo pipefail

field() { sed -n "s/^  \"$1\": \"\(.*\)\",\$/\1/p" request.json; }

request() {
  ada submit "$@" --undo-window 1h -o json >request.json
  REQUEST=$(field id)
}

approve_last() { bob approve "$(field id)" --yes --digest "$(field digest)"; }

approved() {
  request "$@"
  approve_last
}

approved_but_unpublished() {
  curl -fsS -H "$ADA" -H 'Content-Type: application/json' "${url:?}/namespaces" \
    -d '{"path": "/'"$1"'", "settings": {"governance": {"workflow": {"minApprovers": 1, "publish": "manual"}}}}'
  approved "/$1/limit" 1
}

# The command ends when it writes to the pipe that grep has closed.
watch_until_change() {
  { ada "$@" | grep -m1 watched >seen || true; touch ended; } &
  for value in {1..50}; do
    [ -e ended ] || approved /payments/watched "$value"
  done
  test -s seen
}

example() {
  local user=ada REQUEST='' name="example-$$"
  # Changes the first number of each line that is not a comment.
  echo '/^#/!s/ [0-9][0-9]*/ 2/' >edit.sed
  export KUBE_EDITOR='sed -i -f edit.sed'
  case "$*" in
    approve* | reject*) user=bob; request "/payments/$name" 1 ;;
    undo* | revert*) approved "/payments/$name" 1 ;;
    publish* | dismiss*) approved_but_unpublished "$name" ;;
    promote*REQUEST*) approved "/orders/staging/$name" 1 ;;
    *REQUEST*) request "/payments/$name" 1 ;;
    "rollout promote"*) user=bob; approved /search/workers 500 ;;
    rollout*) user=bob ;;
    activate*) approved /payments/throttled true --standby throttle ;;
    delete*--all)
      # The next example deletes the namespace, so Bob's sample request must go too.
      bob withdraw </dev/null
      ada "$@" -o json >request.json
      approve_last
      return
      ;;
    import*) echo REGION=eu >app.env ;;
    validate*)
      mkdir -p config main/config
      ada render payments/rate-limit 2000 >config/request.yaml
      ada render payments/rate-limit 1000 >main/config/request.yaml
      ;;
    watch*) watch_until_change "$@"; return ;;
  esac
  "$user" "${@/REQUEST/$REQUEST}"
}
