import { checkDeletion, type HeldRecord, type KafkaClient } from '../../kafka/client/index.ts'
import { type JobPriority, priorities } from '../../kafka/jobs/index.ts'
import { Failures, Member } from './member.ts'
import { type JobStore, redeliveryMs } from './store.ts'

/** A worker that has too few free slots to wait at each priority asks all of them again after this time. */
const turnMs = 100

/** The jobs of one priority. */
interface Lane {
  readonly topic: string
  readonly member: Member
  /** The slots that its fetch may fill. */
  reservedCount: number
  fetching: Promise<void> | undefined
}

/** Takes the jobs of a worker from the topics of their priorities. */
export class Intake {
  /** Of the normal priority, which every queue has. */
  readonly member: Member
  readonly #store: JobStore
  readonly #client: KafkaClient
  readonly #report: (error: unknown) => void
  readonly #stopping: AbortSignal
  /** Undefined while the worker joins its group. */
  readonly #lanes = new Map<JobPriority, Lane | undefined>()
  /** The first attempts to join. */
  readonly #joining = new Set<Promise<unknown>>()
  readonly #members: Member[] = []
  #arrived: HeldRecord[] = []
  #wake: () => void = () => undefined

  constructor(store: JobStore, client: KafkaClient, report: (error: unknown) => void, stopping: AbortSignal) {
    this.#store = store
    this.#client = client
    this.#report = report
    this.#stopping = stopping
    const lane = this.#newLane('normal')
    this.#lanes.set('normal', lane)
    this.member = lane.member
  }

  get topics(): string[] {
    return this.#open().map(({ topic }) => topic)
  }

  /** Whether `poll` may return records without asking for more. */
  get isFetching(): boolean {
    const isFetching = ({ fetching, member }: Lane): boolean =>
      fetching !== undefined || member.consumer.isFetching
    return this.#arrived.length > 0 || this.#open().some(isFetching)
  }

  /** From now on it also takes jobs of these priorities. */
  serve(wanted: readonly JobPriority[]): void {
    for (const priority of wanted) {
      if (this.#lanes.has(priority) || this.#stopping.aborted) continue
      this.#lanes.set(priority, undefined)
      void this.#join(priority)
    }
  }

  /** A slot has become free, so a `poll` that waits should ask again. */
  wake(): void {
    this.#wake()
  }

  /** Resolves with at most `room` records, if no earlier call had more room, or with none after a wait. One call at a time. */
  async poll(room: number): Promise<readonly HeldRecord[]> {
    if (this.#joining.size > 0) await Promise.allSettled(this.#joining)
    const lanes = this.#open()
    if (lanes.length === 1) return await this.member.poll(room, this.#stopping)
    // A fetch from before the first other priority may fill all slots.
    if (this.member.consumer.isFetching && this.#lanes.get('normal')?.fetching === undefined)
      return await this.member.poll(0, this.#stopping)

    const woken = Promise.withResolvers<void>()
    this.#wake = woken.resolve
    const freeCount = (): number => lanes.reduce((left, lane) => left - lane.reservedCount, room)
    // A lane with a fetch under way has no job, or that fetch would have ended.
    for (const lane of lanes)
      if (this.#arrived.length === 0 && lane.fetching === undefined && freeCount() > 0)
        await this.#fetch(lane, freeCount(), 0)
    if (this.#arrived.length === 0) {
      const idle = lanes.filter(({ fetching }) => fetching === undefined)
      const waiting = idle.slice(0, Math.max(0, freeCount()))
      for (const lane of waiting) void this.#fetch(lane, 1, waiting.length < idle.length ? turnMs : undefined)
      const fetches = lanes.flatMap(({ fetching }) => fetching ?? [])
      if (fetches.length > 0) await Promise.race([woken.promise, ...fetches])
    }
    return this.#arrived.splice(0)
  }

  async leave(): Promise<void> {
    await Promise.all(this.#open().map(({ member }) => member.leave()))
  }

  end(): void {
    for (const member of this.#members) member.end()
  }

  /** From the highest priority to the lowest. */
  #open(): Lane[] {
    return priorities.flatMap((priority) => this.#lanes.get(priority) ?? [])
  }

  #newLane(priority: JobPriority): Lane {
    const topic = this.#store.queue.topics[priority]
    const member = new Member(this.#store.link, this.#client, topic, this.#report, redeliveryMs)
    this.#members.push(member)
    return { topic, member, reservedCount: 0, fetching: undefined }
  }

  /** Other jobs wait for the first attempt, so that they do not overtake those of a higher priority. */
  async #join(priority: JobPriority): Promise<void> {
    const lane = this.#newLane(priority)
    const { topic, member } = lane
    const failures = new Failures(member.client, this.#report)
    const join = async (): Promise<void> => {
      await this.#store.configureGroups(member.client, [topic])
      await checkDeletion(member.client, [topic])
      await member.consumer.join()
      this.#lanes.set(priority, lane)
    }
    const first = join()
    this.#joining.add(first)
    for (let attempt = first.finally(() => this.#joining.delete(first)); ; attempt = join()) {
      try {
        return await attempt
      } catch (error) {
        await failures.failed(error, this.#stopping)
        if (this.#stopping.aborted) return
      }
    }
  }

  /** Ends when all leaders of the topic have responded. */
  #fetch(lane: Lane, count: number, waitMsMax: number | undefined): Promise<void> {
    const fetch = async (): Promise<void> => {
      for (let asked = count; asked > 0 || lane.member.consumer.isFetching; asked = 0) {
        const records = await lane.member.poll(asked, this.#stopping, waitMsMax)
        lane.reservedCount -= records.length
        this.#arrived = this.#arrived.concat(records)
        if (records.length > 0) this.#wake()
      }
      lane.reservedCount = 0
      lane.fetching = undefined
    }
    lane.reservedCount = count
    lane.fetching = fetch()
    return lane.fetching
  }
}
