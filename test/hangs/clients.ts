// The real clients: how each is installed and started, and what is promised to each of its lanes.
import { execFileSync } from 'node:child_process'
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compileJava, kafkaVersion, mavenClassPath } from '../../bench/kafka-java.ts'
import { installClients } from '../clients/redis/install.ts'
import type { LogRules, Rules } from './checks.ts'

export interface Client {
  readonly name: string
  readonly protocol: 'kafka' | 'redis' | 'etcd'
  /** By their names, which are also those of their keys. A Kafka lane is TOPIC/PARTITION. */
  readonly lanes: Readonly<Record<string, Rules>>
  /** Installs into an empty directory, and returns a command. Its further arguments are the file for events and the hosts. */
  install(directory: string): string[]
}

const partitions = [0, 1, 2]
const programs = join(import.meta.dirname, 'programs')

const idempotent: LogRules = {
  kind: 'log',
  order: 'always',
  mayRepeat: false,
  mayFail: false,
  reader: 'consumer',
}
const list: LogRules = {
  kind: 'log',
  order: 'unless-delayed',
  mayRepeat: true,
  mayFail: true,
  reader: 'none',
}
const value: Rules = { kind: 'value' }
/** Each failover can prolong a TTL by half a second. */
const ttl: Rules = { kind: 'expiry', ttlMs: 2_000, lateMsMax: 2_000, restartsAfterFault: false }
/** An election may follow the end of a fault, and the new leader adds an election timeout. */
const lease: Rules = { kind: 'expiry', ttlMs: 2_000, lateMsMax: 10_000, restartsAfterFault: true }

export const clients: readonly Client[] = [
  {
    name: 'java',
    protocol: 'kafka',
    lanes: {
      ...topic('java-idempotent', idempotent),
      ...topic('java-impatient', idempotent),
      ...topic('java-transactions', idempotent),
      ...topic('java-plain', { ...list, reader: 'consumer' }),
      ...topic('java-queue', { ...idempotent, reader: 'share' }),
    },
    install(directory) {
      const artifacts = [`org.apache.kafka:kafka-clients:${kafkaVersion}`, 'org.slf4j:slf4j-simple:1.7.36']
      const main = compileJava(
        mavenClassPath('kafka-clients', artifacts),
        join(programs, 'Hangs.java'),
        directory,
      )
      return ['java', '-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', ...main]
    },
  },
  {
    name: 'librdkafka',
    protocol: 'kafka',
    lanes: {
      ...topic('librdkafka-idempotent', idempotent),
      ...topic('librdkafka-transactions', idempotent),
      ...topic('librdkafka-plain', { ...list, order: 'none', reader: 'consumer' }),
    },
    install: (directory) => installPython(directory, 'confluent-kafka==2.16.2', 'librdkafka.py'),
  },
  {
    name: 'ioredis',
    protocol: 'redis',
    lanes: {
      'ioredis-list': list,
      'ioredis-pipeline': { ...list, ordersByReplies: true },
      'ioredis-value': value,
      'ioredis-ttl': ttl,
    },
    install(directory) {
      const file = join(installClients(directory), 'programs', 'hangs.mjs')
      copyFileSync(join(programs, 'ioredis.mjs'), file)
      return [process.execPath, file]
    },
  },
  {
    name: 'redis-py',
    protocol: 'redis',
    lanes: {
      'redis-py-list': list,
      'redis-py-value': value,
      'redis-py-ttl': ttl,
      'redis-py-balanced': list,
      'redis-py-balanced-retries': list,
    },
    install: (directory) => installPython(directory, 'redis==8.2.1', 'redis_py.py'),
  },
  {
    name: 'etcd-go',
    protocol: 'etcd',
    lanes: {
      'etcd-go-history': { ...list, mayRepeat: false, reader: 'watcher' },
      'etcd-go-value': value,
      'etcd-go-lease': lease,
    },
    install(directory) {
      copyFileSync(join(programs, 'etcd.go'), join(directory, 'main.go'))
      writeFileSync(
        join(directory, 'go.mod'),
        'module hangs\ngo 1.27\nrequire go.etcd.io/etcd/client/v3 v3.7.5\n',
      )
      execFileSync('go', ['build', '-mod=mod', '-o', 'client', '.'], { cwd: directory })
      return [join(directory, 'client')]
    },
  },
]

/** The commands of Quorate that must run before the client. A share group has the name of its topic. */
export function preparationOf({ protocol, lanes }: Client): string[][] {
  return Object.entries(lanes).flatMap(([lane, rules]) => {
    const [name = '', partition] = lane.split('/')
    if (protocol !== 'kafka' || rules.kind !== 'log' || partition !== '0') return []
    const create = ['topic', 'create', name, `--partitions=${partitions.length}`]
    if (rules.reader !== 'share') return [create]
    return [create, ['group', 'configure', name, 'share.auto.offset.reset=earliest']]
  })
}

function topic(name: string, rules: Rules): Record<string, Rules> {
  return Object.fromEntries(partitions.map((partition) => [`${name}/${partition}`, rules]))
}

function installPython(directory: string, requirement: string, program: string): string[] {
  execFileSync('pip', ['install', '-q', '--root-user-action=ignore', requirement, '--target', directory])
  return ['env', `PYTHONPATH=${directory}`, 'python3', '-B', join(programs, program)]
}
