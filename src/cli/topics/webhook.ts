import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { sleep } from '../../base/io/index.ts'
import { print, printMessage } from '../../base/terminal/index.ts'
import { isQuorateError, messageOf, QuorateError } from '../../base/util/index.ts'
import {
  commitOffsets,
  committedOffsets,
  configureGroup,
  deleteGroup,
  describeGroup,
  findOffsets,
  groupSettings,
  type KafkaClient,
  listGroups,
  offsetAt,
  positionsAt,
} from '../../kafka/client/index.ts'
import {
  deadLetterTopic,
  readLostCount,
  readProgress,
  secretFromKey,
  secretsProblem,
  urlProblem,
  webhookNameProblem,
} from '../../kafka/webhook-rules/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { printJson, printLine, printTable } from '../shared/output.ts'
import { checkEmptyList } from './empty-list.ts'
import { settingsOf } from './settings.ts'
import { parseStart, partitionsOf } from './start-position.ts'

const secretBytes = 32
const pollMs = 100

type Settings = ReadonlyMap<string, string | undefined>

/** The delivery backlog of a webhook in one partition. */
interface PartitionState {
  readonly topic: string
  readonly partition: number
  /** The offset of the next event to deliver. */
  readonly next: number
  readonly end: number
  readonly lag: number
  /** Failed attempts to deliver the next event. */
  readonly attempts: number
  /** The error of the last attempt, and how many events are lost. */
  readonly problem: string | undefined
}

/** Returns when the servers have begun to deliver. If they do not, the webhook is removed again. */
export async function runCreate(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the webhook')
  const [topic, url] = [args.text('topic'), args.text('url')]
  if (topic === undefined || url === undefined)
    throw new QuorateError('flag-invalid', '--topic and --url are needed')
  const problem = webhookNameProblem(name) ?? problemOf('--url', urlProblem(url))
  if (problem !== undefined) throw new QuorateError('flag-invalid', problem)
  const start = parseStart(args.text('from') ?? 'end', client.time.wallMs())
  const given = secretFromFile(args)
  const secret = given ?? secretFromKey(randomBytes(secretBytes))
  const positions = await positionsAt(client, await partitionsOf(client, topic), start)
  const known = await ownSettings(client, name)
  if (known.has('webhook.url'))
    throw new QuorateError('invalid-argument', `there is a webhook ${name} already`)
  await checkUnused(client, name)
  // The webhook starts paused, so that nothing is delivered before its group has its offsets.
  const settings = [
    ...settingsOf(args.texts('config')),
    ['webhook.topic', topic],
    ['webhook.url', url],
    ['webhook.secret', secret],
    ['webhook.state', 'paused'],
  ] as const
  await configureGroup(client, name, new Map(settings))
  await commitOffsets(client, name, positions)
  await configureGroup(client, name, new Map([['webhook.state', undefined]]))
  const refusal = await firstProblem(client, name, positions.length)
  if (refusal !== undefined) {
    await remove(client, name)
    throw new QuorateError('invalid-argument', `the webhook was not created: ${refusal}`)
  }
  await describe(client, args, name, given === undefined ? secret : undefined)
}

export async function runList(client: KafkaClient, args: ClientArguments): Promise<void> {
  const groups = (await listGroups(client)).map((group) => group.name)
  if (groups.length === 0) await checkEmptyList(client, args, 'webhook')
  const settings = groups.length === 0 ? [] : await groupSettings(client, groups)
  const topics = new Set((await client.topics()).map((topic) => topic.name))
  const rows = []
  for (const [i, name] of groups.entries()) {
    const values = new Map(settings[i]?.map((each) => [each.name, each.value]))
    const [url = '', topic = '', state] = ['url', 'topic', 'state'].map(
      (each) => values.get(`webhook.${each}`) ?? '',
    )
    if (url === '') continue
    const problem = topics.has(topic)
      ? (await partitionStates(client, name, topic)).find((each) => each.problem !== undefined)?.problem
      : `there is no topic ${topic}`
    rows.push({ name, state, topic, url, problem })
  }
  if (args.isJson) for (const row of rows) printJson(row)
  else
    printTable(
      ['WEBHOOK', 'STATE', 'TOPIC', 'URL', 'PROBLEM'],
      rows.map((row) => [row.name, row.state, row.topic, row.url, row.problem]),
    )
}

export async function runDescribe(client: KafkaClient, args: ClientArguments): Promise<void> {
  await describe(client, args, args.name('the webhook'))
}

