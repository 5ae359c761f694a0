/** `quorate backup save`. */

import { createNodeDisk, lockDirectory } from '../../base/platform/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { decodeRangeResponse, encodeRangeRequest, plainRangeRequest } from '../../etcd/codec/index.ts'
import { openTopicBackup, removeUnused } from '../../kafka/backup/index.ts'
import type { MemberClient } from '../../sdk/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { connectMember, endpointsOf } from '../shared/member-flags.ts'
import { saveKeys } from './keys-part.ts'
import {
  format,
  hasManifest,
  type Manifest,
  type PartPaths,
  partPaths,
  readManifest,
  removeOtherSaves,
  requireOwnDirectory,
  writeManifest,
} from './manifest.ts'
import { saveRedis } from './redis-part.ts'
import { addTopicsPart } from './topics-part.ts'

/** Runs `work` with a new connection and a new token, because a part can take longer than the token's TTL. */
type WithClient = <Result>(work: (client: MemberClient) => Promise<Result>) => Promise<Result>

/**
 * Saves everything into the directory. The previous backup stays intact until the new one is complete. Errors:
 * `data-wrong-cluster`, `data-locked`, `flag-invalid`, and those of the client and the disk.
 */
export async function saveBackup(args: ClientArguments, directory: string): Promise<Manifest> {
  const savedAt = new Date().toISOString()
  const { withClient, cluster } = await findMember(args)
  const disk = createNodeDisk()
  await disk.makeDirectory(directory)
  await requireOwnDirectory(disk, directory)
  const lock = await lockDirectory(directory)
  try {
    const before = hasManifest(directory) ? readManifest(directory) : undefined
    if (before !== undefined && before.cluster !== cluster) {
      const text = `${directory} has a backup of the cluster ${before.cluster}, and this one is ${cluster}`
      throw new QuorateError('data-wrong-cluster', `${text}: use a new directory`)
    }
    const number = (before?.number ?? 0) + 1
    const parts = await saveParts(withClient, partPaths(directory, number), before).catch(
      async (error: unknown) => {
        await removeOtherSaves(disk, directory, number - 1)
        throw isQuorateError(error, 'unimplemented') ? unsupportedError(error) : error
      },
    )
    const manifest: Manifest = { format, number, cluster, savedAt, parts }
    await disk.syncDirectory(directory)
    await writeManifest(disk, directory, manifest)
    await removeOtherSaves(disk, directory, number)
    const { topics } = partPaths(directory, number)
    await removeUnused(disk, await openTopicBackup(disk, topics.directory, topics.list))
    return manifest
  } finally {
    await lock.release()
  }
}

/**
 * The order matters. The topics have all records that were published together with the saved keys. The Redis data has what
 * consumers wrote before they committed the saved offsets.
 */
async function saveParts(
  withClient: WithClient,
  paths: PartPaths,
  before: Manifest | undefined,
): Promise<Manifest['parts']> {
  const keys = await withClient((client) => saveKeys(client, paths.keys))
  const topics = await withClient((client) =>
    addTopicsPart(client, paths.topics, { revision: keys.revision, before: before?.parts.topics }),
  )
  const redis = await withClient((client) => saveRedis(client, paths))
  return { keys, topics, ...redis }
}

/** Finds the first endpoint that serves a linearizable read, and therefore has all acknowledged keys. */
async function findMember(args: ClientArguments): Promise<{ withClient: WithClient; cluster: string }> {
  const request = encodeRangeRequest({ ...plainRangeRequest, key: Uint8Array.of(0), countOnly: true })
  const failures: string[] = []
  for (const endpoint of endpointsOf(args)) {
    const withClient: WithClient = (work) => {
      const client = connectMember(args, { address: endpoint })
      return work(client).finally(() => client.close())
    }
    try {
      const response = await withClient((client) => client.call('/etcdserverpb.KV/Range', request))
      return { withClient, cluster: formatId(decodeRangeResponse(response).header?.clusterId ?? 0n) }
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
