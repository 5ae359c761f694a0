/**
 * The flags of the executable. They have etcd's names and meaning. Arguments, environment variables and `--help` all use the
 * table `flagSpecs`. `etcd-flags.ts` lists the flags that only etcd has.
 */
export type FlagName =
  | 'config-file'
  | 'name'
  | 'data-dir'
  | 'zone'
  | 'listen-client-urls'
  | 'advertise-client-urls'
  | 'listen-peer-urls'
  | 'initial-advertise-peer-urls'
  | 'initial-cluster'
  | 'initial-cluster-token'
  | 'initial-cluster-state'
  | 'force-new-cluster'
  | 'join'
  | 'peer-dial'
  | 'listen-metrics-urls'
  | 'listen-client-http-urls'
  | 'listen-web-urls'
  | 'listen-kafka-urls'
  | 'advertise-kafka-urls'
  | 'kafka-num-partitions'
  | 'kafka-auto-create-topics'
  | 'kafka-delete-topics'
  | 'kafka-transaction-max-timeout'
  | 'listen-redis-urls'
  | 'redis-mode'
  | 'redis-maxmemory'
  | 'redis-maxmemory-policy'
  | 'redis-copies'
  | 'redis-write-copies'
  | 'redis-read-copies'
  | 'redis-split-rule'
  | 'clock-error'
  | 'webhook-allow-networks'
  | 'cert-file'
  | 'key-file'
  | 'trusted-ca-file'
  | 'client-cert-auth'
  | 'client-crl-file'
  | 'client-cert-allowed-hostname'
  | 'auto-tls'
  | 'peer-cert-file'
  | 'peer-key-file'
  | 'peer-trusted-ca-file'
  | 'peer-client-cert-auth'
  | 'peer-client-cert-file'
  | 'peer-client-key-file'
  | 'peer-crl-file'
  | 'peer-cert-allowed-cn'
  | 'peer-cert-allowed-hostname'
  | 'peer-skip-client-san-verification'
  | 'peer-auto-tls'
  | 'self-signed-cert-validity'
  | 'cipher-suites'
  | 'tls-min-version'
  | 'tls-max-version'
  | 'auth-token'
  | 'auth-token-ttl'
  | 'bcrypt-cost'
  | 'enable-grpc-gateway'
  | 'cors'
  | 'host-whitelist'
  | 'log-level'
  | 'log-outputs'
  | 'auto-compaction-mode'
  | 'auto-compaction-retention'
  | 'snapshot-count'
  | 'heartbeat-interval'
  | 'election-timeout'
  | 'memory-budget'
  | 'disk-budget'
  | 'quota-backend-bytes'
  | 'max-request-bytes'
  | 'max-txn-ops'
  | 'max-concurrent-streams'
  | 'warning-unary-request-duration'
  | 'max-learners'
  | 'watch-progress-notify-interval'
  | 'wal-segment-bytes'
  | 'snapshot-log-bytes'
  | 'http2-library'
  | 'unsafe-no-fsync'

export interface FlagSpec {
  readonly name: FlagName
  /** Placeholder for the value in the help text; undefined for a switch. */
  readonly value: string | undefined
  /** The default as a string. */
  readonly fallback: string
  readonly help: string
  readonly section: 'Member' | 'Cluster' | 'Security' | 'Running' | 'Speed and limits'
}

