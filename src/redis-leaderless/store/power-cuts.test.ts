import assert from 'node:assert/strict'
import test from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { createConsistentCore } from '../../etcd/mvcc/index.ts'
import { defaultGroupLimits, openNode } from '../../replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../replication/tables/index.ts'
import {
  type MachineWorld,
  Scheduler,
  SimulatedMachine,
  SimulatedNetwork,
} from '../../testing/simulator/index.ts'
import { LocalStore } from './index.ts'

const peerUrls = ['http://n1:2380']
/** Small, so that there are many snapshots. */
const limits = { ...defaultGroupLimits, snapshotCount: 30, snapshotLogBytesMin: 10_000 }

async function open(world: MachineWorld, random: SeededRandom): Promise<LocalStore> {
  const failed = (error: unknown): never => assert.fail(String(error))
  const node = await openNode({
    ...world,
    logger: silentLogger,
    dataDirectory: '/data',
    name: 'n1',
    peerUrls,
    clientUrls: [],
    listenPeerAddresses: [{ host: 'n1', port: 2380 }],
    initialCluster: [{ name: 'n1', peerUrls }],
    initialToken: 'test',
    initialState: 'new',
    dialAddresses: new Map(),
    limits,
    segmentBytesMax: 32_768,
    openBackend: async () =>
      createMemoryBackend({ random: random.fork(), schedule: async (finish) => finish() }),
    createMachine: (backend) => createConsistentCore({ store: createStore(backend) }),
    failed,
  })
  return LocalStore.open({
    node,
    time: world.time,
    logger: silentLogger,
    random: () => random.unit(),
    failed,
  })
}

test('after power cuts at any moment, every acknowledged change is there, and none has happened twice', async () => {
  for (let seed = 1; seed <= (isThorough ? 6 : 1); seed++) {
    const random = new SeededRandom(seed)
    const scheduler = new Scheduler()
    const network = new SimulatedNetwork({ scheduler, random: random.fork() })
    const machine = new SimulatedMachine({ name: 'n1', scheduler, network, random: random.fork() })
    let [begun, answered] = [0, 0]
    const texts = new Map<string, { begun: number; answered: number }>()
    for (let life = 0; life < 8; life++) {
      const store = await scheduler.complete(open(machine.boot(), random))
      const counter = Number(store.execute(['GET', 'counter']) ?? 0)
      const shown = `seed ${seed}, life ${life}`
      assert(counter >= answered && counter <= begun, `${shown}: ${answered} <= ${counter} <= ${begun}`)
      for (const [key, known] of texts) {
        const found = Number(store.execute(['GET', key]) ?? 0)
        assert(found >= known.answered && found <= known.begun, `${shown}: ${key} is ${found}`)
      }
      begun = answered = counter

      /** Changes one after the other, each when the one before is acknowledged. */
      const write = (client: number): void => {
        const key = `client:${client}`
        const known = texts.get(key) ?? { begun: 0, answered: 0 }
        texts.set(key, known)
        begun++
        store.execute(['INCR', 'counter'])
        const number = ++known.begun
        store.execute(['SET', key, `${number}`])
        store.whenDurable(() => {
          answered++
          known.answered = number
          write(client)
        })
      }
      for (let client = 0; client < 5; client++) write(client)
      await scheduler.runUntil(() => false, scheduler.now + random.between(1, isThorough ? 100 : 30))
      machine.crash()
    }
    assert(answered > 100, `${answered} changes`)
  }
})
