import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type Assignment, GroupMember, type KafkaClient } from '../../kafka/client/index.ts'
import { type Holdings, type Share, shareTasks } from './assignment.ts'
import type { WorkerSettings } from './contract.ts'
import { changedProgram, type Layout, type TaskPlace } from './layout.ts'
import { isSame } from './local-state.ts'

/** Heartbeats are frequent, because a task that moves pauses until all workers have heard of the rebalance. */
const heartbeatMs = 500

/** The tasks of a worker in one generation of its group. No other worker can commit for them in that generation. */
export interface Tenure {
  readonly generation: number
  readonly memberId: string
  readonly places: readonly TaskPlace[]
  /** The tasks of `places` that another worker is to get. This worker commits them a last time, and then calls `end`. */
  readonly leaving: readonly TaskPlace[]
  /** Resolves when the worker has to join again. It can still commit until all workers have done that. */
  readonly ended: Promise<void>
  end(): void
}

interface MembershipParts {
  readonly settings: WorkerSettings
  readonly layout: Layout
}

/** A worker's place in the group of its program, from one generation to the next. */
export class Membership {
  readonly #parts: MembershipParts
  readonly #member: GroupMember
  #last: Tenure | undefined
  #current: Promise<Tenure> | undefined

  constructor(parts: MembershipParts, client: KafkaClient, sessionMs: number) {
    const { plan } = parts.settings
    const { tasks, fingerprint } = parts.layout
    this.#parts = parts
    this.#member = new GroupMember(client, plan.name, [...new Set(tasks.map(({ topic }) => topic))], {
      sessionMs,
      heartbeatMs,
      assignor: {
        name: `quorate-streams-${fingerprint}`,
        refusal: changedProgram(plan, 'its group has members that run something else').message,
        userData: () => utf8Encode(JSON.stringify(this.#holdings())),
        assign: (members) => this.#assign(members),
      },
    })
  }

  /** The worker's tasks in its last generation. */
  get places(): readonly TaskPlace[] {
    return this.#last?.places ?? []
  }

  /** Returns the current tenure, and joins the group first if the last one has ended. Errors: those of `GroupMember.join`. */
  current(): Promise<Tenure> {
    this.#current ??= this.#join().catch((error: unknown) => {
      this.#current = undefined
      throw error
    })
    return this.#current
  }

  /**
   * Ends the current tenure, so that the next one comes from a rebalance in which this worker knows all tasks. Call it when the
   * layout has more tasks.
   */
  async renew(): Promise<void> {
    const tenure = await this.#current?.catch(() => undefined)
    tenure?.end()
  }

  /** Leaves the group. It never rejects: after a failure, the others wait for the end of this worker's session. */
  async leave(): Promise<void> {
    await this.#member.leave().catch(() => undefined)
  }

  async #join(): Promise<Tenure> {
    const joined = await this.#member.join()
    const places = this.#parts.layout.tasks.filter((place) =>
      joined.partitions.some((each) => isSame(each, place)),
    )
    const { leaving }: Pick<Share, 'leaving'> = JSON.parse(utf8Decode(joined.userData) ?? '')
    const ended = Promise.withResolvers<void>()
    let isOver = false
    const end = (): void => {
      if (!isOver) this.#current = undefined
      isOver = true
      ended.resolve()
    }
    void joined.ended.then(end)
    this.#last = {
      generation: joined.generation,
      memberId: joined.memberId,
      places,
      leaving: places.filter(({ name }) => leaving.includes(name)),
      ended: ended.promise,
      end,
    }
    return this.#last
  }

  /**
   * Returns what this worker reports when it joins. That differs after each generation, so the coordinator answers each join with
   * a rebalance.
   */
  #holdings(): Holdings {
    return {
      running: namesOf(this.places),
      stored: this.#parts.settings.stores.tasks(),
      generation: this.#last?.generation,
      released: namesOf(this.#last?.leaving ?? []),
    }
  }

  #assign(members: ReadonlyMap<string, Uint8Array>): ReadonlyMap<string, Assignment> {
    const { settings, layout } = this.#parts
    const stages = settings.plan.stages.map((stage) =>
      namesOf(layout.tasks.filter((place) => place.stage === stage)),
    )
    const holdings = new Map<string, Holdings>()
    for (const [id, bytes] of members) holdings.set(id, JSON.parse(utf8Decode(bytes) ?? ''))
    const assignments = new Map<string, Assignment>()
    for (const [id, { tasks, leaving }] of shareTasks(stages, holdings))
      assignments.set(id, {
        partitions: layout.tasks.filter(({ name }) => tasks.includes(name)),
        userData: utf8Encode(JSON.stringify({ leaving })),
      })
    return assignments
  }
}

/** Whether no generation lies between the two, in which another worker could have had a task of both. */
export function followsDirectly(earlier: Tenure, later: Tenure): boolean {
  return later.memberId === earlier.memberId && later.generation === earlier.generation + 1
}

function namesOf(places: readonly TaskPlace[]): string[] {
  return places.map(({ name }) => name)
}