export const flagSpecs: readonly FlagSpec[] = [
  flag(
    'config-file',
    '',
    'Member',
    'PATH',
    "etcd's configuration file in YAML. Then all other flags and variables have no effect.",
  ),
  flag('name', 'default', 'Member', 'NAME', 'Human-readable name of this member.'),
  flag('data-dir', './quorate.data', 'Member', 'PATH', 'Directory for all data of this member.'),
  flag(
    'zone',
    '',
    'Member',
    'NAME',
    'Where this member runs: a name for what fails together, such as a data center.',
  ),
  flag(
    'listen-client-urls',
    'http://127.0.0.1:2379',
    'Member',
    'URLS',
    'URLs to listen on for clients (etcd v3 API over gRPC; /version, /health and /metrics over HTTP).',
  ),
  flag(
    'advertise-client-urls',
    '',
    'Member',
    'URLS',
    'Client URLs of this member as the cluster announces them; default: --listen-client-urls.',
  ),
  flag(
    'listen-peer-urls',
    'http://127.0.0.1:2380',
    'Member',
    'URLS',
    'URLs to listen on for the other members.',
  ),
  flag(
    'initial-advertise-peer-urls',
    '',
    'Cluster',
    'URLS',
    'Peer URLs that the other members connect to; default: --listen-peer-urls.',
  ),
  flag(
    'initial-cluster',
    '',
    'Cluster',
    'NAME=URL,...',
    'All members at the first start, with their peer URLs; default: only this member.',
  ),
  flag(
    'initial-cluster-token',
    'etcd-cluster',
    'Cluster',
    'TEXT',
    'Distinguishes clusters that use the same addresses.',
  ),
  flag(
    'initial-cluster-state',
    'new',
    'Cluster',
    'new|existing',
    'existing: this member joins a running cluster to which it was added.',
  ),
  flag(
    'force-new-cluster',
    'false',
    'Cluster',
    undefined,
    'Continue as a cluster with only this member. Use it only when the majority is lost for good.',
  ),
  flag(
    'join',
    '',
    'Cluster',
    'URLS',
    'Belong to a running cluster without a vote, for Redis clients only. URLS: peer URLs of some of its members.',
  ),
  flag(
    'peer-dial',
    '',
    'Cluster',
    'NAME=HOST:PORT,...',
    'Connect to these members at another address than their peer URL, for example through a proxy.',
  ),
  flag(
    'listen-metrics-urls',
    '',
    'Running',
    'URLS',
    'URLs to listen on for HTTP only: /status, and /metrics, /health, /livez, /readyz as on the client URLs.',
  ),
  flag(
    'listen-client-http-urls',
    '',
    'Running',
    'URLS',
    'URLs to listen on for clients that use only HTTP: the etcd API as JSON, and probes.',
  ),
  flag(
    'listen-web-urls',
    '',
    'Running',
    'URLS',
    'URLs to listen on for browsers: only the page that the client URLs also serve. Nobody can write there.',
  ),
  flag(
    'listen-kafka-urls',
    'kafka://127.0.0.1:9092?optional',
    'Member',
    'URLS',
    'URLs to listen on for Kafka clients. With ?optional, an address in use is no error. An empty text turns that off.',
  ),
  flag(
    'advertise-kafka-urls',
    '',
    'Member',
    'URL',
    'URL that Kafka clients connect to after the first one; default: --listen-kafka-urls.',
  ),
  flag(
    'kafka-num-partitions',
    '1',
    'Running',
    'COUNT',
    "Partitions of a topic that is created without a number, as Kafka's num.partitions.",
  ),
  flag(
    'kafka-auto-create-topics',
    'true',
    'Running',
    undefined,
    "Create a topic when a client first uses it, as Kafka's auto.create.topics.enable. On by default.",
  ),
  flag(
    'kafka-delete-topics',
    'true',
    'Running',
    undefined,
    "Let clients delete topics, as Kafka's delete.topic.enable. On by default.",
  ),
  flag(
    'kafka-transaction-max-timeout',
    '15m',
    'Running',
    'TIME',
    "Longest timeout of a transaction, as Kafka's transaction.max.timeout.ms. Flink asks for 1h.",
  ),
  flag(
    'listen-redis-urls',
    'redis://127.0.0.1:6379?optional',
    'Member',
    'URLS',
    'URLs to listen on for Redis clients. With ?optional, an address in use is no error. An empty text turns that off.',
  ),
  flag(
    'redis-mode',
    '',
    'Member',
    'MODE',
    'Redis database 0: consistent, which converts its data for good, or always-writable. Default: as recorded, else the latter.',
  ),
  flag(
    'redis-maxmemory',
    '0',
    'Member',
    'SIZE',
    'Limit for the data of Redis clients, such as 512mb. 0: only the memory budget. CONFIG SET overrides it.',
  ),
  flag(
    'redis-maxmemory-policy',
    'noeviction',
    'Member',
    'POLICY',
    'Which keys are evicted at that limit, as in Redis: allkeys-lru, volatile-ttl and so on. CONFIG SET overrides it.',
  ),
  flag(
    'redis-copies',
    'all',
    'Member',
    'COUNT',
    'Members that keep each key of Redis clients: all, or a number from 2 to 9. It holds when all members have the same.',
  ),
  flag(
    'redis-write-copies',
    'one',
    'Member',
    'COUNT',
    'Members that have a write of a Redis client on disk before its reply: one, quorum, all or a number.',
  ),
  flag(
    'redis-read-copies',
    'one',
    'Member',
    'COUNT',
    'Members that are asked for the keys of a Redis command before it runs: one, quorum, all or a number.',
  ),
  flag(
    'redis-split-rule',
    'keep-all',
    'Member',
    'RULE',
    'Which sides of a split cluster serve Redis clients: keep-all, keep-majority or keep-oldest.',
  ),
  flag(
    'clock-error',
    '0s',
    'Member',
    'DURATION',
    'How far two clocks may differ, up to 1s. Replies to always-writable Redis writes wait so long, so that a later write wins.',
  ),
  flag(
    'webhook-allow-networks',
    '',
    'Running',
    'NETWORKS',
    'Networks that Redis MIGRATE may reach, and webhooks besides public addresses, such as 10.1.0.0/16,127.0.0.1/32.',
  ),
  flag('cert-file', '', 'Security', 'PATH', 'Certificate for client URLs that begin with https, in PEM.'),
  flag('key-file', '', 'Security', 'PATH', 'Key of that certificate, in PEM and not encrypted.'),
  flag(
    'trusted-ca-file',
    '',
    'Security',
    'PATH',
    'Certificates of authorities, in PEM. Clients at https URLs need a certificate from one of them.',
  ),
  flag(
    'client-cert-auth',
    'false',
    'Security',
    undefined,
    'The name in the certificate of a client is its user. Needs --trusted-ca-file.',
  ),
  flag('client-crl-file', '', 'Security', 'PATH', 'List of revoked certificates of clients, in PEM or DER.'),
  flag(
    'client-cert-allowed-hostname',
    '',
    'Security',
    'HOSTS',
    'Hosts, for one of which the certificates of clients must be valid.',
  ),
  flag(
    'auto-tls',
    'false',
    'Security',
    undefined,
    'Create a self-signed certificate for https URLs. Clients cannot verify it.',
  ),
  flag('peer-cert-file', '', 'Security', 'PATH', 'Certificate for peer URLs that begin with https, in PEM.'),
  flag('peer-key-file', '', 'Security', 'PATH', 'Key of that certificate, in PEM and not encrypted.'),
  flag(
    'peer-trusted-ca-file',
    '',
    'Security',
    'PATH',
    'Certificates of authorities, in PEM. All members need a certificate from one of them.',
  ),
  flag(
    'peer-client-cert-auth',
    'false',
    'Security',
    undefined,
    'Members that connect need a certificate. --peer-trusted-ca-file alone has the same effect.',
  ),
  flag(
    'peer-client-cert-file',
    '',
    'Security',
    'PATH',
    'Certificate to show when connecting to other members; default: --peer-cert-file.',
  ),
  flag('peer-client-key-file', '', 'Security', 'PATH', 'Key of that certificate.'),
  flag('peer-crl-file', '', 'Security', 'PATH', 'List of revoked certificates of members, in PEM or DER.'),
  flag(
    'peer-cert-allowed-cn',
    '',
    'Security',
    'NAMES',
    'Common names, of which the certificates of members must have one.',
  ),
  flag(
    'peer-cert-allowed-hostname',
    '',
    'Security',
    'HOSTS',
    'Hosts, for one of which the certificates of members must be valid.',
  ),
  flag(
    'peer-skip-client-san-verification',
    'false',
    'Security',
    undefined,
    'Members may connect from addresses that their certificates are not valid for.',
  ),
  flag(
    'peer-auto-tls',
    'false',
    'Security',
    undefined,
    'Create a self-signed certificate for peer URLs that begin with https. Members cannot verify each other.',
  ),
  flag('self-signed-cert-validity', '1', 'Security', 'YEARS', 'Validity of self-signed certificates.'),
  flag(
    'cipher-suites',
    '',
    'Security',
    'NAMES',
    'Allowed cipher suites of TLS 1.2, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.',
  ),
  flag('tls-min-version', 'TLS1.2', 'Security', 'TLS1.2|TLS1.3', 'Lowest version of TLS.'),
  flag('tls-max-version', '', 'Security', 'TLS1.2|TLS1.3', 'Highest version of TLS; default: TLS1.3.'),
  flag(
    'auth-token',
    'simple',
    'Security',
    'simple|jwt,...',
    'Tokens for users who log in. jwt,sign-method=RS256,priv-key=PATH,pub-key=PATH,ttl=5m signs them with these keys.',
  ),
  flag(
    'auth-token-ttl',
    '300',
    'Security',
    'SECONDS',
    'A simple token ends when it was not used for this time.',
  ),
  flag(
    'bcrypt-cost',
    '10',
    'Security',
    'NUMBER',
    'Work to hash a password: 4 to 31. Each step from 8 to 15 doubles it.',
  ),
  flag(
    'warning-unary-request-duration',
    '',
    'Running',
    'TIME',
    'Log calls that take longer, such as 300ms. Calls that stream are not measured.',
  ),
  flag(
    'enable-grpc-gateway',
    'true',
    'Running',
    undefined,
    'Serve the etcd API as JSON over HTTP, below /v3/ on the client URLs.',
  ),
  flag(
    'cors',
    '',
    'Security',
    'ORIGINS',
    'Web pages that may use the API from a browser, such as https://console.example.com. *: all.',
  ),
  flag(
    'host-whitelist',
    '*',
    'Security',
    'HOSTS',
    'Names of this server that HTTP clients without TLS may use, such as localhost,10.1.0.5. *: all.',
  ),
  flag('log-level', 'info', 'Running', 'debug|info|warn|error', 'Lowest level of log lines to write.'),
  flag(
    'log-outputs',
    'stderr',
    'Running',
    'OUTPUTS',
    'Where log lines go: stderr, stdout, or files by path.',
  ),
  flag(
    'auto-compaction-mode',
    'periodic',
    'Running',
    'periodic|revision',
    'Unit of the retention: a time, or a number of revisions.',
  ),
  flag(
    'auto-compaction-retention',
    '0',
    'Running',
    'TIME|COUNT',
    'History to keep: 5m, 2h, a plain number of hours, or a number of revisions. 0: keep all.',
  ),
  flag(
    'snapshot-count',
    '10000',
    'Speed and limits',
    'COUNT',
    'Minimum number of entries between snapshots.',
  ),
  flag('heartbeat-interval', '100', 'Speed and limits', 'MS', 'Time between heartbeats of the leader.'),
  flag(
    'election-timeout',
    '1000',
    'Speed and limits',
    'MS',
    'The members replace a silent leader after one to two times this time.',
  ),
  flag(
    'http2-library',
    'own',
    'Speed and limits',
    'own|node',
    "HTTP/2 implementation for clients: Quorate's own, or the one of Node (slower).",
  ),
  flag(
    'memory-budget',
    '75%',
    'Speed and limits',
    'SIZE|PERCENT',
    'Memory of this member: 4GiB, or a part of the machine or container. Near it, Redis writes get OOM.',
  ),
  flag(
    'disk-budget',
    '',
    'Speed and limits',
    'SIZE',
    'Size of the data directory, such as 100GiB; default: the whole disk. Near it, producers are refused.',
  ),
  flag(
    'quota-backend-bytes',
    '0',
    'Speed and limits',
    'BYTES',
    'Maximum size of the store. A full store accepts only deletions and compactions. 0 or less: no limit.',
  ),
  flag(
    'max-request-bytes',
    '1572864',
    'Speed and limits',
    'BYTES',
    'Maximum size of a client request. A write is limited to 8 MiB in any case.',
  ),
  flag('max-txn-ops', '128', 'Speed and limits', 'COUNT', 'Maximum number of operations in a transaction.'),
  flag(
    'max-concurrent-streams',
    '4096',
    'Speed and limits',
    'COUNT',
    'Maximum number of concurrent calls in one connection of a client. No more than 4096 are possible.',
  ),
  flag('max-learners', '1', 'Speed and limits', 'COUNT', 'Maximum number of learners in the cluster.'),
  flag(
    'watch-progress-notify-interval',
    '10m',
    'Speed and limits',
    'TIME',
    'Interval of progress notifications to idle watchers that requested them.',
  ),
  flag(
    'wal-segment-bytes',
    '67108864',
    'Speed and limits',
    'BYTES',
    'Size of one file of the write-ahead log.',
  ),
  flag(
    'snapshot-log-bytes',
    '67108864',
    'Speed and limits',
    'BYTES',
    'Take a snapshot only when the log since the last one is larger than this and than that snapshot.',
  ),
  flag(
    'unsafe-no-fsync',
    'false',
    'Speed and limits',
    undefined,
    'Has no effect: writes are always synced. Accepted because tools for etcd pass it.',
  ),
]

function flag(
  name: FlagName,
  fallback: string,
  section: FlagSpec['section'],
  value: string | undefined,
  help: string,
): FlagSpec {
  return { name, value, fallback, help, section }
}
