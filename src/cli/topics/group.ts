import { print } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  commitOffsets,
  committedOffsets,
  configureGroup,
  deleteGroup,
  describeGroup,
  describeShareGroup,
  groupLag,
  groupSettings,
  type KafkaClient,
  type Lag,
  listGroups,
  moveShareGroup,
  positionsAt,
  type ShareGroup,
} from '../../kafka/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { printJson, printTable } from '../shared/output.ts'
import { checkEmptyList } from './empty-list.ts'
import { shareLags, totalLags } from './group-lags.ts'
import { settingsOf } from './settings.ts'
import { parseStart, partitionsOf } from './start-position.ts'

export async function runList(client: KafkaClient, args: ClientArguments): Promise<void> {
  const groups = await listGroups(client)
  if (groups.length === 0) await checkEmptyList(client, args, 'group')
  const lags = await totalLags(
    client,
    groups.map(({ name }) => name),
  )
  const rows = groups.map(({ name, state }, i) => ({ name, state, lag: lags[i] }))
  if (args.isJson) for (const row of rows) printJson(row)
  else printTable(['GROUP', 'STATE', 'LAG'], rows.map(Object.values))
}

/** Shows the group's committed offsets and assignments, with the lag of each partition. */
export async function runDescribe(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the group')
  const group = await describeGroup(client, name)
  if (group === undefined) {
    const shared = await describeShareGroup(client, name)
    if (shared === undefined) throw new QuorateError('invalid-argument', `there is no group ${name}`)
    await printShareGroup(client, shared, args.isJson)
    return
  }
  const members = new Map(
    group.members.flatMap((member) => member.partitions.map((each) => [nameOf(each), member])),
  )
  const committed = await committedOffsets(client, name)
  const assigned = group.members.flatMap(({ partitions }) => partitions)
  const known = new Set([...committed, ...assigned].map(({ topic }) => topic))
  // Deleted topics are left out. A partition without a committed offset is shown, too.
  const topics = (await client.topics()).filter((topic) => known.has(topic.name))
  const partitions = topics.flatMap((topic) =>
    topic.partitions.map((_, partition) => ({ topic: topic.name, partition })),
  )
  const lags = await groupLag(client, name, partitions)
  const rows = lags.map((lag) => ({ ...lag, member: members.get(nameOf(lag)) }))
  if (args.isJson) {
    const shown = rows.map(({ member, ...lag }) => ({ ...lag, member: member?.id }))
    printJson({ name, state: group.state, members: group.members, partitions: shown })
    return
  }
  print(`group ${name}: ${group.state}, ${group.members.length} members\n`)
  printTable(
    ['TOPIC', 'PARTITION', 'COMMITTED', 'END', 'LAG', 'SECONDS', 'MEMBER'],
    rows.map(({ topic, partition, committed, end, records, seconds, member }) => [
      ...[topic, partition, committed, end, records],
      ...[seconds === undefined ? undefined : Math.round(seconds)],
      member === undefined ? undefined : `${member.clientId} ${member.host}`,
    ]),
  )
}

async function printShareGroup(client: KafkaClient, group: ShareGroup, isJson: boolean): Promise<void> {
  const partitions = await shareLags(client, group)
  if (isJson) {
    printJson({ ...group, partitions })
    return
  }
  const { name, state, members } = group
  print(`share group ${name}: ${state}, ${members.length} members\n`)
  printTable(['TOPIC', 'PARTITION', 'START', 'LAG'], partitions.map(Object.values))
}

/** Moves the committed offsets of a group without members. */
export async function runReset(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the group')
  const [topic, to] = [args.text('topic'), args.text('to')]
  if (topic === undefined || to === undefined)
    throw new QuorateError('flag-invalid', '--topic and --to are needed')
  const start = parseStart(to, client.time.wallMs())
  const partitions = await partitionsOf(client, topic, args.count('partition', 0))
  const positions = await positionsAt(client, partitions, start)
  const group = await describeGroup(client, name)
  if (group !== undefined && group.members.length > 0) {
    const text = `group ${name} has ${group.members.length} members; stop them first`
    throw new QuorateError('invalid-argument', text)
  }
  const isShared = group === undefined && (await describeShareGroup(client, name)) !== undefined
  if (isShared) await moveShareGroup(client, name, positions)
  else await commitOffsets(client, name, positions)
  if (args.isJson) for (const position of positions) printJson({ group: name, ...position })
  else printTable(['TOPIC', 'PARTITION', 'COMMITTED'], positions.map(Object.values))
}

/** Changes the settings of a group, which need not exist yet, and shows those that differ from the defaults. */
export async function runConfigure(client: KafkaClient, args: ClientArguments): Promise<void> {
  const [name = '', ...settings] = args.names
  const changes = new Map<string, string | undefined>(settingsOf(settings))
  for (const setting of args.texts('default')) changes.set(setting, undefined)
  if (name === '' || name.includes('='))
    throw new QuorateError('flag-invalid', 'the name of the group is missing')
  if (changes.size === 0)
    throw new QuorateError('flag-invalid', 'nothing to change: give NAME=VALUE or --default NAME')
  await configureGroup(client, name, changes)
  const [all = []] = await groupSettings(client, [name])
  const own = all
    .filter(({ isOwn }) => isOwn)
    .map((setting) => [setting.name, setting.value ?? null] as const)
  if (args.isJson) printJson({ name, configuration: Object.fromEntries(own) })
  else
    print([`group ${name}`, ...own.map(([key, value]) => `  ${key}=${value ?? '(secret)'}`), ''].join('\n'))
}

export async function runDelete(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the group')
  await deleteGroup(client, name)
  if (args.isJson) printJson({ name, isDeleted: true })
  else print(`deleted group ${name}\n`)
}

function nameOf({ topic, partition }: Pick<Lag, 'topic' | 'partition'>): string {
  return `${topic}-${partition}`
}
