import { finish, type Steps, StringMap, stepsOf } from '../../../base/util/index.ts'
import type { Reply } from '../../codec/index.ts'
import {
  type BlockingOperation,
  noGroupToRead,
  parseIndex,
  readStreamsRequest,
  withoutBlockOption,
} from '../../commands/index.ts'
import type { Call, Context } from '../clients/index.ts'
import { type Database, type Replies, Request } from '../requests/index.ts'

/** The longest WAIT, also for a timeout of 0. */
export const waitMsMax = 3_600_000

/** Runs a blocking pop, XREAD or XREADGROUP. */
export function* runBlockingCommand(call: Call, request: Request, context: Context): Steps<Replies> {
  const { args, command } = request
  const operation = command.server?.parsePop?.(args.slice(1)) ?? (yield* parseStreamRead(call, args))
  if (operation === undefined) return [yield* stepsOf(call.start(request))]
  return 'error' in operation
    ? [operation]
    : yield* call.engine.blocking.take(operation, call, context === 'toplevel' ? request : undefined)
}

/** WAIT and WAITAOF. They differ only in their form, because a replica syncs each write before it acknowledges it. */
export function waitForReplicas(call: Call, request: Request, context: Context): Replies {
  const wanted = readReplicaCount(request)
  if (typeof wanted === 'object') return [wanted]
  const limitMs = parseIndex(request.args.at(-1) ?? '')
  if (limitMs === undefined) return [{ error: 'ERR timeout is not an integer or out of range' }]
  if (limitMs < 0) return [{ error: 'ERR timeout is negative' }]
  const waitMs = context === 'toplevel' ? Math.min(limitMs || waitMsMax, waitMsMax) : 0
  const found = call.engine.peers.waitForReplicas(Math.max(0, wanted), waitMs, call.waiter.gone)
  return typeof found === 'number'
    ? [waitReply(request, found)]
    : found.then((count) => [waitReply(request, count)])
}

/** Returns the reply to WAIT or WAITAOF when `replicaCount` replicas have the writes. */
function waitReply({ command }: Request, replicaCount: number): Reply {
  return command.name === 'WAIT' ? replicaCount : [1, replicaCount]
}

function readReplicaCount({ command, args }: Request): number | { readonly error: string } {
  const first = parseIndex(args[1] ?? '')
  if (first === undefined) return { error: 'ERR value is not an integer or out of range' }
  if (command.name === 'WAIT') return first
  if (first !== 0 && first !== 1) return { error: 'ERR value is out of range, value must between 0 and 1' }
  const count = parseIndex(args[2] ?? '') ?? -1
  return count < 0 ? { error: 'ERR value is out of range, must be positive' } : count
}

/** Returns the blocking operation of XREAD or XREADGROUP. Undefined if the request has no BLOCK option or is malformed. */
function* parseStreamRead(database: Database, args: readonly string[]): Steps<BlockingOperation | undefined> {
  const read = readStreamsRequest(args)
  if ('error' in read || read.blockMs === undefined) return undefined
  const { streams, blockMs, reader, claimIdleMs } = read
  const streamsAt = args.length - 2 * streams.length
  const after = new StringMap<string>()
  for (const { key, after: id } of streams) {
    if (id !== '$' || !after.has(key)) after.set(key, id === '$' ? lastIdOf(database, key) : id)
    yield
  }
  return {
    keys: streams.map(({ key }) => key),
    type: 'stream',
    timeoutMs: blockMs,
    timeoutReply: { noList: true },
    // The first read of a consumer counts as its attempt, even if it finds nothing.
    probe: reader === undefined ? args : withoutBlockOption(args),
    ...(reader !== undefined && ofConsumer(reader.group, claimIdleMs)),
    take: (key) => [...args.slice(0, streamsAt), key, after.get(key) ?? ''],
  }
}

function ofConsumer(
  group: string,
  claimIdleMs: number | undefined,
): Pick<BlockingOperation, 'deletedReply' | 'group' | 'poll'> {
  // The idle time of CLAIM is part of `group`, because a consumer that claims can find something where another one has not.
  const common = {
    deletedReply: (key: string) => noGroupToRead(key, group),
    group: `${claimIdleMs ?? ''} ${group}`,
  }
  if (claimIdleMs === undefined) return common
  return { ...common, poll: (key) => ['XPENDING', key, group, 'IDLE', `${claimIdleMs}`, '-', '+', '1'] }
}

function lastIdOf(database: Database, key: string): string {
  const found = finish(database.start(new Request(['XREVRANGE', key, '+', '-', 'COUNT', '1'])))
  const [entry] = Array.isArray(found) ? found : []
  return Array.isArray(entry) ? `${entry[0]}` : '0'
}
