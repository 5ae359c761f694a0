// Whole nodes in virtual time with a continuous backup, and its restore by the code of the command.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { sleep } from '../../../src/base/io/index.ts'
import { concatBytes, formatId, present } from '../../../src/base/util/index.ts'
import { withScratch } from '../../../src/cli/backup/scratch.ts'
import { ClientArguments } from '../../../src/cli/shared/client-arguments.ts'
import { encodeRows, withBeginning, withOpenTopics, writeDurably } from '../../../src/kafka/backup/index.ts'
import { lastOffsetOf, splitBatches } from '../../../src/kafka/codec/index.ts'
import type { ClusterSource } from '../../../src/server/backup/files/index.ts'
import type { Manifest } from '../../../src/server/backup/files/manifest.ts'
import { saveInStore } from '../../../src/server/backup/files/save.ts'
import { groupsOf, type OfflinePart, partitionGroupsIn } from '../../../src/server/backup/increments/index.ts'
import { withCarriedParts } from '../../../src/server/backup/restore/carried-parts.ts'
import { type CheckedBackup, fetchBackup } from '../../../src/server/backup/restore/checked-backup.ts'
import { restoreBackup } from '../../../src/server/backup/restore/restore.ts'
import type { BackupLease } from '../../../src/server/backup/schedule/index.ts'
import { BackupStore, backUpContinuously, type SaveRequest } from '../../../src/server/backup/store/index.ts'
import { ownSource } from '../../../src/server/main/own-source.ts'
import type { WiredNode } from '../../../src/server/wiring/index.ts'
import { MemoryStore } from '../../support/memory-store.ts'
import { PlacedCluster } from '../../support/placed-cluster.ts'
import { portFlag } from '../../support/redis-shards.ts'
import { configOf, type StoryNode } from '../../support/wired-cluster.ts'

const noFlags = new ClientArguments([], {}, {})
export const periodMs = 1_500

/** Serves Kafka, Redis and Redis Cluster. */
export class ServingCluster extends PlacedCluster {
  override start(node: StoryNode): Promise<void> {
    node.flags = [...new Set([...node.flags, portFlag(node.name)])]
    return super.start(node)
  }
}

export class BackedUpCluster extends ServingCluster {
  readonly objects: MemoryStore = new MemoryStore()
  /** The time of the last report that the store has everything. */
  savedMs = 0
  /** The node that has made it. */
  saver = ''
  intervalMs = 20_000
  retentionMs = 3_600_000
  /** Work on real files. Virtual time stands still for it, so that a seed repeats. */
  readonly #realWork: (() => Promise<unknown>)[] = []

  get wallMs(): number {
    return 1_700_000_000_000 + this.scheduler.now
  }

  get store(): BackupStore {
    return new BackupStore(this.objects, { wallMs: () => Math.ceil(this.wallMs) })
  }

