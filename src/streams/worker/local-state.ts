import { sleep } from '../../base/io/index.ts'
import { present } from '../../base/util/index.ts'
import {
  type CommittedPosition,
  committedOffsets,
  findOffsets,
  type KafkaClient,
  offsetAt,
  type Position,
  type ReceivedBatch,
  RecordReader,
  type TopicPartition,
} from '../../kafka/client/index.ts'
import type { StateStore } from '../state/index.ts'
import { type Checkpoint, checkpointIn, commitOf, leadsTo, readCheckpoint } from './checkpoint.ts'
import type { WorkerSettings } from './contract.ts'
import { earlierFingerprints } from './history.ts'
import {
  changedProgram,
  type Layout,
  lostChangelog,
  replacedTopic,
  type TaskPlace,
  topicIn,
} from './layout.ts'

/** A task whose store has all that was committed for it. */
export interface Restored {
  readonly place: TaskPlace
  readonly store: StateStore
  /** The task's last checkpoint. Undefined before its first commit. */
  readonly checkpoint: Checkpoint | undefined
  /** The offset of the next record of its input. */
  readonly offset: number
  /** True if the group's offset has this checkpoint. Otherwise the offset has expired, or an administrator has moved it. */
  readonly isInGroup: boolean
}

interface Restoring {
  readonly place: TaskPlace
  readonly store: StateStore
  readonly committed: CommittedPosition | undefined
}

const prefetchBytes = 4 * 1024 * 1024
const sliceRecords = 1_000
const lookAgainMs = 200

/** The stores of a worker's tasks. They stay open over rebalances and failed commits, and never hold what is not committed. */
export class LocalState {
  /** The current layout. The worker replaces it when a source has grown. */
  layout: Layout
  readonly #settings: WorkerSettings
  readonly #open = new Map<string, StateStore>()
  /** The tasks whose restore is under way or was interrupted, so that the checkpoint in their store says nothing. */
  readonly #partial = new Set<string>()

  constructor(settings: WorkerSettings, layout: Layout) {
    this.#settings = settings
    this.layout = layout
  }

  /** Closes the stores of all tasks but these. */
  async keepOnly(places: readonly TaskPlace[]): Promise<void> {
    for (const [name, store] of this.#open) {
      if (places.some((place) => place.name === name)) continue
      this.#open.delete(name)
      this.#partial.delete(name)
      await store.close()
    }
  }

