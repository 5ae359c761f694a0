import { type Steps, StringMap, stepsOf } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { readStreamsRequest } from '../commands/index.ts'
import type { Wish } from './blocking.ts'
import type { ConnectionCommand } from './command.ts'
import { type Replies, type ServedStore, startOn } from './contract.ts'
import type { Session } from './session.ts'

const noStream: Reply = { error: 'UNBLOCKED the stream key no longer exists' }

/** Commands that can wait for new entries of streams. src/redis/commands answers them without waiting, also in scripts. */
export const streamWaits: readonly (readonly [string, ConnectionCommand])[] = [
  ['XREAD', { arity: -4, run: (session, args) => read(session, ['XREAD', ...args]) }],
  ['XREADGROUP', { arity: -7, run: (session, args) => read(session, ['XREADGROUP', ...args]) }],
]

function* read(session: Session, args: readonly string[]): Steps<Replies> {
  const { store, blocking } = session.options
  const wish = yield* wishOf(store, args)
  return yield* wish === undefined ? stepsOf(startOn(store, args)) : blocking.take(wish, session)
}

/** Undefined for a request that does not wait, or is malformed. */
function* wishOf(store: ServedStore, args: readonly string[]): Steps<Wish | undefined> {
  const request = readStreamsRequest(args)
  if ('error' in request || request.blockMs === undefined) return undefined
  const { streams, blockMs } = request
  const streamsAt = args.length - 2 * streams.length
  const after = new StringMap<string>()
  for (const { key, after: id } of streams) {
    if (id !== '$' || !after.has(key)) after.set(key, id === '$' ? lastIdOf(store, key) : id)
    yield
  }
  return {
    keys: streams.map(({ key }) => key),
    type: 'stream',
    timeoutMs: blockMs,
    nothing: { noList: true },
    first: args,
    ...(request.reader !== undefined && { lost: noStream, group: request.reader.group }),
    take: (key) => [...args.slice(0, streamsAt), key, after.get(key) ?? ''],
  }
}

/** The id of the last entry: what comes after it is new. */
function lastIdOf(store: ServedStore, key: string): string {
  const found = store.execute(['XREVRANGE', key, '+', '-', 'COUNT', '1'])
  const [entry] = Array.isArray(found) ? found : []
  return Array.isArray(entry) ? `${entry[0]}` : '0'
}
