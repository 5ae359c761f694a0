import { print, printMessage } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  type ClusterTopic,
  configureTopic,
  createTopic,
  deleteTopic,
  findOffsets,
  type KafkaClient,
  offsetAt,
  setPartitionCount,
  topicConfiguration,
} from '../../kafka/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { printJson, printLine, printTable } from '../shared/output.ts'
import { checkEmptyList } from './empty-list.ts'
import { settingsOf } from './settings.ts'

export async function runList(client: KafkaClient, args: ClientArguments): Promise<void> {
  const topics = await client.topics()
  if (topics.length === 0) await checkEmptyList(client, args, 'topic')
  const rows = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.length,
    replicas: partitions[0]?.replicas.length ?? 0,
  }))
  if (args.isJson) for (const row of rows) printJson(row)
  else printTable(['TOPIC', 'PARTITIONS', 'REPLICAS'], rows.map(Object.values))
}

export async function runCreate(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the topic')
  const outcome = await createTopic(client, {
    name,
    partitions: args.count('partitions', 1),
    replicas: args.count('replicas', 1),
    configuration: settingsOf(args.texts('config')),
  })
  if (outcome === 'found')
    printMessage('quorate: a response was lost, and the topic exists now; check its settings\n')
  await describe(client, args, name)
}

export async function runDescribe(client: KafkaClient, args: ClientArguments): Promise<void> {
  await describe(client, args, args.name('the topic'))
}

export async function runDelete(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the topic')
  await deleteTopic(client, name)
  if (args.isJson) printJson({ name, isDeleted: true })
  else print(`deleted topic ${name}\n`)
}

export async function runConfigure(client: KafkaClient, args: ClientArguments): Promise<void> {
  const [name = '', ...settings] = args.names
  const changes = new Map<string, string | undefined>(settingsOf(settings))
  for (const setting of args.texts('default')) changes.set(setting, undefined)
  const partitions = args.count('partitions', 1)
  if (name === '' || name.includes('='))
    throw new QuorateError('flag-invalid', 'the name of the topic is missing')
  if (changes.size === 0 && partitions === undefined) {
    const text = 'nothing to change: give NAME=VALUE, --default NAME or --partitions'
    throw new QuorateError('flag-invalid', text)
  }
  if (changes.size > 0) await configureTopic(client, name, changes)
  if (partitions !== undefined) await setPartitionCount(client, name, partitions)
  await describe(client, args, name)
}

async function describe(client: KafkaClient, args: ClientArguments, name: string): Promise<void> {
  const [topic] = await client.topics([name])
  if (topic === undefined) throw new QuorateError('topic-not-found', `there is no topic ${name}`)
  const [partitions, settings] = await Promise.all([
    describePartitions(client, topic),
    topicConfiguration(client, name),
  ])
  const own = settings.filter(({ isOwn }) => isOwn)
  if (args.isJson) {
    const configuration = Object.fromEntries(own.map((setting) => [setting.name, setting.value]))
    printJson({ name, configuration, partitions })
    return
  }
  print(`topic ${name}\n`)
  for (const setting of own) printLine(`  ${setting.name}=${setting.value}`)
  printTable(
    ['PARTITION', 'LEADER', 'START', 'END', 'REPLICAS', 'IN SYNC'],
    partitions.map(({ partition, leader, start, end, replicas, inSync }) => [
      ...[partition, leader, start, end],
      ...[replicas.join(','), inSync.join(',')],
    ]),
  )
  // The addresses are shown because broker ids match neither the names of the nodes nor their order.
  const ids = [...new Set(partitions.flatMap(({ replicas }) => replicas))].sort((one, other) => one - other)
  if (ids.length > 1)
    printLine(
      `brokers: ${ids.map((id) => `${id} ${client.brokerAddress(id) ?? 'not available'}`).join(', ')}`,
    )
}

async function describePartitions(client: KafkaClient, { name, partitions }: ClusterTopic) {
  const all = partitions.map((_, partition) => ({ topic: name, partition }))
  // A partition without a leader must not hide the others.
  const led = all.filter(({ partition }) => partitions[partition]?.leader !== undefined)
  const [starts, ends] = await Promise.all([
    findOffsets(client, led, offsetAt.start),
    findOffsets(client, led, offsetAt.end),
  ])
  return partitions.map(({ leader, replicas, inSync }, partition) => {
    const i = led.findIndex((each) => each.partition === partition)
    return { partition, leader, start: starts[i], end: ends[i], replicas, inSync }
  })
}
