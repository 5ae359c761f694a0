/** Reads the parts of a backup from one member, as its client. */
import { emptyBytes, formatId, isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import {
  decodeOpenBackupResponse,
  decodeRangeResponse,
  decodeReadBackupResponse,
  decodeRedisBackupResponse,
  decodeSnapshotResponse,
  encodeOpenBackupRequest,
  encodeRangeRequest,
  encodeReadBackupRequest,
  encodeRedisBackupRequest,
  plainRangeRequest,
} from '../../etcd/codec/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import type { ClusterSource, CutPart, SavedCluster } from '../../server/backup/files/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { callMember, connectMember, endpointsOf } from '../shared/member-flags.ts'

/** Finds a member that serves linearizable reads, and returns it as the source of a backup. Errors: those of the client. */
export async function findCluster(args: ClientArguments): Promise<SavedCluster> {
  const beganMs = Date.now()
  const { address, cluster } = await findMember(args)
  return { source: connectingSource(() => connectMember(args, { address })), cluster, beganMs }
}

export function sourceOf(client: Pick<MemberClient, 'responses'>): Required<ClusterSource> {
  async function* open(cutsKeys: boolean): AsyncGenerator<CutPart, void, void> {
    const request = encodeOpenBackupRequest({ cutsKeys })
    for await (const message of client.responses('/quorate.Backup/Open', request, true))
      yield decodeOpenBackupResponse(message)
  }
  return {
    async *keys() {
      for await (const message of client.responses('/etcdserverpb.Maintenance/Snapshot', emptyBytes))
        yield decodeSnapshotResponse(message).blob
    },
    async *open() {
      for await (const { rows } of open(false)) yield rows
    },
    cut: () => open(true),
    async *read(partition, offset, end) {
      const request = encodeReadBackupRequest({ partition, offset, end })
      for await (const message of client.responses('/quorate.Backup/Read', request))
        yield decodeReadBackupResponse(message)
    },
    async *redis() {
      const request = encodeRedisBackupRequest({ acceptsImage: true })
      for await (const message of client.responses('/quorate.Backup/Redis', request))
        yield decodeRedisBackupResponse(message)
    },
  }
}

/**
 * Gives each part a new connection, because the last one may have been idle for long. Partitions are read on the connection that
 * opened the topics: if that is lost, the member compacts again, so the reads must fail.
 */
function connectingSource(connect: () => MemberClient): ClusterSource {
  let newest: MemberClient | undefined
  async function* part<Item>(
    read: (source: Required<ClusterSource>) => AsyncIterable<Item>,
  ): AsyncGenerator<Item, void, void> {
    const client = connect()
    newest = client
    try {
      yield* read(sourceOf(client))
    } catch (error) {
      throw isQuorateError(error, 'unimplemented') ? unsupportedError(error) : error
    } finally {
      client.close()
    }
  }
  return {
    keys: () => part((source) => source.keys()),
    open: () => part((source) => source.open()),
    cut: () => part((source) => source.cut()),
    read: (...range) => readLoggedIn(present(newest, 'the topics are open'), range),
    redis: () => part((source) => source.redis()),
  }
}

/** Reads a partition. The token can expire during a long backup, so a read that has not begun is retried with a new one. */
async function* readLoggedIn(
  client: MemberClient,
  range: Parameters<ClusterSource['read']>,
): ReturnType<ClusterSource['read']> {
  let hasBegun = false
  try {
    for await (const part of sourceOf(client).read(...range)) {
      hasBegun = true
      yield part
    }
  } catch (error) {
    const isExpired = isQuorateError(error) && error.message.includes('etcdserver: invalid auth token')
    if (hasBegun || !isExpired) throw error
    client.dropToken()
    yield* sourceOf(client).read(...range)
  }
}

/** Finds the first endpoint that serves a linearizable read, and therefore has all acknowledged keys. */
async function findMember(args: ClientArguments): Promise<{ address: string; cluster: string }> {
  const request = encodeRangeRequest({ ...plainRangeRequest, key: Uint8Array.of(0), countOnly: true })
  const failures: string[] = []
  for (const address of endpointsOf(args)) {
    try {
      const response = await callMember(args, address, '/etcdserverpb.KV/Range', request)
      return { address, cluster: formatId(decodeRangeResponse(response).header?.clusterId ?? 0n) }
    } catch (error) {
      if (!isQuorateError(error, 'connection-lost')) throw error
      failures.push(error.message)
    }
  }
  throw new QuorateError('connection-lost', failures.join('; '))
}

function unsupportedError({ message }: QuorateError): QuorateError {
  const advice = 'For etcd and for earlier versions of Quorate, use "quorate snapshot save"'
  return new QuorateError('unimplemented', `this server cannot save everything (${message}). ${advice}`)
}
