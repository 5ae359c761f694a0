# What `.ci/run` and `npm run qualify` share: how a stage runs, the cluster of the README, and the tools from outside.
# Both need root on Debian. A tool is installed when a stage first needs it, and one that cannot be installed fails the stage.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export tools=${QUORATE_TEST_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/quorate-tools}
export work=$(mktemp -d)
export endpoints=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379 brokers=127.0.0.1:9092,127.0.0.1:19092,127.0.0.1:29092
# Each process would otherwise spend seconds on removing the types from the sources.
export NODE_COMPILE_CACHE=$PWD/.cache/compiled
# The stage `install` builds it.
export TEST_PROGRAM=$PWD/dist/quorate.cjs
# Stages run side by side, so the results are files: `passed`, `failed`, `failures.log` and `times`.
export results=$work
touch "$results/passed" "$results/failed" "$results/times"
running=''
trap 'rm -rf "$results"' EXIT
trap 'end_lanes; exit 130' INT TERM

# ---- stages ----

# The kind of a stage says what may run beside it.
#   ports   needs the ports of the README, which any other node takes if they are free; one lane has all of these
#   shared  begins when those have ended
#   apart   runs in a network namespace of its own, so it can download nothing
#   spare   opens no socket, and uses the processor time that the others leave
#   last    needs a calm machine or builds dist/ again; only a spare stage runs beside it
#   alone   measures
declare -A kinds limits
names=()

# read_stages TABLE: each line has a name, a kind, a time limit in seconds and a description.
read_stages() {
  local name kind limit
  while read -r name kind limit _; do
    [ -z "$name" ] || { kinds[$name]=$kind; limits[$name]=$limit; names+=("$name"); }
  done <<<"$1"
}

# stage NAME SECONDS [LAUNCHER...]: runs the function stage_NAME, which ends at its first failing command.
stage() {
  local name=$1 limit=$2 started=$SECONDS status copier cpu
  echo "=== $name"
  export -f $(compgen -A function)
  exec 3> >(tee "$work/stage.log")
  copier=$!
  rm -f "$work/cpu"
  timeout --kill-after=20 "$limit" "${@:3}" bash -euo pipefail -c "run_stage ${name//-/_}" </dev/null >&3 2>&1 3>&- &
  running=$!
  exec 3>&-
  wait "$running"
  status=$?
  running=''
  end_cluster
  # Waits for the last lines, but not for a process that the stage left behind and that keeps the output open.
  timeout 5 tail --sleep-interval=0.1 --pid="$copier" -f /dev/null
  cpu=$(cat "$work/cpu" 2>/dev/null | awk -F '[ms ]+' '{ sum += 60 * ($1 + $3) + $2 + $4 } END { printf "%.0f", sum }')
  printf '%7d %7d %7d  %s\n' "$cpu" $((SECONDS - started)) "$started" "$name" >>"$results/times"
  if [ "$status" -eq 0 ]; then
    echo "$name" >>"$results/passed"
    echo "=== $name: passed in $((SECONDS - started)) s, with $cpu s of CPU time"
  else
    echo "$name" >>"$results/failed"
    echo "=== $name: FAILED after $((SECONDS - started)) s"
    # What explains the failure is repeated at the end. The lines of tests that passed do not.
    { echo "=== FAILED: $name"; grep -avE '^ *(✔|ℹ|﹣|ok |seed [0-9]+  ok )' "$work/stage.log" | tail -80 | cut -c1-1000; } >>"$results/failures.log"
    return 1
  fi
}

# `times` counts the processes that have ended and that their parents have waited for.
run_stage() {
  trap 'stop_cluster; LC_ALL=C; times >"$work/cpu"' EXIT
  "stage_$1"
}

# ---- lanes ----

# A lane runs one stage at a time, in the background. Lanes take their stages from `wanted`.
wanted=()
stops_at_failure=false

# lane KIND...: runs those stages of these kinds that no other lane has taken. A stage prints its output when it ends.
lane() {
  local kind name launcher
  trap 'end_cluster' EXIT
  trap '[ -z "$running" ] || { kill -TERM "$running"; wait "$running"; }; exit 130' TERM
  for kind in "$@"; do
    launcher=()
    if [ "$kind" = apart ] && unshare --net true 2>/dev/null; then
      launcher=(unshare --net bash -c 'ip link set lo up && exec "$@"' bash)
    fi
    for name in "${wanted[@]}"; do
      [ "${kinds[$name]}" = "$kind" ] || continue
      until [ -e "$results/$name" ] || has_stopped || may_begin "$kind" "${#launcher[@]}"; do sleep 1; done
      ! has_stopped && mkdir "$results/$name" 2>/dev/null || continue
      work=$results/$name
      echo "--- $name begins after $((SECONDS / 60)) min"
      stage "$name" "${limits[$name]}" "${launcher[@]}" >"$work/output.log"
      flock "$results" cat "$work/output.log"
    done
  done
}

