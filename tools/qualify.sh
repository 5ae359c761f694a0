#!/usr/bin/env bash
# The long suites, which must pass before a release. A failed stage does not end the run. Needs root on Debian, with Go, Maven,
# pip and micromamba.
usage='npm run qualify -- [--seed N] [--lanes N] [--list] [STAGE...]
  STAGE   run only these; default: all
  --seed  repeat the random choices of an earlier run; default: a fresh seed
  --lanes how many stages run side by side, from 2 to 9; default: 2
  --list  show the stages'
source "$(dirname "$0")/stages.sh"

# Name, kind (see stages.sh), time limit in seconds with the first installation of its tools, and what it shows. Long stages come
# first. What the gate `.ci/run` runs is not repeated.
stages='
kafka-clients    ports   1900  Kafka clients with @confluentinc/kafka-javascript, and the tools of Kafka, against three nodes
etcd-clients     ports   1800  etcdctl 3.6, the Go client 3.7, Patroni and jetcd against three nodes
schemas          ports   1800  the serializers of Confluent and kafkajs on three nodes, with a kill and a restore
released         apart   3600  the data and stopped clusters of each older release with this build, and the refusal of their nodes
upgrades         apart   3600  rolling upgrades from the previous release, and the slow tests of its data and programs
slow-processes   apart   5400  slow tests of real processes
slow-servers     apart   3600  slow tests of the servers, the command line and the tools, with real sockets and clocks
kernel           apart   1800  real kernel: kills, errors, power cuts, flipped bits
clusters         shared  1800  real clusters under every real fault
hangs            shared  2400  real clients of all protocols while each node and role process hangs or is cut off
engines          shared  2400  Flink, Spark and Kafka Connect on three nodes, of which one is killed
streams-packages shared  2400  the package index as a stream and as a batch job under faults, beside Kafka Streams
kubernetes       shared  2200  a Kubernetes control plane on one node, and on three that are killed; the files in packaging
quiet-failures   shared  2400  each quiet failure in the probes, in the alerts of a real Prometheus and in doctor
sdk              shared  2400  the client of the package at Quorate, etcd and Kafka
streams          shared  2400  stream workers at Quorate and Kafka while workers and brokers are killed; random programs beside Kafka Streams
run-command      shared  1800  quorate run at Quorate and Kafka: a batch job with kills, and state of ten times the heap
redis-failover   shared  2400  BullMQ while the leader is killed, paused and cut off; also through the Sentinel port
redis-apps       shared  1800  BullMQ, Sidekiq, Celery, RQ, Django, redlock and others, each client on another node
redis-search     shared  1800  LangGraph, RedisVL and redis-om on three nodes, while the leader is killed
redis-sentinel   shared  1800  six Sentinel clients with TLS and users, while each node is killed
redis-shards     shared  1800  clients of Redis Cluster and BullMQ while shards split and move
redis-compare    shared  1800  commands and scripts with the replies of Redis
redis-store      shared  1800  random commands, rollbacks and snapshots on the store of the Redis data, beside that of a release
redis-split      shared  1200  Redis clients on both sides of a network partition
etcd-compare     shared  2100  the same JSON as etcd 3.6, and the same responses for 3,000 packages
kafka-logins     shared  1800  Kafka clients that authenticate
oidc             shared  1800  tokens of an OpenID Connect provider in all protocols, while they expire and its keys rotate
snapshots        shared  2400  snapshots from Quorate to etcd and back, and an import
backup-s3        shared  2100  backups in SeaweedFS, by command and continuous, with faults of the store, kills and an upgrade
order-flow       shared  1200  orders while everything is killed
service          shared  1800  jobs and a stream while workers and nodes are killed, and after a restore; jobs beside BullMQ; a worker in Python
kafka-kill       shared  1200  kill -9 of nodes while Kafka clients write and read
kafka-packages   shared  1200  the package index through Kafka clients
test-runners     shared  1200  test clusters in node:test, Vitest and Jest
tls              shared  1200  real clients with TLS
fuzz             apart   1200  fuzzing of every decoder, in the process and over sockets
models           shared  1800  small models of raft, and checkers against every order
slow-virtual     spare  10800  slow tests of the modules and simulations in virtual time, with more seeds
simulation       spare  10800  fresh seeds of every simulation, until the stages beside it have ended
attacks          last    1200  good clients are served in time, beside a short run of every attack
package          last    1800  the package installed from a tarball, a git URL and a folder
browser          last    1800  the console and the cluster in slow motion, in Chromium
grow             alone   1800  three nodes grow to six under Kafka and Redis load
kafka-overload   alone    600  more records than are read, with each policy
ageing           alone   1200  ten minutes of the production recipe: memory, disk, files and restarts do not grow
redis-queue      alone   1200  BullMQ empties a queue of 150,000 jobs without an election, on one node and through a follower
groups           alone    600  sixty-four groups on three nodes
cpu-time         alone   1200  the CPU time per request on the main paths of all protocols, beside that of the previous release
'

