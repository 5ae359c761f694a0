import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import type { GrpcCall, GrpcMethod } from '../../net/grpc/index.ts'
import type { LoggedEntry } from '../../replication/groups/index.ts'
import {
  decodeLogRequest,
  encodeLogResponse,
  type LogEntry,
  type LogRequest,
  type LogResponse,
} from '../codec/index.ts'
import { type CommandDescription, describeCommand } from '../mvcc/index.ts'
import { requireRoot } from './method-rules.ts'
import { headerAt, localRules, unary } from './methods.ts'
import type { EtcdNode, ShownLog } from './node.ts'

const entriesDefault = 100
const entriesMax = 1_000
/** Limit for the size of a response. Its first entry is sent even if it is larger. */
const responseBytesMax = 1024 * 1024
/** Limits for the bytes of entries that one response reads, and that it reads before it yields to other work. */
const readBytesMax = 16 * 1024 * 1024
const stepBytes = 128 * 1024
const waitMsMax = 5_000

/** quorate.Log of docs/quorate.proto: the entries of the replicated log, for people. */
export function logService(node: EtcdNode): [string, GrpcMethod][] {
  return [['/quorate.Log/Read', unary(node, localRules, (bytes, call) => read(node, bytes, call))]]
}

async function read(node: EtcdNode, bytes: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const request = decodeLogRequest(bytes)
  const log = logOf(node, request)
  if (request.wait && request.first > 0) {
    await waitForEntry(log, request.first, call)
    // The client may have lost the role root during the wait.
    await requireRoot(node, call, true)
  }
  return encodeLogResponse(await responseTo(node, log, request, call))
}

/** Returns the log that the request names. Errors: `unimplemented`, `log-index-out-of-range`. */
function logOf({ group, readLog, redisLog }: EtcdNode, { redis }: LogRequest): ShownLog {
  if (readLog === undefined) throw new QuorateError('unimplemented', 'this member does not show its log')
  const log = redis ? redisLog?.() : { group, read: readLog, describe: describeCommand }
  if (log !== undefined) return log
  throw new QuorateError('log-index-out-of-range', 'this member has no log of consistent Redis databases yet')
}

/** Resolves when the entry is applied, or after a few seconds. */
async function waitForEntry({ group }: ShownLog, index: number, call: GrpcCall): Promise<void> {
  const timeoutMs = Math.min(waitMsMax, (call.timeoutMs ?? Number.POSITIVE_INFINITY) / 2)
  const isApplied = (): boolean => group.status().appliedIndex >= index
  await group.waitApplied(isApplied, { timeoutMs }).catch((error: unknown) => {
    if (!isQuorateError(error, 'revision-wait-timeout')) throw error
  })
}

async function responseTo(
  node: EtcdNode,
  log: ShownLog,
  request: LogRequest,
  call: GrpcCall,
): Promise<LogResponse> {
  const { group, core } = node
  const { firstIndex, durableIndex, commitIndex, appliedIndex, leader, term } = log.group.status()
  const limit = Math.min(Math.max(request.limit, 0) || entriesDefault, entriesMax)
  const wanted = request.first > 0 ? request.first : durableIndex - limit + 1
  const first = Math.max(wanted, firstIndex)
  const end = Math.min(first + limit, durableIndex + 1)
  return {
    header: { ...headerAt(node, core.revision), raftTerm: term },
    redis: request.redis,
    entries: await readEntries(node, log, { first, end, values: request.values }, call),
    firstIndex,
    lastIndex: durableIndex,
    commitIndex,
    appliedIndex,
    leader,
    leaderName: group.members().find(({ id }) => id === leader)?.name ?? '',
  }
}

async function readEntries(
  { time }: EtcdNode,
  { group, read: readLog, describe }: ShownLog,
  { first, end, values }: { readonly first: number; readonly end: number; readonly values: boolean },
  call: GrpcCall,
): Promise<readonly LogEntry[]> {
  const entries: LogEntry[] = []
  let responseBytes = 0
  let readBytes = 0
  for (let next = first; next < end && readBytes < readBytesMax && !call.isCancelled;) {
    let step: readonly LoggedEntry[]
    try {
      step = await readLog(next, end, stepBytes)
    } catch (error) {
      // A new leader has replaced the remaining entries.
      if (isQuorateError(error, 'log-index-out-of-range')) break
      if (!isQuorateError(error, 'log-released')) throw error
      // A snapshot has replaced these entries. A response has no gap, so it ends here or begins after them.
      if (entries.length > 0) break
      next = Math.max(next + 1, group.status().firstIndex)
      continue
    }
    for (const entry of step) {
      const described = describeEntry(entry, values, describe)
      responseBytes += sizeOf(described)
      if (responseBytes > responseBytesMax && entries.length > 0) return entries
      entries.push(described)
      readBytes += entry.size
    }
    next += step.length
    await time.yieldTurn()
  }
  return entries
}

/** Returns an entry as the API shows it. A command that this build cannot decode gets the kind `unknown`. */
export function describeEntry(
  entry: LoggedEntry,
  values: boolean,
  describe: ShownLog['describe'] = describeCommand,
): LogEntry {
  const { index, term, size, content } = entry
  const common = { index, term, size, timeMs: 0, text: '', changes: [] }
  if (content.kind === 'noop') return { ...common, kind: 'no-op', text: 'a leader begins its term' }
  if (content.kind === 'configuration') {
    const members = content.members.map(({ name, id, isLearner }) => {
      return `${name || `new member ${id.toString(16)}`}${isLearner ? ' (learner)' : ''}`
    })
    return { ...common, kind: 'configuration', text: members.join(', ') }
  }
  const { kind, text, changes } = descriptionOf(content.command, describe)
  return {
    ...common,
    kind,
    timeMs: content.timeMs,
    text,
    changes: changes.map((change) => ({ ...change, value: values ? change.value : undefined })),
  }
}

function descriptionOf(command: Uint8Array, describe: ShownLog['describe']): CommandDescription {
  try {
    return describe(command)
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { kind: 'unknown', text: error.message, changes: [] }
  }
}

function sizeOf({ text, changes }: LogEntry): number {
  return changes.reduce(
    (size, { key, rangeEnd, value }) => size + key.length + rangeEnd.length + (value?.length ?? 0) + 16,
    text.length + 64,
  )
}