has_stopped() { $stops_at_failure && [ -s "$results/failed" ]; }

# may_begin KIND IS_APART: a machine without network namespaces runs all stages like shared ones.
may_begin() {
  local name
  [[ $1 = @(shared|apart) && $2 = 0 ]] || return 0
  for name in "${wanted[@]}"; do
    [ "${kinds[$name]}" != ports ] || grep -qx "$name" "$results"/{passed,failed} || return 1
  done
}

end_lanes() {
  kill -TERM $running $(jobs -p) 2>/dev/null
  wait
}

failed_stages() { paste -sd ' ' "$results/failed"; }

conclude() {
  echo '  CPU s  wall s   began'
  sort -rn "$results/times" | awk '{ print; sum += $1 } END { printf "%7d %24s\n", sum, "all stages" }'
  [ ! -s "$results/failed" ] || { cat "$results/failures.log"; echo "failed stages: $(failed_stages)"; }
  echo "$(wc -l <"$results/passed") passed, $(wc -l <"$results/failed") failed, in $((SECONDS / 60)) min"
  [ ! -s "$results/failed" ]
  exit
}

# ---- tests ----

# suite FILE...: tests with real clients, which may leave connections open.
suite() { node --import "$PWD/tools/tests/resolve-sources.ts" --test --test-force-exit "$@"; }

# ---- the cluster of the README ----

# The stage may use ./quorate.data, which is deleted at its end.
own_cluster_data() {
  [ -e "$work/cluster-data" ] || [ ! -e quorate.data ] || { echo 'quorate.data exists: move it away first'; return 1; }
  touch "$work/cluster-data"
}

# Runs the README's `npm start` in a process group of its own, until the stage ends. The first stage has run `npm install`.
start_cluster() {
  own_cluster_data
  setsid npm start >"$work/cluster.log" 2>&1 &
  echo $! >"$work/cluster-group"
  for _ in $(seq 1200); do
    grep -qs 'ready to serve client requests' "$work/cluster.log" && return 0
    kill -0 $! 2>/dev/null || break
    sleep 0.1
  done
  cat "$work/cluster.log"
  return 1
}

stop_cluster() {
  [ -e "$work/cluster-group" ] || return 0
  local group=$(<"$work/cluster-group")
  kill -TERM -- "-$group" 2>/dev/null || true
  for _ in $(seq 150); do kill -0 -- "-$group" 2>/dev/null || break; sleep 0.1; done
  kill -KILL -- "-$group" 2>/dev/null || true
  rm -f "$work/cluster-group" "$work/cluster.log"
}

end_cluster() {
  stop_cluster
  [ ! -e "$work/cluster-data" ] || rm -rf quorate.data "$work/cluster-data"
}

# ---- tools ----

need_debian() {
  [ "$(dpkg-query -W -f '${db:Status-Status}\n' "$@" 2>/dev/null | grep -c '^installed$')" -lt $# ] || return 0
  update_debian
  DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -q "$@" >"$work/apt.log" 2>&1 || { tail -20 "$work/apt.log"; return 1; }
}

update_debian() { apt-get update -q >/dev/null 2>&1 || true; }

# cached NAME COMMAND...: COMMAND installs into the directory $tools/NAME, which is its last argument. NAME has the version.
cached() (
  directory=$tools/$1
  mkdir -p "$tools"
  # A stage beside this one may need the same tool.
  exec 9>"$directory.lock"
  flock 9
  [ ! -e "$directory/.complete" ] || exit 0
  rm -rf "$directory"
  "${@:2}" "$directory"
  touch "$directory/.complete"
)

# The version that Quorate reports, from src/redis/commands/redis-version.ts. A link to each program keeps the other programs of
# the environment, such as its openssl, out of PATH.
need_redis() {
  cached redis-7.4.7 install_redis
  export PATH=$tools/redis-7.4.7/programs:$PATH
}

install_redis() {
  micromamba create -y -q -c conda-forge redis-server=7.4.7 -p "$1"
  mkdir "$1/programs"
  ln -sr "$1"/bin/redis-* "$1/programs"
}
