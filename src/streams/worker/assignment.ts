import { present } from '../../base/util/index.ts'

/** What a worker has of the tasks, which are given by name. */
export interface Holdings {
  /** The tasks that the worker had in its last generation. */
  readonly running: readonly string[]
  /** The tasks of which it has a store, perhaps with older state. */
  readonly stored: readonly string[]
  /** The number of its last generation, if it has had one. */
  readonly generation?: number | undefined
  /** The tasks of `running` that it has stopped, so that they can move. */
  readonly released?: readonly string[]
}

export interface Share {
  readonly tasks: string[]
  /** The tasks that the worker has to release. The next rebalance moves them. */
  readonly leaving: string[]
}

interface WorkerTasks {
  readonly running: ReadonlySet<string>
  readonly stored: ReadonlySet<string>
  readonly assigned: string[]
}

/**
 * Returns the tasks of each worker for one generation, on the way to the result of `assignTasks`. A task moves only after its
 * worker has released it, so that no work is done twice.
 */
export function shareTasks(
  stages: readonly (readonly string[])[],
  workers: ReadonlyMap<string, Holdings>,
): ReadonlyMap<string, Share> {
  // The claim from the latest generation wins, because a worker that has missed generations names tasks that others have got
  // since.
  const holders = new Map<string, string>()
  const byAge = [...workers].sort(([, left], [, right]) => (left.generation ?? 0) - (right.generation ?? 0))
  for (const [id, { running }] of byAge) for (const task of running) holders.set(task, id)
  const held = new Map<string, Holdings>()
  const busy = new Map<string, Share>()
  const shares = new Map<string, Share>()
  for (const [id, { running, stored, released = [] }] of workers) {
    const own = running.filter((task) => holders.get(task) === id)
    const share: Share = { tasks: [], leaving: [] }
    held.set(id, { running: own, stored })
    shares.set(id, share)
    for (const task of own) if (!released.includes(task)) busy.set(task, share)
  }
  for (const [id, tasks] of assignTasks(stages, held)) {
    const target = present(shares.get(id), 'each worker has a share')
    for (const task of tasks) {
      const share = busy.get(task) ?? target
      share.tasks.push(task)
      if (share !== target) share.leaving.push(task)
    }
  }
  return shares
}

/**
 * Returns the tasks of each worker. `stages` has the tasks of each stage. The numbers of tasks differ by at most one between
 * workers, in each stage and in total, because stages differ in their load. Within that, a task goes where its state is.
 */
export function assignTasks(
  stages: readonly (readonly string[])[],
  workers: ReadonlyMap<string, Holdings>,
): ReadonlyMap<string, readonly string[]> {
  const members = new Map<string, WorkerTasks>()
  for (const [id, { running, stored }] of [...workers].sort(([left], [right]) => (left < right ? -1 : 1)))
    members.set(id, { running: new Set(running), stored: new Set(stored), assigned: [] })
  for (const tasks of stages) assignStage(tasks, [...members.values()])
  return new Map([...members].map(([id, { assigned }]) => [id, assigned]))
}

function assignStage(tasks: readonly string[], members: readonly WorkerTasks[]): void {
  const share = Math.floor(tasks.length / members.length)
  const hasSpare = (held: ReadonlySet<string>): number =>
    Number(tasks.filter((task) => held.has(task)).length > share)
  // The first workers in this order get one task more than the others.
  const places = members
    .map((member) => ({ member, room: share, claim: 2 * hasSpare(member.running) + hasSpare(member.stored) }))
    .sort(
      (left, right) => left.member.assigned.length - right.member.assigned.length || right.claim - left.claim,
    )
  for (const place of places.slice(0, tasks.length % members.length)) place.room++
  const left = new Set(tasks)
  const deal = (isWanted: (member: WorkerTasks, task: string) => boolean): void => {
    for (const task of left) {
      const place = places.find(({ member, room }) => room > 0 && isWanted(member, task))
      if (place === undefined) continue
      place.room--
      place.member.assigned.push(task)
      left.delete(task)
    }
  }
  // A worker that has to give up tasks gives up those of which another one has state.
  const isStoredElsewhere = (own: WorkerTasks, task: string): boolean =>
    members.some((member) => member !== own && member.stored.has(task))
  deal((member, task) => member.running.has(task) && !isStoredElsewhere(member, task))
  deal((member, task) => member.running.has(task))
  deal((member, task) => member.stored.has(task))
  deal(() => true)
}
