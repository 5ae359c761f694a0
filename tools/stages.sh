# What `.ci/run` and `npm run qualify` share: how a stage runs, the cluster of the README, and the tools from outside.
# Both need root on Debian. A tool is installed when a stage first needs it, and one that cannot be installed fails the stage.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export tools=${QUORATE_TEST_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/quorate-tools}
export work=$(mktemp -d)
export endpoints=127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379 brokers=127.0.0.1:9092,127.0.0.1:19092,127.0.0.1:29092
# Stages may run side by side, so the results are files: `passed`, `failed` and `failures.log`.
results=$work
touch "$results/passed" "$results/failed"
running=''
trap 'end_cluster; rm -rf "$work"' EXIT
trap 'kill -TERM "$running" 2>/dev/null; exit 130' INT TERM

# stage NAME SECONDS: runs the function stage_NAME, which ends at its first failing command.
stage() {
  local name=$1 limit=$2 started=$SECONDS status copier
  echo "=== $name"
  export -f $(compgen -A function)
  exec 3> >(tee "$work/stage.log")
  copier=$!
  timeout --kill-after=20 "$limit" bash -euo pipefail -c "stage_${name//-/_}" </dev/null >&3 2>&1 3>&- &
  running=$!
  exec 3>&-
  wait "$running"
  status=$?
  end_cluster
  # Waits for the last lines, but not for a process that the stage left behind and that keeps the output open.
  timeout 5 tail --sleep-interval=0.1 --pid="$copier" -f /dev/null
  if [ "$status" -eq 0 ]; then
    echo "$name" >>"$results/passed"
    echo "=== $name: passed in $((SECONDS - started)) s"
  else
    echo "$name" >>"$results/failed"
    echo "=== $name: FAILED after $((SECONDS - started)) s"
    # What explains the failure is repeated at the end. The lines of tests that passed do not.
    { echo "=== FAILED: $name"; grep -avE '^ *(✔|ℹ|﹣|ok |seed [0-9]+  ok )' "$work/stage.log" | tail -80 | cut -c1-1000; } >>"$results/failures.log"
    return 1
  fi
}

failed_stages() { paste -sd ' ' "$results/failed"; }

conclude() {
  [ ! -s "$results/failed" ] || { cat "$results/failures.log"; echo "failed stages: $(failed_stages)"; }
  echo "$(wc -l <"$results/passed") passed, $(wc -l <"$results/failed") failed, in $((SECONDS / 60)) min"
  [ ! -s "$results/failed" ]
  exit
}

# suite FILE...: tests with real clients, which may leave connections open.
suite() { npx node --test --test-force-exit "$@"; }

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

# Only the programs: the package would also start a server.
need_redis() {
  cached redis-debian unpack_redis
  export PATH=$tools/redis-debian/usr/bin:$PATH LD_LIBRARY_PATH=$tools/redis-debian/libraries
}

unpack_redis() (
  mkdir "$1" && cd "$1"
  update_debian
  apt-get download -q redis-server redis-tools libjemalloc2 liblzf1
  for package in *.deb; do dpkg -x "$package" .; done
  ln -s usr/lib/*-linux-gnu libraries
)
