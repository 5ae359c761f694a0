import type { ServerResponse } from 'node:http'
import { QuorateError } from '../../base/util/index.ts'
import {
  deleteGroup,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type ReadOptions,
} from '../../kafka/client/index.ts'
import { type RegistryCall, RegistryRequests } from '../../schemas/client/index.ts'
import { moveGroup } from './group-changes.ts'
import { groupNames, pageOf, readGroup, readGroups } from './group-reader.ts'
import { listRequest, namesMax, numberOf, searchedText } from './query-values.ts'
import { searchedParts } from './record-match.ts'
import { parsePlaces, type ScanRequest, scanRecords } from './record-scan.ts'
import { RecordSchemas } from './record-schemas.ts'
import { readSubject } from './schema-reader.ts'
import { mergedPartitionsMax, type NamesReport, type RecordsReport } from './topic-data.ts'
import { readTopics, userTopics } from './topic-reader.ts'

/** Who has sent a request to the console. */
interface Visitor {
  readonly token: string | undefined
  /** Its IP address. */
  readonly host: string
}

export interface TopicSource {
  /** A client of this server for one request, with the permissions of the visitor. Error: a GrpcError without a needed token. */
  connect(visitor: Visitor): KafkaClient
  /** The schema registry, with the permissions of the same user. */
  registry(visitor: Visitor): RegistryCall
  readonly decompress: ReadOptions['decompress']
}

type Route = (
  client: KafkaClient,
  query: URLSearchParams,
  source: TopicSource,
  registry: RegistryCall,
) => Promise<unknown>

const recordsDefault = 50
const recordsMax = 1_000
/** Limits the concurrent scans, because each holds records in memory. */
const scansMax = 8
/** Limits the concurrent requests, because each has connections to the brokers, which other clients need too. */
const requestsMax = 64

const requestCounts = new WeakMap<TopicSource, number>()
const scanCounts = new WeakMap<TopicSource, number>()

export const kafkaRoutes: ReadonlyMap<string, Route> = new Map<string, Route>([
  [
    '/page/topics',
    (client, query) =>
      readTopics(client, {
        ...listRequest(query, Number.POSITIVE_INFINITY),
        selected: query.get('selected') ?? undefined,
      }),
  ],
  ['/page/topics/names', async (client, query) => namesOf(await userTopics(client), query)],
  ['/page/groups', (client, query) => readGroups(client, listRequest(query, namesMax))],
  ['/page/groups/names', async (client, query) => namesOf(await groupNames(client), query)],
  ['/page/group', (client, query) => readGroup(client, query.get('group') ?? '')],
  [
    '/page/scan',
    (client, query, source, registry) => {
      const schemas = query.has('schemas') ? new RecordSchemas(registry, client.time) : undefined
      return scan(client, { ...scanRequest(query), schemas }, source)
    },
  ],
  ['/page/records', readPartition],
  [
    '/page/schemas/names',
    registryRoute(async (registry, query) => namesOf(named(await registry.subjects()), query)),
  ],
  [
    '/page/schema',
    registryRoute((registry, query) =>
      readSubject(registry, {
        subject: query.get('subject') ?? '',
        version: numberOf(query, 'version'),
        other: numberOf(query, 'other'),
      }),
    ),
  ],
  [
    '/page/groups/move',
    (client, query) =>
      moveGroup(client, {
        group: query.get('group') ?? '',
        topic: query.get('topic') ?? '',
        to: query.get('to') ?? '',
      }),
  ],
  ['/page/groups/delete', (client, query) => deleteGroup(client, query.get('group') ?? '')],
])

/** Runs a route with a client of its own, which is closed when the browser no longer waits. Error: `overloaded`. */
export async function askKafka(
  source: TopicSource,
  route: Route,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<unknown> {
  const { headers, socket } = response.req
  const visitor = {
    token: headers.authorization?.replace(/^Bearer +/i, ''),
    host: socket.remoteAddress ?? '',
  }
  const count = (change: number): void =>
    void requestCounts.set(source, (requestCounts.get(source) ?? 0) + change)
  if (requestCounts.get(source) === requestsMax)
    throw new QuorateError('overloaded', 'Too many consoles read topics at this node. Try again.')
  const client = source.connect(visitor)
  response.once('close', () => client.close())
  count(1)
  try {
    return (await route(client, query, source, source.registry(visitor))) ?? {}
  } finally {
    count(-1)
    client.close()
  }
}

/** Makes a route that reads the schema registry. It retries nothing, because the page asks again by itself. */
function registryRoute(
  work: (registry: RegistryRequests, query: URLSearchParams) => Promise<unknown>,
): Route {
  return ({ time }, query, _, registry) =>
    work(new RegistryRequests({ call: registry, time, timeoutMs: 0 }), query)
}

async function scan(
  client: KafkaClient,
  request: ScanRequest,
  source: TopicSource,
): ReturnType<typeof scanRecords> {
  const count = (change: number): void => void scanCounts.set(source, (scanCounts.get(source) ?? 0) + change)
  if (scanCounts.get(source) === scansMax)
    throw new QuorateError('overloaded', `This node runs ${scansMax} searches already. Try again.`)
  count(1)
  return await scanRecords(client, request, source.decompress).finally(() => count(-1))
}

/** Records of one partition in their order: from the offset `from` on, or the newest ones. */
async function readPartition(
  client: KafkaClient,
  query: URLSearchParams,
  source: TopicSource,
): Promise<RecordsReport> {
  const lenient = (name: string): number => Math.max(Math.floor(Number(query.get(name))) || 0, 0)
  const place = { topic: query.get('topic') ?? '', partition: lenient('partition') }
  const limit = Math.min(lenient('limit') || recordsDefault, recordsMax)
  const [start = 0] = await findOffsets(client, [place], offsetAt.start)
  const [end = 0] = await findOffsets(client, [place], offsetAt.end)
  const request = {
    topic: place.topic,
    first: place.partition,
    count: 1,
    isBackward: false,
    places: [],
    text: '',
    limit,
    start: { offset: query.has('from') ? lenient('from') : end - limit },
    part: 'all' as const,
  }
  const { records, skipped } = await scan(client, request, source)
  if (skipped[0] !== undefined) throw new QuorateError('no-leader', skipped[0].reason)
  return { start, end, records }
}

function named(names: readonly string[]): { readonly name: string }[] {
  return names.map((name) => ({ name }))
}

function namesOf(items: readonly { readonly name: string }[], query: URLSearchParams): NamesReport {
  const { page, total } = pageOf(items, listRequest(query, namesMax))
  return { names: page.map(({ name }) => name), total }
}

function scanRequest(query: URLSearchParams): ScanRequest {
  const [offset, timeMs] = [numberOf(query, 'offset'), numberOf(query, 'time')]
  const part = searchedParts.find((each) => each === (query.get('in') ?? 'all'))
  const places = parsePlaces(query.get('next') ?? '')
  if (part === undefined)
    throw new QuorateError('invalid-argument', `"in" is one of ${searchedParts.join(', ')}.`)
  if (places === undefined) throw new QuorateError('invalid-argument', '"next" comes from no response.')
  return {
    topic: query.get('topic') ?? '',
    text: searchedText(query, 'text'),
    part,
    places,
    first: numberOf(query, 'first') ?? 0,
    count: numberOf(query, 'count') ?? mergedPartitionsMax,
    isBackward: query.has('backward'),
    start: offset !== undefined ? { offset } : timeMs !== undefined ? { timeMs } : undefined,
    limit: Math.min(numberOf(query, 'limit') || recordsDefault, recordsMax),
  }
}
