import { filterInSteps, mapInSteps, type Steps, sortInSteps } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { decodeConsumer, type StreamConsumer, type StreamGroup } from '../structures/index.ts'
import { type Command, errors } from './command.ts'
import type { Keyspace } from './keyspace.ts'
import { parseIndex } from './numbers.ts'
import { itemsOf } from './pages.ts'
import { entriesIn, showEntry } from './stream.ts'
import { noGroupFor } from './stream-group-commands.ts'
import { countsOf, findGroup, groupState, lagOf, showDeliveryCount } from './stream-groups.ts'
import { describeIdempotency } from './stream-idempotency.ts'
import { firstId, lastId, showId } from './stream-ids.ts'
import { type SubcommandRow, withHelp } from './subcommands.ts'

const subcommands: readonly SubcommandRow[] = [
  [4, 'CONSUMERS <key> <group>', 'Describes the consumers of a group.'],
  [3, 'GROUPS <key>', 'Describes the groups of a stream.'],
  [-3, 'STREAM <key> [FULL [COUNT <count>]]', 'Describes a stream.'],
]

export const streamInformation: Readonly<Record<string, Command>> = {
  XINFO: {
    group: 'stream',
    arity: -2,
    flags: ['unreplicated'],
    subcommands,
    keys: [2, 2, 1],
    type: 'stream',
    run: withHelp('XINFO', subcommands, describe),
  },
}

/** How many entries and deliveries XINFO STREAM FULL shows by default. */
const shownCountDefault = 10

function* describe(keyspace: Keyspace, [what = '', key, ...options]: readonly string[]): Steps<Reply> {
  const name = what.toLowerCase()
  if (!/^(stream|groups|consumers)$/.test(name))
    return { error: `ERR unknown subcommand '${what}'. Try XINFO HELP.` }
  const isWrong = name === 'groups' ? options.length > 0 : name === 'consumers' && options.length !== 1
  if (key === undefined || isWrong)
    return { error: `ERR wrong number of arguments for 'xinfo|${name}' command` }
  if (keyspace.typeOf(key) === undefined) return errors.noKey
  if (name === 'groups') return yield* describeGroups(keyspace, key)
  const [option] = options
  if (name === 'consumers') return yield* describeConsumers(keyspace, key, option as string)
  if (option === undefined) return describeStream(keyspace, key)
  const [, countName = 'COUNT', count = `${shownCountDefault}`] = options
  if (!/^full$/i.test(option) || !/^count$/i.test(countName) || !/^(1|3)$/.test(`${options.length}`)) {
    return { error: `ERR unknown subcommand or wrong number of arguments for '${what}'. Try XINFO HELP.` }
  }
  const countMax = parseIndex(count)
  if (countMax === undefined) return errors.notInteger
  return yield* describeAll(
    keyspace,
    key,
    countMax < 0 ? shownCountDefault : countMax || Number.POSITIVE_INFINITY,
  )
}

function describeStream(keyspace: Keyspace, key: string): Reply {
  const entries = keyspace.entries(key)
  const [first, last] = [entries.at(0), entries.at(entries.count - 1)]
  return {
    map: [
      ...headOf(keyspace, key),
      ...['groups', keyspace.groups(key).size],
      ...['first-entry', first === undefined ? null : showEntry(first)],
      ...['last-entry', last === undefined ? null : showEntry(last)],
    ],
  }
}

function headOf(keyspace: Keyspace, key: string): readonly Reply[] {
  const stream = countsOf(keyspace, key)
  // Quorate has no radix tree, but clients expect these numbers.
  const nodeCount = Math.ceil(stream.count / 100)
  return [
    ...['length', stream.count],
    ...['radix-tree-keys', nodeCount],
    ...['radix-tree-nodes', nodeCount + 1],
    ...['last-generated-id', showId(stream.lastId)],
    ...['max-deleted-entry-id', showId(stream.deletedId)],
    ...['entries-added', stream.addedCount],
    ...['recorded-first-entry-id', showId(stream.firstEntry)],
    ...describeIdempotency(keyspace, key),
  ]
}

export function* describeGroups(keyspace: Keyspace, key: string, countMax?: number): Steps<Reply> {
  const stream = countsOf(keyspace, key)
  return yield* mapInSteps((yield* groupsOf(keyspace, key)).slice(0, countMax), ([name, group]) => {
    const state = groupState(group)
    return {
      map: [
        ...['name', name],
        ...['consumers', group.consumers.size],
        ...['pending', group.deliveries.count],
        ...['last-delivered-id', showId(state.lastId)],
        ...['entries-read', state.readCount ?? null],
        ...['lag', lagOf(stream, state) ?? null],
      ],
    }
  })
}

function* describeConsumers(keyspace: Keyspace, key: string, group: string): Steps<Reply> {
  const found = findGroup(keyspace, { key, group })
  if (found === undefined) return noGroupFor({ key, group })
  return yield* mapInSteps(yield* consumersOf(found), ([name, { value, deliveries }]) => {
    const { seenMs, activeMs } = decodeConsumer(value)
    return {
      map: [
        ...['name', name],
        ...['pending', deliveries.count],
        ...['idle', Math.max(0, keyspace.nowMs - seenMs)],
        ...['inactive', activeMs === undefined ? -1 : Math.max(0, keyspace.nowMs - activeMs)],
      ],
    }
  })
}

/** XINFO STREAM FULL. */
function* describeAll(keyspace: Keyspace, key: string, countMax: number): Steps<Reply> {
  const stream = countsOf(keyspace, key)
  const groups: Reply[] = []
  for (const [name, group] of yield* groupsOf(keyspace, key)) {
    const state = groupState(group)
    const pending = yield* mapInSteps(
      itemsOf(group.deliveries, 0, countMax),
      ({ id, consumer, atMs, count }) => [showId(id), consumer, atMs, showDeliveryCount(count)],
    )
    const consumers = yield* mapInSteps(yield* consumersOf(group), ([consumer, { value, deliveries }]) => ({
      map: [
        ...['name', consumer],
        ...['seen-time', decodeConsumer(value).seenMs],
        ...['active-time', decodeConsumer(value).activeMs ?? -1],
        ...['pel-count', deliveries.count],
        ...[
          'pending',
          deliveries
            .slice(0, countMax)
            .map(({ id, atMs, count }) => [showId(id), atMs, showDeliveryCount(count)]),
        ],
      ],
    }))
    groups.push({
      map: [
        ...['name', name],
        ...['last-delivered-id', showId(state.lastId)],
        ...['entries-read', state.readCount ?? null],
        ...['lag', lagOf(stream, state) ?? null],
        ...['pel-count', group.deliveries.count],
        ...['pending', pending],
        ...['consumers', consumers],
      ],
    })
  }
  const entries = yield* mapInSteps(
    entriesIn(keyspace, key, { first: firstId, last: lastId, countMax }),
    showEntry,
  )
  return { map: [...headOf(keyspace, key), 'entries', entries, 'groups', groups] }
}

function* groupsOf(keyspace: Keyspace, key: string): Steps<readonly (readonly [string, StreamGroup])[]> {
  return yield* sortInSteps(
    yield* filterInSteps(keyspace.groups(key), ([, { value }]) => value !== undefined),
    byName,
  )
}

function consumersOf({ consumers }: StreamGroup): Steps<(readonly [string, StreamConsumer])[]> {
  return sortInSteps([...consumers], byName)
}

function byName([one]: readonly [string, unknown], [other]: readonly [string, unknown]): number {
  return one < other ? -1 : 1
}