  override async start(node: StoryNode): Promise<void> {
    await super.start(node)
    const { wired } = node
    if (wired?.isOutsideCore === false)
      wired.scheduleBackups(this.objects.url, (lease, signal) => this.#backUp(wired, lease, signal))
  }

  /** Lets time pass. Only this way can a base be saved. */
  async pass(ms: number): Promise<void> {
    await this.scheduler.run(ms)
    for (const work of this.#realWork.splice(0)) await work()
  }

  /** Starts a new cluster of one node from the backup. */
  restore(atMs: number | undefined): Promise<{ restored: ServingCluster; manifest: Manifest }> {
    return withScratch(noFlags, async (scratch) => {
      const backup = await fetchBackup(this.store, atMs, scratch)
      return { restored: await restoredFrom(backup), manifest: backup.manifest }
    })
  }

  /** After its signal, the backup goes on like a paused process, until it fails by itself. */
  async #backUp(wired: WiredNode, lease: BackupLease, signal: AbortSignal): Promise<never> {
    const increments = wired.openIncrements()
    const running = backUpContinuously({
      ...lease,
      store: this.store,
      cluster: formatId(wired.node.group.clusterId),
      time: wired.platform.time,
      periodMs,
      intervalMs: this.intervalMs,
      retentionMs: this.retentionMs,
      increment: (request) => increments.read(request),
      loggedBytes: async () => wired.node.log.gauges.bytesWritten,
      saveBase: async (request) => this.#saveBase(request, await recorded(wired, request.older, signal)),
      report: (event) => {
        if (event.kind !== 'saved') return
        this.saver = wired.config.name
        this.savedMs = event.savedMs
        lease.saved(event)
      },
    }).finally(() => increments.close())
    const aborted = new Promise<never>((_, reject) =>
      signal.addEventListener('abort', () => reject(signal.reason)),
    )
    return await Promise.race([running, aborted])
  }

  #saveBase(request: SaveRequest, source: ClusterSource): Promise<unknown> {
    const saved = Promise.withResolvers<unknown>()
    const written = Promise.withResolvers<void>()
    const link: SaveRequest['link'] = (wholeBytes) => {
      written.resolve()
      return present(request.link, 'a base has a link')(wholeBytes)
    }
    this.#realWork.push(() =>
      withScratch(noFlags, (scratch) => {
        const { store } = this
        // The backup must not wait for the removal of real files at the end.
        withCarriedParts(source, { store, older: request.older ?? [], scratch }, (whole) =>
          saveInStore({ ...request, link, source: whole }, store, scratch).then(saved.resolve, saved.reject),
        )
          .catch(saved.reject)
          .finally(written.resolve)
        return written.promise
      }),
    )
    return saved.promise
  }
}

/** Starts a new cluster of one node. */
export function restoredFrom(backup: CheckedBackup): Promise<ServingCluster> {
  return withScratch(noFlags, async (scratch) => {
    const restored = new ServingCluster(1)
    const node = restored.node(0)
    const dataDirectory = join(scratch, 'data')
    await restoreBackup(backup, { ...configOf(node), dataDirectory })
    const disk = node.machine.disk.mount()
    for (const file of readdirSync(dataDirectory, { recursive: true, withFileTypes: true })) {
      if (!file.isFile() || file.name.startsWith('lock')) continue
      const [folder, bytes] = [
        file.parentPath.slice(scratch.length),
        readFileSync(join(file.parentPath, file.name)),
      ]
      await restored.scheduler.complete(
        disk.makeDirectory(folder).then(() => writeDurably(disk, folder, file.name, [bytes])),
      )
    }
    await restored.startAll()
    return restored
  })
}

/** Reads what a base needs, in its order. It pauses between the parts, so that increments overlap each of them. */
async function recorded(
  wired: WiredNode,
  older: readonly OfflinePart[],
  signal: AbortSignal,
): Promise<ClusterSource> {
  const own = ownSource(wired, signal)
  const source = { ...own, open: () => own.open(groupsOf(partitionGroupsIn(older))) }
  const slowly = async <Part>(parts: AsyncIterable<Part>): Promise<Part[]> => {
    await sleep(wired.platform.time, periodMs)
    return await all(parts)
  }
  const { keys, states, records } = await withOpenTopics(source, async (beginning) => {
    const keyParts = await slowly(source.keys())
    return await withOpenTopics(source, async (last) => {
      const partitions = withBeginning(beginning, last).filter((row) => row.kind === 'partition')
      const reads = partitions.map(
        async ({ name, start, end }) => [name, await slowly(source.read(name, start, end))] as const,
      )
      return { keys: keyParts, states: [beginning, last], records: new Map(await Promise.all(reads)) }
    })
  })
  const redis = await slowly(source.redis(groupsOf(older)))
  return {
    keys: () => streamOf(keys),
    open: () => streamOf(encodeRows(states.shift() ?? [])),
    async *read(name, offset) {
      for (const part of records.get(name) ?? [])
        yield {
          ...part,
          batches: concatBytes(splitBatches(part.batches).filter((batch) => lastOffsetOf(batch) >= offset)),
        }
    },
    redis: () => streamOf(redis),
  }
}

async function all<Part>(parts: AsyncIterable<Part>): Promise<Part[]> {
  const found: Part[] = []
  for await (const part of parts) found.push(part)
  return found
}

async function* streamOf<Part>(parts: Iterable<Part>): AsyncGenerator<Part, void, void> {
  yield* parts
}
