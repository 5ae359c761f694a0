// A member on real time, with its data for Redis clients.
import assert from 'node:assert/strict'
import { type Disk, type Network, silentLogger, type Time } from '../../src/base/io/index.ts'
import { createNodeEntropy, createNodeNetwork, createNodeTime } from '../../src/base/platform/index.ts'
import { SeededRandom } from '../../src/base/util/index.ts'
import { createConsistentCore } from '../../src/etcd/mvcc/index.ts'
import type { Backend } from '../../src/redis/server/index.ts'
import { LocalStore } from '../../src/redis-leaderless/store/index.ts'
import { defaultGroupLimits, openNode, type QuorateNode } from '../../src/replication/groups/index.ts'
import { createMemoryBackend, createStore } from '../../src/replication/tables/index.ts'

export const time: Time = createNodeTime()
export const network: Network = createNodeNetwork({ logger: silentLogger })
const random = new SeededRandom(1)
const failed = (error: unknown): never => assert.fail(String(error))

/** One member that keeps its files on `disk`. */
export function startMember(disk: Disk): Promise<QuorateNode<unknown>> {
  const peerUrls = ['http://127.0.0.1:1']
  return openNode({
    disk,
    network,
    time,
    entropy: createNodeEntropy(),
    logger: silentLogger,
    dataDirectory: '/data',
    name: 'n1',
    peerUrls,
    clientUrls: [],
    listenPeerAddresses: [],
    initialCluster: [{ name: 'n1', peerUrls }],
    initialToken: 'start',
    initialState: 'new',
    dialAddresses: new Map(),
    // Small, so that a test sees snapshots.
    limits: { ...defaultGroupLimits, tickMs: 10, snapshotLogBytesMin: 100_000 },
    segmentBytesMax: 65_536,
    openBackend: async () => createMemoryBackend({ random, schedule: async (finish) => finish() }),
    createMachine: (backend) => createConsistentCore({ store: createStore(backend) }),
    failed,
  })
}

export function openStore(
  node: Pick<QuorateNode<unknown>, 'startGroup' | 'group'>,
  monotonicMs: () => number = time.monotonicMs,
  clocks: Partial<Time> = {},
): Promise<LocalStore> {
  return LocalStore.open({
    node,
    time: { ...time, monotonicMs, ...clocks },
    logger: silentLogger,
    random: () => random.unit(),
    failed,
  })
}

/** The peers of a node that has none. */
export const noPeers: Backend['peers'] = {
  isAlone: () => true,
  isSharded: () => false,
  isLoading: () => false,
  broadcast: () => undefined,
  waitForReplicas: async () => 0,
}