stage_slow_virtual() {
  renice -n 19 $$ >/dev/null
  npm test -- --slow --time virtual
}

stage_slow_servers() { npm test -- --slow --time real --jobs 1 --without=test/{processes,released,hostile}/; }
stage_attacks() { npm test -- test/hostile/; }
stage_slow_processes() { npm test -- --slow --jobs 1 test/processes/ --without processes/upgrade; }
stage_upgrades() {
  npm test -- --jobs 1 test/processes/upgrade
  TEST_RELEASES=newest npm test -- --jobs 1 \
    test/released/{cluster,job-programs,own-tests,queue-restore,redis-rules,shard-split}.test
}
stage_released() { TEST_RELEASES=older npm test -- --jobs 1 $(grep -l chosenReleases test/released/*.test.ts); }
stage_package() { node tools/run-tests.ts test/package/; }

stage_etcd_clients() {
  need_newer_etcd
  # Patroni wants a driver for PostgreSQL, which no claim uses.
  cached patroni-4.1.6 pip install -q --root-user-action=ignore 'patroni[etcd3]==4.1.6' psycopg2-binary --target
  start_cluster
  export QUORATE_ENDPOINTS=$endpoints
  PATH=$newer_etcd:$PATH QUORATE_CLIENTS=etcdctl suite test/clients/acceptance.ts
  QUORATE_CLIENTS=rangestream suite test/clients/acceptance.ts
  PYTHONPATH=$tools/patroni-4.1.6 QUORATE_CLIENTS=patroni suite test/clients/acceptance.ts
  QUORATE_CLIENTS=jetcd suite test/clients/acceptance.ts
}

stage_kafka_clients() {
  need_kafka_javascript
  start_cluster
  export KAFKA_BROKERS=$brokers
  suite test/clients/kafka/acceptance.ts
  KAFKA_CLIENTS=java suite test/clients/kafka/acceptance.ts
  suite test/clients/kafka/splitting.ts
  suite test/clients/kafka/mirror-maker.ts
}

stage_snapshots() {
  need_newer_etcd
  suite test/clients/snapshots.ts test/clients/import.ts
}

stage_backup_s3() {
  need_seaweed
  suite --test-concurrency=1 test/clients/backup/{store,commands,schedule,loss}.ts
}

stage_ageing() {
  need_seaweed
  node test/ageing/main.ts --short
}

need_seaweed() {
  cached seaweedfs-4.18 micromamba create -y -q -c conda-forge seaweedfs=4.18 -p
  export WEED=$tools/seaweedfs-4.18/bin/weed
}

stage_sdk() {
  need_newer_etcd
  suite test/clients/client.ts
  suite test/clients/topics.ts
}

stage_browser() {
  need_debian chromium
  suite --test-concurrency=1 test/browser/{acceptance,patterns,replicas,topics,jobs,redis}.ts
}

stage_test_runners() { suite test/clients/test-runners.ts; }
stage_streams() {
  suite test/clients/streams.ts
  SEED=$seed suite test/clients/streams-compare/main.ts
}

stage_run_command() { suite test/clients/run-command.ts; }
stage_service() {
  need_redis
  SEED=$seed suite test/clients/service.ts test/clients/job-scenarios.ts test/clients/python-worker.ts
}

stage_order_flow() { suite test/clients/order-flow.ts; }

stage_redis_compare() {
  need_redis
  SEEDS=300 suite test/clients/redis/compare.ts test/clients/redis/compare-scripts.ts
  cached redis-8.8.0 micromamba create -y -q -c conda-forge redis-server=8.8.0 -p
  cached valkey-9.1.0 micromamba create -y -q -c conda-forge valkey-server=9.1.0 -p
  export REDIS_SERVER=$tools/redis-8.8.0/bin/redis-server VALKEY_SERVER=$tools/valkey-9.1.0/bin/valkey-server
  suite test/clients/redis/compare-current.ts test/clients/redis/compare-acl.ts
  suite test/clients/redis/moving.ts
}

stage_redis_store() { TEST_SLOW=1 SEED=$seed SEEDS=100 suite test/released/redis-store.test.ts; }
stage_redis_queue() { suite --test-concurrency=1 test/clients/redis/large-queue.ts; }
stage_redis_split() { suite test/clients/redis/cluster.ts; }

stage_redis_shards() {
  need_redis
  suite test/clients/redis/sharded.ts
}

stage_redis_apps() { suite_with_job_queues test/clients/redis/applications.ts; }
stage_redis_sentinel() { suite_with_job_queues test/clients/redis/sentinel.ts; }

suite_with_job_queues() {
  need_redis
  need_debian ruby-sidekiq
  cached celery-5.7.0-rq-3.1.0-django-6.1.4 pip install -q --root-user-action=ignore 'celery[redis]==5.7.0' rq==3.1.0 django==6.1.4 --target
  PYTHONPATH=$tools/celery-5.7.0-rq-3.1.0-django-6.1.4 suite "$1"
}

# These releases do not install on Python 3.15, for which orjson has no build.
stage_redis_search() {
  local libraries=langgraph-1.3.7-redis-0.5.2-redisvl-0.30.0-om-1.2.0
  need_redis
  export PYTHON=python3.14
  cached "$libraries" "$PYTHON" -m pip install -q --root-user-action=ignore \
    langgraph==1.3.7 langgraph-checkpoint-redis==0.5.2 redisvl==0.30.0 redis-om==1.2.0 --target
  PYTHONPATH=$tools/$libraries suite test/clients/redis/search.ts
}

stage_redis_failover() {
  need_redis
  npm run redis:failover -- --systems quorate,quorate-sentinel --rounds 1
}

stage_tls() { suite test/clients/tls.ts; }
stage_kafka_logins() { KAFKA_CLIENTS=java suite test/clients/kafka/logins.ts; }

stage_oidc() {
  need_confluent_python
  suite test/clients/oidc/acceptance.ts
}

need_confluent_python() {
  cached confluent-kafka-2.16.2 pip install -q --root-user-action=ignore \
    'confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.2' grpcio-tools==1.86.1 --target
  export PYTHONPATH=$tools/confluent-kafka-2.16.2
}

stage_schemas() {
  need_confluent_python
  cached schema-clients-1.10.1-4.1.0 npm install --no-audit --no-fund --ignore-scripts \
    @confluentinc/schemaregistry@1.10.1 @kafkajs/confluent-schema-registry@4.1.0 --prefix
  export NODE_PATH=$tools/schema-clients-1.10.1-4.1.0/node_modules
  suite test/clients/schemas/acceptance.ts
  suite test/clients/schemas/values/acceptance.ts
}

stage_kubernetes() {
  cached kubernetes-1.34 micromamba create -y -q -c conda-forge kubernetes-server=1.34 -p
  KUBERNETES_BIN=$tools/kubernetes-1.34/bin suite test/clients/kubernetes/acceptance.ts
  cached kubectl-1.34-compose-5.5 micromamba create -y -q -c conda-forge kubernetes-client=1.34 docker-compose=5.5 -p
  cached prometheus-debian unpack_prometheus
  need_redis
  export PATH=$tools/kubectl-1.34-compose-5.5/bin:$tools/prometheus-debian/usr/bin:$PATH
  suite test/clients/production/deploy.ts
  suite test/clients/production/monitoring.ts
}

stage_quiet_failures() {
  cached prometheus-debian unpack_prometheus
  need_redis
  PATH=$tools/prometheus-debian/usr/bin:$PATH suite test/quiet-failures/main.ts
}

stage_kafka_kill() { npm run suite -- kafka-kill --seconds 40; }
stage_kafka_packages() { npm run suite -- kafka-packages --megabytes 200; }
stage_engines() { suite test/clients/engines/main.ts; }
stage_streams_packages() { node test/real-input/streams/main.ts --megabytes 100 --deadline 300; }
stage_kafka_overload() { node test/clients/kafka/overload-test.ts; }
stage_grow() { node test/grow/main.ts; }

# simulate_programs SEED: runs the simulations that are test files. They split SIMULATION_SEED, and end their names with the seed.
simulate_programs() {
  TEST_SLOW=1 SIMULATION_SEED=$1 suite --test-isolation=none --test-name-pattern="seed $1\$" \
    $(grep -rlE --include='*.test.ts' 'env\.SIMULATION_SEED.*\.split\(' src test | sort)
}

# Three processes share the spare time equally. Each runs its minimum of seeds, and more until the file `ended` exists.
stage_simulation() {
  local ended=$results/ended status=0 job jobs=()
  renice -n 19 $$ >/dev/null
  simulate_clusters() { npm run simulate -- --brief --jobs 1 --until "$ended" "$@"; }
  simulate_clusters --seeds 60 --from "$seed" & jobs+=($!)
  simulate_clusters --seeds 30 --from $((seed + 1000000)) --options '{"dataNodes":3}' & jobs+=($!)
  for ((round = 0; ; round++)); do
    [ "$round" -lt 2 ] || [ ! -e "$ended" ] || break
    simulate_programs $((seed + round)) || { status=1; break; }
  done
  for job in "${jobs[@]}"; do wait "$job" || status=1; done
  return "$status"
}

stage_groups() { npm run bench -- groups; }

stage_cpu_time() {
  need_debian nghttp2-client
  node bench/costs/cpu-time.ts
}

stage_models() {
  npm run suite -- explore --minutes 2
  npm run suite -- checkers --histories 100000
}

stage_fuzz() {
  npm run suite -- fuzz --minutes 2 --seed "$seed"
  npm run suite -- fuzz-sockets --minutes 1 --seed "$seed"
}

stage_kernel() { npm run suite -- kernel --minutes 6 --seed "$seed"; }
stage_clusters() { npm run suite -- clusters --system quorate --histories 3 --samples 1 --seed "$seed"; }
stage_hangs() { npm run suite -- hangs --seed "$seed"; }

stage_etcd_compare() {
  need_newer_etcd
  export PATH=$newer_etcd:$PATH
  node tools/compare-with-etcd.ts gateway
  npm run suite -- real-input --start --packages 3000 --random 20 --seed "$seed"
}

stage_install() {
  need_debian etcd-client etcd-server kcat strace gcc g++ make python3 libc6-dev e2fsprogs mount util-linux iproute2 iptables faketime curl openssl
  npm install
}

# Debian has etcd 3.4.
need_newer_etcd() {
  cached etcd-3.6.6 build_etcd 3.6.6
  newer_etcd=$tools/etcd-3.6.6
  export ETCDUTL=$newer_etcd/etcdutl ETCD_NEWER=$newer_etcd/etcd
}

# `go install` refuses the replace lines of these modules.
build_etcd() {
  local name module source
  for name in etcdctl etcdutl server; do
    module=go.etcd.io/etcd/$name/v3@v$1 source=$work/$name-source
    GOFLAGS=-mod=mod go mod download "$module"
    cp -r "$(go env GOMODCACHE)/$module" "$source"
    chmod -R u+w "$source"
    sed -i '/^replace (/,/^)/d' "$source/go.mod"
    (cd "$source" && GOFLAGS=-mod=mod go build -o "$2/${name/server/etcd}" .)
  done
}

# Only the programs: the package would also start a server. That of conda-forge lacks promtool.
unpack_prometheus() (
  mkdir "$1" && cd "$1"
  update_debian
  apt-get download -q prometheus
  dpkg -x prometheus_*.deb .
)

need_kafka_javascript() {
  local node=$(node -p 'process.versions.node.split(".")[0]')
  export KAFKA_JAVASCRIPT=$tools/kafka-javascript-1.11.1-node-$node
  cached "${KAFKA_JAVASCRIPT##*/}" build_kafka_javascript "$node"
}

