// The code of `quorate backup save` as the client of a node in virtual time.
import { createHash } from 'node:crypto'
import { createNodeDisk } from '../../../src/base/platform/index.ts'
import { formatId, QuorateError } from '../../../src/base/util/index.ts'
import { sourceOf } from '../../../src/cli/backup/member-source.ts'
import { type GrpcError, noMetadata } from '../../../src/net/grpc/index.ts'
import { type ClusterSource, saveInDirectory } from '../../../src/server/backup/files/index.ts'
import { type CheckedBackup, checkBackup } from '../../../src/server/backup/restore/index.ts'
import { downloadOf } from '../../../src/server/main/snapshot-download.ts'
import { etcdServicesOf } from '../../../src/server/wiring/index.ts'
import { InProcessStream } from '../../../src/testing/simulator/quorate/in-process-grpc.ts'
import type { PlacedCluster } from '../../support/placed-cluster.ts'

/** Clients write for this long before each call. */
const pauseMs = 200

export class SavingClient {
  readonly #source: ClusterSource
  readonly #cluster: PlacedCluster
  readonly #clusterId: string

  /** One for each node. Time passes only while it waits for a response, so that a seed repeats. */
  constructor(cluster: PlacedCluster, name: string) {
    const { scheduler } = cluster
    const wired = cluster.wired(name)
    const services = etcdServicesOf(wired, {
      openSnapshot: (isWanted, cut) => downloadOf(wired, isWanted, cut),
      createSha256: () => createHash('sha256'),
    })
    this.#cluster = cluster
    this.#clusterId = formatId(wired.node.group.clusterId)
    this.#source = sourceOf({
      async *responses(path, request) {
        await scheduler.run(pauseMs)
        const unread: Uint8Array[] = []
        let end: { readonly error: GrpcError | undefined } | undefined
        const client = {
          onMessage: (message: Uint8Array) => void unread.push(message),
          onEnd(error: GrpcError | undefined) {
            end = { error }
          },
        }
        const stream = new InProcessStream(services, { path, metadata: noMetadata }, client, (later) =>
          scheduler.after(0, later),
        )
        stream.write(request)
        try {
          while (end === undefined || unread.length > 0) {
            await cluster.until(() => end !== undefined || unread.length > 0, `${path} responds`)
            yield* unread.splice(0)
          }
        } finally {
          stream.cancel()
        }
        if (end.error !== undefined)
          throw new QuorateError('cancelled', `${end.error.message} ${[...end.error.trailers.values()]}`)
      },
    })
  }

  async save(directory: string): Promise<CheckedBackup> {
    await saveInDirectory(
      { source: this.#source, cluster: this.#clusterId, beganMs: this.#cluster.scheduler.now },
      directory,
    )
    return await checkBackup(directory, createNodeDisk())
  }
}
