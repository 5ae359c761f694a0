import { present, type SeededRandom } from '../../../base/util/index.ts'
import type { Violation } from '../checkers/index.ts'
import type { SimulatedCluster } from '../cluster/index.ts'
import { CatalogDelays } from '../faults/index.ts'
import { DatabaseOperator } from './database-operator.ts'
import { GroupOperator } from './group-operator.ts'
import { OperatorCalls, retryMs } from './operator-calls.ts'
import { TopicOperator } from './topic-operator.ts'
import { UserOperator } from './user-operator.ts'

/** The last changes get at least this long. */
const healMsMin = 12_000

/** Changes topics, groups, Redis databases and users while `CatalogDelays` strikes. Needs data nodes and `servesRedis`. */
export class ChangeOperators {
  readonly topics: TopicOperator
  readonly groups: GroupOperator
  readonly databases: DatabaseOperator
  readonly users: UserOperator
  readonly #calls: OperatorCalls
  readonly #unhealed: Violation[] = []
  #running: Promise<unknown> = Promise.resolve()

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    const calls = new OperatorCalls(cluster, 'operators', random)
    this.#calls = calls
    this.topics = new TopicOperator(calls)
    this.groups = new GroupOperator(calls)
    this.databases = new DatabaseOperator(calls)
    this.users = new UserOperator(calls)
  }

  get violations(): readonly Violation[] {
    const operators = [this.topics, this.groups, this.databases, this.users]
    return [...operators.flatMap(({ violations }) => violations), ...this.#unhealed]
  }

  start(): void {
    const { cluster, random } = this.#calls
    const delays = new CatalogDelays(
      cluster,
      present(cluster.placed, 'the run has data nodes'),
      random.fork(),
    )
    this.#running = Promise.all([delays.run(), this.#operate()])
  }

  /** Checks that changes succeed after the faults: no interrupted change may block the next one. */
  async finish(deadline: number): Promise<void> {
    await this.#running
    await this.users.finish()
    for (const [subject, operator] of [
      ['a topic', this.topics],
      ['Redis settings', this.databases],
    ] as const) {
      const endMs = Math.max(deadline, this.#calls.cluster.scheduler.now + healMsMin)
      if (
        (await this.#calls.retry(async () => (await operator.changeOnce()) || undefined, endMs)) === undefined
      )
        this.#unhealed.push({ promise: 'a healed cluster serves', facts: `no change of ${subject} succeeds` })
    }
  }

  async #operate(): Promise<void> {
    const { scheduler, options, topics } = this.#calls.cluster
    const isStopped = (): boolean => scheduler.now >= options.chaosMs
    // Wait for the main topic: until it exists, `TopicServers` would take any partition for one of that topic.
    while (!isStopped() && topics?.isCreated !== true) await scheduler.wait(retryMs)
    await Promise.all(
      [this.topics, this.groups, this.databases, this.users].map((operator) => operator.run(isStopped)),
    )
  }
}
