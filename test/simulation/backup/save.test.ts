// `quorate backup save` under load, with the checks of the continuous backup.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { SeededRandom } from '../../../src/base/util/index.ts'
import type { CheckedBackup } from '../../../src/server/backup/restore/index.ts'
import { temporaryDirectory } from '../../processes/harness.ts'
import { isLeftOut } from '../../support/slow.ts'
import { restoredFrom, ServingCluster } from './backed-up-cluster.ts'
import {
  Clients,
  type Counter,
  jobCounter,
  keyCounter,
  moveCounter,
  offsetCounter,
  redisCounter,
  transactionCounter,
} from './counters.ts'
import { SavingClient } from './saved-by-hand.ts'

const stepMs = 100
/** Around the cut of the keys. Several steps fit into it. */
const delayMs = 400
const topics = [
  { name: 'orders', partitions: 4, configuration: {} },
  { name: 'linked', partitions: 1, configuration: {} },
  { name: 'queue', partitions: 2, configuration: { 'retention.ms': '-1' } },
]

class Load {
  readonly cluster: ServingCluster
  /** The acknowledged steps. */
  readonly #counts = new Map<Counter, number>()

  constructor(cluster: ServingCluster) {
    this.cluster = cluster
  }

  static async start(voters: number, dataNodes: readonly string[]): Promise<Load> {
    const flags = dataNodes.length > 0 ? [] : ['--redis-mode=always-writable']
    const cluster = new ServingCluster(voters, flags)
    await cluster.startAll()
    for (const topic of topics)
      await cluster.scheduler.complete(cluster.wired('n1').broker.createTopic(topic, 30_000))
    if (dataNodes.length > 0) {
      await cluster.addDataNodes(dataNodes, flags)
      await cluster.untilRest()
    }
    await cluster.until(
      () => cluster.nodes.every(({ wired }) => wired?.broker.topic('queue') !== undefined),
      'all know the topics',
    )
    const load = new Load(cluster)
    const clients = new Clients(cluster, new SeededRandom(1))
    const counters = [
      keyCounter(clients),
      jobCounter(clients),
      offsetCounter(clients, 'plain'),
      transactionCounter(clients, 'worker'),
      moveCounter(clients),
      redisCounter(clients, 'zero', 6379, 0),
    ]
    for (const counter of counters) void load.#count(counter)
    await cluster.until(
      () => [...load.#counts.values()].every((count) => count > 0),
      'all counters have begun',
      20_000,
    )
    return load
  }

  /** The backup has whole steps, and all that were acknowledged before it began. */
  async check(save: () => Promise<CheckedBackup>): Promise<CheckedBackup> {
    const before = new Map(this.#counts)
    const backup = await save()
    const restored = await restoredFrom(backup)
    const clients = new Clients(restored, new SeededRandom(1))
    for (const [counter, least] of before) {
      const count = await restored.scheduler.complete(counter.countIn(clients))
      assert.ok(count >= least, `${counter.name} has ${count} steps instead of ${least}`)
    }
    return backup
  }

  async #count(counter: Counter): Promise<never> {
    for (let number = 0; ; number++) {
      this.#counts.set(counter, number)
      await Promise.all([counter.step(number), this.cluster.scheduler.wait(stepMs)])
    }
  }
}

function delayCuts(t: TestContext, cluster: ServingCluster): void {
  const { backups } = cluster.wired('n1').broker
  const open = backups.open.bind(backups)
  const openSlowly: typeof open = (timeoutMs, { cutKeys } = {}) => {
    if (cutKeys === undefined) return open(timeoutMs)
    return open(timeoutMs, {
      async cutKeys() {
        await cluster.scheduler.wait(delayMs)
        const place = await cutKeys()
        await cluster.scheduler.wait(delayMs)
        return place
      },
    })
  }
  t.mock.method(backups, 'open', openSlowly)
}

function hasBlankedRecords({ topics: { rows } }: CheckedBackup): boolean {
  return rows.some(
    (row) => row.kind === 'partition' && row.files?.some(({ name }) => name.includes('-4294967295-')),
  )
}

for (const [voters, dataNodes] of [
  [3, []],
  [1, ['d1', 'd2']],
] as const) {
  test(`a save has whole transactions, and no offset or record without keys, with ${dataNodes.length} data nodes`, async (t) => {
    if (isLeftOut(t)) return
    const load = await Load.start(voters, dataNodes)
    const [client, directory] = [new SavingClient(load.cluster, 'n1'), temporaryDirectory(t)]
    delayCuts(t, load.cluster)
    // The second save continues the files of the first.
    for (let round = 0; round < 2; round++) {
      const backup = await load.check(() => client.save(directory))
      assert.deepEqual([backup.manifest.parts.topics.isCut, hasBlankedRecords(backup)], [true, true])
    }
  })
}