# Compiles the binding against conda-forge's librdkafka. Its own installation would download a prebuilt one from GitHub.
build_kafka_javascript() {
  local native=$2/librdkafka
  micromamba create -y -q -p "$native" -c conda-forge "nodejs=$1" librdkafka=2.14
  env PATH="$native/bin:$PATH" BUILD_LIBRDKAFKA=0 JOBS=max CXXFLAGS=-O1 LIBRARY_PATH="$native/lib" LD_RUN_PATH="$native/lib" \
    CPLUS_INCLUDE_PATH="$native/include:$native/include/librdkafka" npm_config_nodedir="$native" npm_config_build_from_source=true \
    npm install --no-audit --no-fund --prefix "$2" @confluentinc/kafka-javascript@1.11.1
}

read_stages "$stages"
export seed=$((RANDOM * 32768 + RANDOM))
lane_count=2
while [ $# -gt 0 ]; do
  case $1 in
    --list) sed -E '/^$/d; s/ +[a-z]+ +[0-9]+  /\t/' <<<"$stages" | expand -t 18; exit ;;
    -h | --help) echo "$usage"; exit ;;
    --seed) seed=${2:-}; [[ $seed =~ ^[0-9]+$ ]] || { echo "--seed needs a number"; exit 2; }; shift ;;
    --lanes) lane_count=${2:-}; [[ $lane_count = [2-9] ]] || { echo "--lanes needs a number from 2 to 9"; exit 2; }; shift ;;
    *) [ -n "${limits[$1]:-}" ] || { printf 'no such stage: %s\n%s\n' "$1" "$usage"; exit 2; }; wanted+=("$1") ;;
  esac
  shift
done
[ ${#wanted[@]} -gt 0 ] || wanted=("${names[@]}")

echo "commit $(git describe --always --dirty), seed $seed"
stage install 400 || conclude
lane spare &
spare=$!
# More lanes gain nothing on two slow cores: the stages then miss their time limits, and the spare ones fill the gaps anyway.
lanes=()
lane ports shared apart & lanes+=($!)
while [ ${#lanes[@]} -lt "$lane_count" ]; do lane apart shared & lanes+=($!); done
wait "${lanes[@]}"
lane last &
wait $!
touch "$results/ended"
wait "$spare"
lane alone &
wait
[ -z "$(failed_stages)" ] || echo "to repeat: npm run qualify -- --seed $seed $(failed_stages)"
conclude
