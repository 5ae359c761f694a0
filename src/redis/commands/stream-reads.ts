import { eachInSteps, mapInSteps, type Steps, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { deliveryAt, type StreamConsumer, type StreamEntry, type StreamGroup } from '../structures/index.ts'
import { type Command, errors, type Refusal } from './command.ts'
import { allKeys, newConsumers } from './event-rules.ts'
import type { Args } from './facts.ts'
import type { Keyspace } from './keyspace.ts'
import { collectForReply, sliceInSteps } from './pages.ts'
import { replyTooLarge } from './reply-list.ts'
import { entriesIn, findEntry, ShownEntries } from './stream.ts'
import { claimIdle, deliver, saveDelivery } from './stream-claims.ts'
import {
  afterEntry,
  countsOf,
  findGroup,
  type GroupName,
  groupState,
  noteAttempt,
  saveGroup,
  showDeliveryCount,
} from './stream-groups.ts'
import { firstId, lastId, nextId, noId, readId, showId } from './stream-ids.ts'
import { readStreamsRequest, type StreamsRequest } from './stream-requests.ts'

const reading = {
  group: 'stream',
  flags: ['queue'],
  keys: undefined,
  hasMovableKeys: true,
  findKeys,
  withTimeout: (args: Args, timeoutMs: number) =>
    args.with((blockOptionsAt(args).at(-1) ?? 0) + 1, `${timeoutMs}`),
} as const

/** XREAD and XREADGROUP. Here they always reply at once; `redis/server` implements BLOCK. */
export const streamReads: Readonly<Record<string, Command>> = {
  XREAD: { ...reading, arity: -4, run: (keyspace, args) => readStreams(keyspace, ['XREAD', ...args]) },
  XREADGROUP: {
    ...reading,
    arity: -7,
    // The flags are those of Redis, although the command changes the group.
    keyFlags: ['RO access'],
    isWrite: true,
    mayGrow: false,
    merge: 'none',
    events: { keys: allKeys, probes: consumersOfRead, events: newConsumers },
    run: (keyspace, args) => readStreams(keyspace, ['XREADGROUP', ...args]),
  },
}

/** A read stops after this many entries. A request can repeat a stream very often, and no client could read a longer reply. */
const entryCountMax = 1_100_000

type Show = (entry: StreamEntry) => readonly Reply[]
type Reader = NonNullable<StreamsRequest['reader']>
type GroupRequest = StreamsRequest & { readonly reader: Reader }

const nothing: Reply = { noList: true }
const onlyOfGroups: Refusal = {
  error:
    'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
}

function notOfGroups(id: string): Refusal {
  return {
    error:
      `ERR The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by ` +
      `specifying a proper ID, or use the > ID to get new messages. The ${id} ID would just return an empty result set.`,
  }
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
  const [found, shown] = [[] as Reply[], new ShownEntries()]
  let count = 0
  for (const stream of streams) {
    if (count > entryCountMax) break
    const entries = yield* reader === undefined
      ? readAfter(keyspace, stream, request, shown.show)
      : readForGroup(keyspace, stream, { ...request, reader }, shown.show)
    if ('error' in entries || shown.isFull) return replyTooLarge
    // With BLOCK, this is the retry of a blocked consumer.
    // A retry follows each change, so one without entries must not make a change.
    if (reader !== undefined && (blockMs === undefined || entries.length > 0))
      noteAttempt(keyspace, { key: stream.key, group: reader.group }, reader.consumer)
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
  if (reader !== undefined && findGroup(keyspace, { key, group: reader.group }) === undefined)
    return noGroupToRead(key, reader.group)
  if (after === '$' || after === '+') return reader === undefined ? undefined : notOfGroups(after)
  if (after === '>') return reader === undefined ? onlyOfGroups : undefined
  return readId(after) === undefined ? noId : undefined
}

export function noGroupToRead(key: string, group: string): Refusal {
  return {
    error: `NOGROUP No such key '${key}' or consumer group '${group}' in XREADGROUP with GROUP option`,
  }
}

type Stream = StreamsRequest['streams'][number]

function* readAfter(
  keyspace: Keyspace,
  stream: Stream,
  request: StreamsRequest,
  show: Show,
): Steps<readonly Reply[] | Refusal> {
  const entries = yield* collectForReply(entriesAfter(keyspace, stream, request), sizeOfEntry)
  return 'error' in entries ? entries : yield* mapInSteps(entries, show)
}

function sizeOfEntry({ value }: StreamEntry): number {
  return value.length
}

function entriesAfter(
  keyspace: Keyspace,
  { key, after }: Stream,
  { countMax }: StreamsRequest,
): Iterable<StreamEntry> {
  if (after === '+')
    return entriesIn(keyspace, key, { first: firstId, last: lastId, countMax: 1, isReverse: true })
  // All entries so far are older than `$`.
  const first = after === '$' ? undefined : nextId(readId(after) ?? lastId)
  if (first === undefined) return []
  return entriesIn(keyspace, key, { first, last: lastId, countMax: countMax || Number.POSITIVE_INFINITY })
}

function* readForGroup(
  keyspace: Keyspace,
  stream: Stream,
  request: GroupRequest,
  show: Show,
): Steps<readonly Reply[] | Refusal> {
  const { group, consumer } = request.reader
  const name = { key: stream.key, group }
  if (stream.after !== '>') {
    const found = findGroup(keyspace, name) as StreamGroup
    return yield* readAgain(keyspace, name, found.consumers.get(consumer), { ...stream, ...request }, show)
  }
  const { claimIdleMs: idleMs } = request
  if (idleMs === undefined) return yield* readNew(keyspace, name, request, show)
  // With CLAIM, each entry is followed by its idle time and the number of its earlier deliveries.
  const countMax = request.countMax || Number.POSITIVE_INFINITY
  const claims = yield* claimIdle(keyspace, name, { consumer, idleMs, countMax })
  const claimed = yield* mapInSteps(
    claims,
    (claim): Reply => [...show(claim.entry), claim.idleMs, showDeliveryCount(claim.count)],
  )
  if (claimed.length === countMax) return claimed
  const rest = { ...request, countMax: countMax - claimed.length }
  const added = yield* readNew(keyspace, name, rest, (entry) => [...show(entry), 0, 0])
  return 'error' in added ? added : claimed.concat(added)
}

/** The entries that the group has not delivered yet. */
function* readNew(
  keyspace: Keyspace,
  name: GroupName,
  request: GroupRequest,
  show: Show,
): Steps<readonly Reply[] | Refusal> {
  const { consumer } = request.reader
  let state = groupState(findGroup(keyspace, name) as StreamGroup)
  const stream = { key: name.key, after: showId(state.lastId) }
  const entries = yield* collectForReply(entriesAfter(keyspace, stream, request), sizeOfEntry)
  if ('error' in entries) return entries
  if (entries.length === 0) return []
  const counts = countsOf(keyspace, name.key)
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
  const at = consumer.deliveries.rankOf(deliveryAt(first))
  const end = countMax === 0 ? consumer.deliveries.count : at + countMax
  const deliveries = yield* stepsOf(sliceInSteps(consumer.deliveries, at, end))
  return yield* mapInSteps(deliveries, (delivery) => {
    const entry = findEntry(keyspace, name.key, delivery.id)
    // A deleted entry is listed without its fields, so that its consumer can still acknowledge it.
    if (entry === undefined) return [showId(delivery.id), nothing]
    saveDelivery(keyspace, name, { ...delivery, atMs: keyspace.nowMs, count: delivery.count + 1 })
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

export function withoutBlockOption(args: Args): Args {
  const places = new Set(blockOptionsAt(args))
  return args.filter((_, at) => !places.has(at) && !places.has(at - 1))
}

/**
 * Returns the positions of the BLOCK options, of which the last counts. It skips the values of options, because a group, a
 * consumer or a stream may have the name of an option.
 */
function blockOptionsAt(args: Args): readonly number[] {
  const found: number[] = []
  for (let at = 1; !/^streams$/i.test(args[at] ?? 'streams');) {
    const option = (args[at] ?? '').toUpperCase()
    if (option === 'BLOCK') found.push(at)
    at += option === 'NOACK' ? 1 : option === 'GROUP' ? 3 : 2
  }
  return found
}
