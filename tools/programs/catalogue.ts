// The programs behind `npm run bench`, `npm run suite` and `npm run tool`.

export type Program = {
  name: string
  file: string
  summary: string
  /** The program uses dist/, which is built first. */
  needsBuild?: true
  /** Its nodes run the bundle in dist/ instead of the source. */
  runsBundle?: true
}

const benchmarks: Program[] = [
  {
    name: 'compare',
    file: 'bench/main.ts',
    summary: 'Quorate beside etcd, Kafka and Redis; the default',
    needsBuild: true,
  },
  {
    name: 'kafka',
    file: 'bench/kafka.ts',
    summary: 'Quorate beside Apache Kafka, or two builds',
    needsBuild: true,
  },
  {
    name: 'redis',
    file: 'bench/redis.ts',
    summary: 'Quorate beside Redis, or two builds',
  },
  {
    name: 'interleaved',
    file: 'bench/interleaved.ts',
    summary: 'any etcd servers, in short alternating windows',
  },
  {
    name: 'load',
    file: 'bench/load/main.ts',
    summary: 'one load on a running etcd server',
  },
  {
    name: 'costs',
    file: 'bench/costs/main.ts',
    summary: 'system calls and allocated bytes per request, beside the recorded counts',
    needsBuild: true,
  },
  {
    name: 'cpu-time',
    file: 'bench/costs/cpu-time.ts',
    summary: 'CPU time per request, beside the previous release',
  },
  {
    name: 'counts',
    file: 'bench/counts.ts',
    summary: 'CPU time of counting keys in the state machine',
  },
  {
    name: 'fill',
    file: 'bench/fill.ts',
    summary: '12 GiB of small Redis keys on one node: its longest pause, its mappings and its start',
    needsBuild: true,
  },
  {
    name: 'groups',
    file: 'bench/groups.ts',
    summary: '64 idle Raft groups beside one',
  },
  {
    name: 'backup',
    file: 'bench/backup.ts',
    summary: 'what a continuous backup costs clients, and restores of two sizes',
    needsBuild: true,
  },
  {
    name: 'partitions',
    file: 'bench/partitions.ts',
    summary: '20,000 partitions on three nodes',
    needsBuild: true,
  },
  {
    name: 'scale',
    file: 'bench/scale.ts',
    summary: 'simulated clusters of 3 to 100 nodes',
  },
  {
    name: 'client',
    file: 'bench/client.ts',
    summary: 'the client of the package beside etcd3',
  },
  {
    name: 'sdk',
    file: 'bench/sdk.ts',
    summary: 'the topics of the package beside two Kafka clients',
    needsBuild: true,
  },
  {
    name: 'channels',
    file: 'bench/channels.ts',
    summary: 'round trips through a direct channel and through a topic',
    needsBuild: true,
  },
  {
    name: 'streams',
    file: 'bench/streams/main.ts',
    summary: 'a windowed count beside Kafka Streams and Quix Streams',
    needsBuild: true,
  },
  {
    name: 'job-lists',
    file: 'bench/job-lists.ts',
    summary: 'a page of jobs among a thousand and among a million',
    needsBuild: true,
  },
  {
    name: 'test-cluster',
    file: 'bench/test-cluster.ts',
    summary: 'the time to start and to reset a test cluster, and to skip 30 days',
    needsBuild: true,
  },
]

const suites: Program[] = [
  {
    name: 'etcd-kill',
    file: 'test/clients/kill-test.ts',
    summary: 'etcd clients write while nodes are killed',
  },
  {
    name: 'kafka-kill',
    file: 'test/clients/kafka/kill-test.ts',
    summary: 'Kafka clients write and read while nodes are killed',
  },
  {
    name: 'kafka-packages',
    file: 'test/clients/kafka/packages-test.ts',
    summary: 'the Debian package index through Kafka clients',
  },
  {
    name: 'kafka-overload',
    file: 'test/clients/kafka/overload-test.ts',
    summary: 'more records than are read, with each backlog policy',
    needsBuild: true,
  },
  {
    name: 'streams-packages',
    file: 'test/real-input/streams/main.ts',
    summary: 'the package index as a stream and as a batch job, under faults',
    needsBuild: true,
    runsBundle: true,
  },
  {
    name: 'redis-failover',
    file: 'test/clients/redis/failover.ts',
    summary: 'BullMQ while the leader is killed, paused and cut off',
  },
  {
    name: 'real-input',
    file: 'test/real-input/main.ts',
    summary: 'etcd and Quorate must give the same responses',
  },
  {
    name: 'clusters',
    file: 'test/clusters/main.ts',
    summary: 'real clusters under real faults',
  },
  {
    name: 'hangs',
    file: 'test/hangs/main.ts',
    summary: 'real clients while nodes hang and are cut off',
  },
  {
    name: 'kernel',
    file: 'test/kernel/main.ts',
    summary: 'disk faults on a real kernel',
  },
  {
    name: 'grow',
    file: 'test/grow/main.ts',
    summary: 'three nodes grow to six under load',
    needsBuild: true,
    runsBundle: true,
  },
  {
    name: 'ageing',
    file: 'test/ageing/main.ts',
    summary: 'the production recipe must not grow with its age',
    needsBuild: true,
  },
  {
    name: 'hostile',
    file: 'test/hostile/main.ts',
    summary: 'good clients beside abusive ones',
  },
  {
    name: 'fuzz',
    file: 'test/fuzz/main.ts',
    summary: 'fuzzing of every decoder, in one process',
  },
  {
    name: 'fuzz-sockets',
    file: 'test/fuzz/sockets.ts',
    summary: 'fuzzing of the ports of real nodes',
  },
  {
    name: 'explore',
    file: 'tools/explore.ts',
    summary: 'every state of small models of Raft',
  },
  {
    name: 'soak',
    file: 'tools/soak.ts',
    summary: 'hours of simulation with new seeds',
  },
  {
    name: 'checkers',
    file: 'tools/check-checkers.ts',
    summary: 'the history checkers against a search through all orders',
  },
  {
    name: 'published-histories',
    file: 'tools/check-published-histories.ts',
    summary: 'the linearizability checker against known verdicts',
  },
]

const tools: Program[] = [
  {
    name: 'pictures',
    file: 'tools/draw-pictures.ts',
    summary: 'draws the pictures of docs/patterns',
  },
  {
    name: 'coverage',
    file: 'tools/coverage.ts',
    summary: 'measures the branch coverage of the core modules',
  },
  {
    name: 'call-path',
    file: 'tools/call-path.ts',
    summary: 'prints the files that a put and a get pass through',
  },
  {
    name: 'release',
    file: 'tools/release.ts',
    summary: 'sets the version, dates the changelog and commits both',
  },
]

/** By npm script. Its default program runs when the arguments begin with no name. */
export const catalogue: Record<string, { programs: Program[]; defaultName?: string }> = {
  bench: { programs: benchmarks, defaultName: 'compare' },
  suite: { programs: suites },
  tool: { programs: tools },
}