  /**
   * Restores the tasks' stores, and calls `restored` for each task as soon as it is ready. Closing `client` ends the work.
   * Errors: `data-damaged` if a changelog lacks records, `invalid-argument` if the state belongs to another program or input.
   */
  async restore(
    client: KafkaClient,
    places: readonly TaskPlace[],
    restored: (task: Restored) => void,
  ): Promise<void> {
    if (places.length === 0) return
    // This waits for a transaction of the last owner that can still commit. Later ones cannot: their generation is over.
    const offsets = await committedOffsets(client, this.#settings.plan.name, places)
    const behind: Restoring[] = []
    for (const place of places) {
      const committed = offsets.find((each) => isSame(each, place))
      const checkpoint = readCheckpoint(committed?.metadata)
      const task = { place, committed, store: await this.#storeFor(place, checkpoint) }
      const isCurrent =
        checkpoint !== undefined && commitOf(checkpointIn(task.store)) === commitOf(checkpoint)
      if (isCurrent) restored(await this.#check(client, task))
      else behind.push(task)
    }
    for await (const task of this.#readChangelogs(client, behind)) restored(await this.#check(client, task))
  }

  async #storeFor({ name, changelog }: TaskPlace, committed: Checkpoint | undefined): Promise<StateStore> {
    const { stores, link } = this.#settings
    const { id } = topicIn(this.layout, changelog.topic)
    if (this.#open.get(name)?.isDamaged) {
      this.#open.delete(name)
      await stores.remove(name)
    }
    let store = this.#open.get(name) ?? (await stores.open(name, id))
    this.#open.set(name, store)
    const local = checkpointIn(store)
    const isUseful =
      local !== undefined &&
      committed !== undefined &&
      leadsTo(local, committed, { nowMs: link.time.wallMs(), keptMs: this.layout.tombstonesKeptMs })
    if (store.offset > 0 && !isUseful && !this.#partial.has(name)) {
      this.#open.delete(name)
      await stores.remove(name)
      store = await stores.open(name, id)
      this.#open.set(name, store)
    }
    return store
  }

  /**
   * Applies the changelogs to the stores, and yields each task at the end of its changelog. That end lies after all open
   * transactions, because one of a dead worker hides the committed records that follow it until it is aborted.
   */
  async *#readChangelogs(client: KafkaClient, tasks: readonly Restoring[]): AsyncGenerator<Restoring> {
    const positions = tasks.map(({ place, store }) => ({ ...place.changelog, offset: store.offset }))
    const ends = await findOffsets(client, positions, offsetAt.end)
    const { decompress } = this.#settings.link.compression
    const interrupted = (): unknown => client.isClosed && reader.stop()
    const reader: RecordReader = new RecordReader(client, positions, {
      decompress,
      prefetchBytes,
      interrupted,
    })
    const left = new Map(tasks.entries())
    const events = reader.undecodedEvents()
    const taskAt = (partition: TopicPartition): Restoring =>
      present(tasks[positions.findIndex((each) => isSame(each, partition))], 'the changelog is of a task')
    for (const { place } of tasks) this.#partial.add(place.name)
    for (;;) {
      for (const [i, task] of left) {
        const position = present(reader.positions[i], 'each task has a position')
        if (position.offset < (ends[i] ?? 0)) continue
        left.delete(i)
        reader.setPaused(position, true)
        yield task
      }
      if (left.size === 0) return
      const { value: event } = await events.next()
      if (event === undefined) return
      if (event.kind === 'unreadable') throw event.error
      if (event.kind === 'out-of-range' && (await isMissing(client, event.position)))
        throw lostChangelog(this.#settings.plan, taskAt(event.position).place)
      if (event.kind === 'records') await applyBatch(event.records, taskAt(event.records).store)
    }
  }

  /**
   * Checks a restored task, and finds the offset at which it continues. The changelog tells that even if the group's offset has
   * expired. An administrator may move the offset forward, but not back.
   */
  async #check(client: KafkaClient, { place, store, committed }: Restoring): Promise<Restored> {
    const { plan } = this.#settings
    const checkpoint = checkpointIn(store)
    this.#partial.delete(place.name)
    const inGroup = readCheckpoint(committed?.metadata)
    const task = { place, store, checkpoint, isInGroup: inGroup !== undefined }
    if (commitOf(checkpoint) < commitOf(inGroup)) throw lostChangelog(plan, place)
    if (checkpoint === undefined)
      return { ...task, offset: committed?.offset ?? (await this.#firstOffset(client, place)) }
    const { fingerprint, changes } = this.layout
    if (![fingerprint, ...earlierFingerprints(changes, place.stage.name)].includes(checkpoint.program))
      throw changedProgram(plan, 'its operators or its partition counts have changed')
    if (checkpoint.input !== topicIn(this.layout, place.topic).id) throw replacedTopic(plan, place.topic)
    const { offset } = task.isInGroup ? checkpoint : (committed ?? checkpoint)
    if (offset >= checkpoint.offset) return { ...task, offset }
    const moved = `its offset in partition ${place.partition} of ${place.topic} was moved back from ${checkpoint.offset}`
    throw changedProgram(plan, `${moved}, so records would count twice`)
  }

  async #firstOffset(client: KafkaClient, place: TaskPlace): Promise<number> {
    const { bounds } = this.#settings
    if (place.stage.kind === 'shuffle') return 0
    if (bounds !== undefined) return bounds.rangeOf(place.topic, place.partition).start
    const [first = 0] = await findOffsets(client, [place], offsetAt.start)
    return first
  }
}

async function applyBatch(batch: ReceivedBatch, store: StateStore): Promise<void> {
  for (let records = batch.take(sliceRecords); records !== undefined; records = batch.take(sliceRecords)) {
    store.apply(
      records.map(({ key, value }) => ({ key: present(key, 'a compacted record has a key'), value })),
      present(records.at(-1), 'a slice is not empty').offset + 1,
    )
    await store.hasRoom()
  }
}

export function isSame(left: TopicPartition, right: TopicPartition): boolean {
  return left.partition === right.partition && left.topic === right.topic
}

/**
 * Whether a partition really lacks an offset. It asks again after a pause, because a server that has just become the leader may
 * say so wrongly.
 */
export async function isMissing(client: KafkaClient, position: Position): Promise<boolean> {
  await sleep(client.time, lookAgainMs)
  const [first = 0] = await findOffsets(client, [position], offsetAt.start)
  const [end = 0] = await findOffsets(client, [position], offsetAt.end)
  return position.offset < first || position.offset > end
}