export async function runConfigure(client: KafkaClient, args: ClientArguments): Promise<void> {
  const [name = '', ...texts] = args.names
  const changes = new Map<string, string | undefined>(settingsOf(texts))
  for (const setting of args.texts('default')) changes.set(setting, undefined)
  const secret = secretFromFile(args)
  if (secret !== undefined) changes.set('webhook.secret', secret)
  if (changes.size === 0)
    throw new QuorateError(
      'flag-invalid',
      'nothing to change: give NAME=VALUE, --default NAME or --secret-file',
    )
  await webhookSettings(client, name)
  await configureGroup(client, name, changes)
  await describe(client, args, name)
}

/** Pauses a webhook, and waits until no server delivers for it, so that its group can be reset. */
export async function runPause(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the webhook')
  await webhookSettings(client, name)
  await configureGroup(client, name, new Map([['webhook.state', 'paused']]))
  for (const group of await groupsOf(client, name)) await withoutMembers(client, group)
  printState(args, name, 'paused')
}

export async function runResume(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the webhook')
  await webhookSettings(client, name)
  await configureGroup(client, name, new Map([['webhook.state', undefined]]))
  printState(args, name, 'running')
}

/** Redelivers the current dead letters. */
export async function runReplay(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the webhook')
  const state = (await webhookSettings(client, name)).get('webhook.state') ?? 'running'
  if (state !== 'running')
    throw new QuorateError('invalid-argument', `webhook ${name} is ${state}; resume it first`)
  const partitions = await partitionStates(client, deadLetterTopic(name), deadLetterTopic(name))
  const count = partitions.reduce((sum, { lag }) => sum + lag, 0)
  const ends = partitions.map(({ end }) => end).join(',')
  if (count > 0) await configureGroup(client, name, new Map([['webhook.replay.ends', ends]]))
  if (args.isJson) printJson({ name, replayed: count })
  else print(`dead letters of webhook ${name} that are delivered again: ${count}\n`)
}

/** Deletes a webhook. Its dead letters stay. */
export async function runDelete(client: KafkaClient, args: ClientArguments): Promise<void> {
  const name = args.name('the webhook')
  await webhookSettings(client, name)
  await remove(client, name)
  if (args.isJson) printJson({ name, isDeleted: true })
  else print(`deleted webhook ${name}\n`)
}

// ---- what several commands need --------------------------------------------------------------------------------

async function describe(
  client: KafkaClient,
  args: ClientArguments,
  name: string,
  newSecret?: string,
): Promise<void> {
  const settings = await webhookSettings(client, name)
  const deadLetters = deadLetterTopic(name)
  const [partitions, dead] = await Promise.all([
    partitionStates(client, name, settings.get('webhook.topic') ?? ''),
    // A missing permission for the dead letters is no error: the webhook works without it, and a new secret is shown only here.
    partitionStates(client, deadLetters, deadLetters).catch((error: unknown) => {
      if (!isQuorateError(error, 'permission-denied')) throw error
      printMessage(`quorate: dead letters are not shown: ${error.message}\n`)
      return []
    }),
  ])
  const state = settings.get('webhook.state') ?? 'running'
  const inner = ['webhook.state', 'webhook.replay.ends']
  const configuration = [...settings].filter(([setting]) => !inner.includes(setting))
  if (args.isJson) {
    const secret = newSecret === undefined ? {} : { secret: newSecret }
    printJson({
      name,
      state,
      configuration: Object.fromEntries(configuration),
      ...secret,
      partitions,
      deadLetters: dead,
    })
    return
  }
  print(`webhook ${name}: ${state}\n`)
  for (const [setting, value] of configuration) printLine(`  ${setting}=${value ?? '(hidden)'}`)
  if (newSecret !== undefined) print(`  the secret, which is not shown again: ${newSecret}\n`)
  printTable(
    ['TOPIC', 'PARTITION', 'NEXT', 'END', 'LAG', 'FAILED', 'PROBLEM'],
    [...partitions, ...dead].map(Object.values),
  )
}

/** The settings that differ from the defaults. A secret has no value. */
async function ownSettings(client: KafkaClient, name: string): Promise<Settings> {
  const [settings = []] = await groupSettings(client, [name])
  return new Map(settings.filter(({ isOwn }) => isOwn).map((each) => [each.name, each.value]))
}

/** Returns the settings of a webhook. Error: `invalid-argument` if there is no such webhook. */
async function webhookSettings(client: KafkaClient, name: string): Promise<Settings> {
  const settings = await ownSettings(client, name)
  if (settings.has('webhook.url')) return settings
  throw new QuorateError('invalid-argument', `there is no webhook ${name}`)
}

