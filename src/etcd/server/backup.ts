import { concatBytes, emptyBytes, QuorateError } from '../../base/util/index.ts'
import type { GrpcCall, GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeOpenBackupRequest,
  decodeReadBackupRequest,
  decodeRedisBackupRequest,
  decodeRestoreCommand,
  decodeRestoreQueueRequest,
  decodeRestoreTopicRequest,
  encodeOpenBackupResponse,
  encodeReadBackupResponse,
  encodeRedisBackupResponse,
  encodeRestoreQueueResponse,
  encodeRestoreTopicResponse,
} from '../codec/index.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { requireRoot, rootCheck } from './method-rules.ts'
import { localRules, streaming, unary, waitOptions, writeRules } from './methods.ts'
import type { EtcdNode, OpenBackup } from './node.ts'
import { type ResponseStream, serverStreaming } from './response-stream.ts'
import { blobsOf } from './snapshot-stream.ts'

const messageBytes = 512 * 1024

/** quorate.Backup of docs/quorate.proto: topics and Redis data for `quorate backup`. */
export function backupService(node: EtcdNode, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const method = (serve: Parameters<typeof serverStreaming>[0]): GrpcMethod =>
    streaming(node, localRules, monitor, serverStreaming(serve))
  return [
    [
      '/quorate.Backup/Open',
      { ...method((request, responses) => open(node, request, responses)), isEndless: true },
    ],
    ['/quorate.Backup/Read', method((request, responses) => read(node, request, responses))],
    ['/quorate.Backup/Redis', method((request, responses) => sendRedis(node, request, responses))],
    [
      '/quorate.Backup/RestoreTopic',
      unary(node, writeRules, (request, call) => restoreTopic(node, request, call)),
    ],
    [
      '/quorate.Backup/RestoreQueue',
      unary(node, writeRules, (request, call) => restoreQueue(node, request, call)),
    ],
  ]
}

type Topics = NonNullable<EtcdNode['topicBackups']>

function topicsOf({ topicBackups }: EtcdNode): Topics {
  if (topicBackups === undefined) throw new QuorateError('unimplemented', 'this member has no topics')
  return topicBackups
}

/** Sends the keys if requested, then the state of all topics, whose records stay readable until the client ends the call. */
async function open(node: EtcdNode, request: Uint8Array, responses: ResponseStream): Promise<void> {
  const { cutsKeys } = decodeOpenBackupRequest(request)
  await requireRoot(node, responses.call)
  const checkRoot = rootCheck(node, responses.call)
  const topics = topicsOf(node)
  const { timeoutMs } = waitOptions(node, responses.call)
  const {
    lines: state,
    keys,
    close,
  } = await (cutsKeys ? topics.cut(timeoutMs, () => !responses.isClosed) : topics.open(timeoutMs))
  try {
    if (keys !== undefined) await sendKeys(node, keys, responses, checkRoot)
    let lines: Uint8Array[] = []
    let bytes = 0
    const send = async (): Promise<void> => {
      checkRoot()
      await responses.send(
        encodeOpenBackupResponse({ rows: concatBytes(lines), keys: emptyBytes, revision: 0 }),
      )
      lines = []
      bytes = 0
      await node.time.yieldTurn()
    }
    for (const line of state) {
      lines.push(line)
      bytes += line.length
      if (bytes >= messageBytes) await send()
      if (responses.isClosed) return
    }
    await send()
    if (!responses.isClosed) await new Promise<void>((resolve) => responses.whenClosed(resolve))
  } finally {
    close()
  }
}

async function sendKeys(
  node: EtcdNode,
  { download, revision }: NonNullable<OpenBackup['keys']>,
  responses: ResponseStream,
  checkRoot: () => void,
): Promise<void> {
  try {
    for await (const { blob } of blobsOf(node, download)) {
      if (responses.isClosed) return
      checkRoot()
      await responses.send(encodeOpenBackupResponse({ rows: emptyBytes, keys: blob, revision }))
    }
  } finally {
    download.close()
  }
}

async function read(node: EtcdNode, request: Uint8Array, responses: ResponseStream): Promise<void> {
  const { partition, offset, end } = decodeReadBackupRequest(request)
  await requireRoot(node, responses.call)
  const topics = topicsOf(node)
  const checkRoot = rootCheck(node, responses.call)
  for (let next = offset; !responses.isClosed;) {
    const part = await topics.read(partition, { offset: next, end, bytesMax: messageBytes })
    // The topic was deleted. The client notices, because the stream ends without a message that has `complete`.
    if (part === undefined) return
    checkRoot()
    next = part.next
    const { start } = part
    const complete = next >= end
    await responses.send(encodeReadBackupResponse({ batches: concatBytes(part.batches), start, complete }))
    if (complete) return
  }
}

async function sendRedis(node: EtcdNode, request: Uint8Array, responses: ResponseStream): Promise<void> {
  const { acceptsImage } = decodeRedisBackupRequest(request)
  await requireRoot(node, responses.call)
  if (node.redisBackup === undefined) throw new QuorateError('unimplemented', 'this member has no Redis data')
  const checkRoot = rootCheck(node, responses.call)
  for await (const part of node.redisBackup(acceptsImage)) {
    if (responses.isClosed) return
    checkRoot()
    await responses.send(encodeRedisBackupResponse(part))
  }
}

async function restoreTopic(node: EtcdNode, request: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const { step, batches } = decodeRestoreTopicRequest(request)
  if (node.restoreTopic === undefined) throw new QuorateError('unimplemented', 'this member has no topics')
  const json = await node.restoreTopic(step, batches, waitOptions(node, call).timeoutMs)
  return encodeRestoreTopicResponse({ json })
}

async function restoreQueue(node: EtcdNode, request: Uint8Array, call: GrpcCall): Promise<Uint8Array> {
  const step = decodeRestoreCommand(decodeRestoreQueueRequest(request).step)
  if (node.jobs === undefined) throw new QuorateError('unimplemented', 'this member has no job queues')
  return encodeRestoreQueueResponse(
    await node.jobs.restore({ timeoutMs: waitOptions(node, call).timeoutMs }, step),
  )
}
