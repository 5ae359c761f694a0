import { eachInSteps, mapInSteps, type Steps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import type { StreamConsumer, StreamEntry, StreamGroup } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { allKeys, newConsumers } from './event-rules.ts'
import type { Args } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { entriesIn, findEntry, showEachOnce } from './stream.ts'
import { deliver } from './stream-claims.ts'
import {
  afterEntry,
  countsOf,
  findGroup,
  type GroupName,
  groupState,
  saveGroup,
  touchConsumer,
} from './stream-groups.ts'
import { lastId, nextId, noId, readId, showId } from './stream-ids.ts'
import { readStreamsRequest, type StreamsRequest } from './stream-requests.ts'

const reading = {
  group: 'stream',
  flags: ['queue'],
  keys: undefined,
  hasMovableKeys: true,
  findKeys,
  withTimeout: (args: Args, timeoutMs: number) => args.with(blockOptionAt(args) + 1, `${timeoutMs}`),
} as const

/** They reply at once. `redis/server` implements BLOCK. */
export const streamReads: Readonly<Record<string, Command>> = {
  XREAD: { ...reading, arity: -4, run: (keyspace, args) => readStreams(keyspace, ['XREAD', ...args]) },
  XREADGROUP: {
    ...reading,
    arity: -7,
    keyFlags: ['RW access update'],
    isWrite: true,
    mayGrow: false,
    merge: 'none',
    events: { keys: allKeys, probes: consumersOfRead, events: newConsumers },
    run: (keyspace, args) => readStreams(keyspace, ['XREADGROUP', ...args]),
  },
}

/** A request can repeat a stream very often. No client could read a reply with more entries than this. */
const entryCountMax = 1_100_000

type Show = (entry: StreamEntry) => Reply
type Reader = NonNullable<StreamsRequest['reader']>

const nothing: Reply = { noList: true }
const onlyOfGroups: Refusal = {
  error:
    'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
}
const notOfGroups: Refusal = {
  error:
    'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by ' +
    'specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.',
}

function* readStreams(keyspace: Keyspace, args: readonly string[]): Steps<Reply> {
  const request = readStreamsRequest(args)
  if ('error' in request) return request
  const { streams, reader, blockMs } = request
  for (const { key, after } of streams) {
    const refusal = refusalOf(keyspace, key, after, reader)
    if (refusal !== undefined) return refusal
    yield
  }
  if (reader !== undefined && !keyspace.isOnlyWriter) return errors.noStreams
  const [found, show] = [[] as Reply[], showEachOnce()]
  let count = 0
  for (const stream of streams) {
    if (count > entryCountMax) break
    const entries = yield* reader === undefined
      ? mapInSteps(entriesAfter(keyspace, stream, request), show)
      : readForGroup(keyspace, stream, { ...request, reader }, show)
    count += entries.length
    // A read of the pending entries lists its stream even if there are none.
    const isHistory = reader !== undefined && stream.after !== '>'
    if (entries.length > 0 || isHistory) found.push(stream.key, entries)
    yield
  }
  if (found.length > 0) return { named: found }
  return blockMs !== undefined && !keyspace.isOnlyWriter ? errors.noStreams : nothing
}

function refusalOf(
  keyspace: Keyspace,
  key: string,
  after: string,
  reader: Reader | undefined,
): Refusal | undefined {
  if ((keyspace.typeOf(key) ?? 'stream') !== 'stream') return errors.wrongType
  if (reader !== undefined && findGroup(keyspace, { key, group: reader.group }) === undefined) {
    return {
      error: `NOGROUP No such key '${key}' or consumer group '${reader.group}' in XREADGROUP with GROUP option`,
    }
  }
  if (after === '$') return reader === undefined ? undefined : notOfGroups
  if (after === '>') return reader === undefined ? onlyOfGroups : undefined
  return readId(after) === undefined ? noId : undefined
}

type Stream = StreamsRequest['streams'][number]

function entriesAfter(
  keyspace: Keyspace,
  { key, after }: Stream,
  { countMax }: StreamsRequest,
): readonly StreamEntry[] {
  // All entries so far are older than `$`.
  const first = after === '$' ? undefined : nextId(readId(after) ?? lastId)
  if (first === undefined) return []
  return entriesIn(keyspace, key, { first, last: lastId, countMax: countMax || Number.POSITIVE_INFINITY })
}

function* readForGroup(
  keyspace: Keyspace,
  stream: Stream,
  request: StreamsRequest & { readonly reader: Reader },
  show: Show,
): Steps<readonly Reply[]> {
  const { group, consumer } = request.reader
  const name = { key: stream.key, group }
  const found = findGroup(keyspace, name) as StreamGroup
  if (stream.after !== '>') {
    touchConsumer(keyspace, name, consumer)
    return yield* readAgain(keyspace, name, found.consumers.get(consumer), { ...stream, ...request }, show)
  }
  let state = groupState(found)
  const entries = entriesAfter(keyspace, { key: stream.key, after: showId(state.lastId) }, request)
  // Must change nothing: a blocked consumer retries after each change.
  if (entries.length === 0) return []
  touchConsumer(keyspace, name, consumer)
  const counts = countsOf(keyspace, stream.key)
  yield* eachInSteps(entries, ({ id }) => {
    state = afterEntry(counts, state, id)
    if (!request.isAcknowledged) deliver(keyspace, name, { id, consumer, atMs: keyspace.nowMs, count: 1 })
  })
  saveGroup(keyspace, name, state)
  return yield* mapInSteps(entries, show)
}

/** The consumer's pending entries. */
function* readAgain(
  keyspace: Keyspace,
  name: GroupName,
  consumer: StreamConsumer | undefined,
  { after, countMax }: Stream & StreamsRequest,
  show: Show,
): Steps<readonly Reply[]> {
  const first = nextId(readId(after) ?? lastId)
  if (consumer === undefined || first === undefined) return []
  const at = consumer.deliveries.countBefore(({ id }) => id < first)
  const deliveries = consumer.deliveries.slice(at, countMax === 0 ? Number.POSITIVE_INFINITY : at + countMax)
  return yield* mapInSteps(deliveries, (delivery) => {
    const entry = findEntry(keyspace, name.key, delivery.id)
    // Its consumer can still acknowledge it.
    if (entry === undefined) return [showId(delivery.id), nothing]
    deliver(keyspace, name, { ...delivery, atMs: keyspace.nowMs, count: delivery.count + 1 })
    return show(entry)
  })
}

function findKeys(args: Args): Args | undefined {
  const request = readStreamsRequest(args)
  return 'error' in request ? undefined : request.streams.map(({ key }) => key)
}

function consumersOfRead(args: Args): readonly Args[] {
  const request = readStreamsRequest(args)
  if ('error' in request) return []
  return request.streams.map(({ key }) => ['XINFO', 'CONSUMERS', key, request.reader?.group ?? ''])
}

/** The last one counts. A group, a consumer or a stream may have the name of an option. */
function blockOptionAt(args: readonly string[]): number {
  let found = 0
  for (let at = 1; !/^streams$/i.test(args[at] ?? 'streams'); ) {
    const option = (args[at] ?? '').toUpperCase()
    if (option === 'BLOCK') found = at
    at += option === 'NOACK' ? 1 : option === 'GROUP' ? 3 : 2
  }
  return found
}