/** Returns the backlog of a group in each partition of a topic, or an empty list if there is no such topic. */
async function partitionStates(
  client: KafkaClient,
  group: string,
  topic: string,
): Promise<readonly PartitionState[]> {
  const partitions = await partitionsOf(client, topic).catch((error: unknown) => {
    if (isQuorateError(error, 'topic-not-found')) return []
    throw error
  })
  if (partitions.length === 0) return []
  const [committed, starts, ends] = await Promise.all([
    committedOffsets(client, group),
    findOffsets(client, partitions, offsetAt.start),
    findOffsets(client, partitions, offsetAt.end),
  ])
  return partitions.map(({ partition }, i) => {
    const last = committed.find((each) => each.topic === topic && each.partition === partition)
    const [next, end] = [Math.max(last?.offset ?? 0, starts[i] ?? 0), ends[i] ?? 0]
    const { attempts = 0, problem = '' } = readProgress(last?.metadata ?? '') ?? {}
    const lag = Math.max(0, end - next)
    const lostCount = readLostCount(last, next)
    const loss = lostCount === 0 ? '' : `events that were deleted before their delivery: ${lostCount}`
    const problems = [problem, loss].filter(Boolean).join('; ')
    return { topic, partition, next, end, lag, attempts, problem: problems || undefined }
  })
}

/** Waits until the servers have validated the endpoint. Returns their reason to refuse it. */
async function firstProblem(
  client: KafkaClient,
  name: string,
  partitionCount: number,
): Promise<string | undefined> {
  const deadlineMs = client.time.monotonicMs() + client.timeoutMs
  while (client.time.monotonicMs() < deadlineMs) {
    const offsets = await committedOffsets(client, name)
    const seen = offsets.flatMap(({ metadata = '' }) => readProgress(metadata) ?? [])
    const refused = seen.find(({ problem }) => problem !== '')
    if (refused !== undefined || seen.length >= partitionCount) return refused?.problem
    await sleep(client.time, pollMs)
  }
  return 'no server has begun to deliver for it'
}

async function remove(client: KafkaClient, name: string): Promise<void> {
  const settings = await ownSettings(client, name)
  const own = [...settings.keys()].filter((setting) => setting.startsWith('webhook.'))
  await configureGroup(client, name, new Map(own.map((setting) => [setting, undefined])))
  for (const group of await groupsOf(client, name)) {
    await withoutMembers(client, group)
    if ((await describeGroup(client, group)) !== undefined) await deleteGroup(client, group)
  }
}

/** Returns the consumer group of the webhook, and the group of its replays if the user may see that. */
async function groupsOf(client: KafkaClient, name: string): Promise<readonly string[]> {
  try {
    await describeGroup(client, deadLetterTopic(name))
    return [name, deadLetterTopic(name)]
  } catch (error) {
    if (!isQuorateError(error, 'permission-denied')) throw error
    return [name]
  }
}

async function checkUnused(client: KafkaClient, group: string): Promise<void> {
  const { members = [] } = (await describeGroup(client, group)) ?? {}
  if (members.length === 0) return
  const text = `the consumer group ${group} has ${members.length} members, so no webhook can have this name`
  throw new QuorateError('invalid-argument', text)
}

/** Resolves when the servers have left the group. */
async function withoutMembers(client: KafkaClient, group: string): Promise<void> {
  const deadlineMs = client.time.monotonicMs() + client.timeoutMs
  while (client.time.monotonicMs() < deadlineMs) {
    const { members = [] } = (await describeGroup(client, group)) ?? {}
    if (members.length === 0) return
    await sleep(client.time, pollMs)
  }
  throw new QuorateError('timeout', `group ${group} still has members`)
}

/** The secrets in a file, one a line. */
function secretFromFile(args: ClientArguments): string | undefined {
  const path = args.text('secret-file')
  if (path === undefined) return undefined
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    throw new QuorateError('flag-invalid', `--secret-file: ${messageOf(error)}`)
  }
  const secrets = text.split(/\s+/).filter((secret) => secret !== '')
  const problem = problemOf('--secret-file', secretsProblem(secrets.join(',')))
  if (problem !== undefined) throw new QuorateError('flag-invalid', problem)
  return secrets.join(',')
}

function problemOf(flag: string, problem: string | undefined): string | undefined {
  return problem && `${flag}: ${problem}`
}

function printState(args: ClientArguments, name: string, state: string): void {
  if (args.isJson) printJson({ name, state })
  else print(`webhook ${name}: ${state}\n`)
}
