import { randomU64 } from '../../base/io/index.ts'
import { assert } from '../../base/util/index.ts'
import { type Applied, type ConsistentCore, createConsistentCore } from '../../etcd/mvcc/index.ts'
import { defaultGroupLimits, openNode, type QuorateNode } from '../../replication/groups/index.ts'
import { createStore, type StoreBackend } from '../../replication/tables/index.ts'
import { addStoreChecksums } from '../migrations/index.ts'
import type { GroupZeroConfig, GroupZeroPlatform } from './contract.ts'

/** The host of a node's Raft groups, and the state machine of group 0 with its store. */
export interface GroupZero {
  readonly node: QuorateNode<Applied>
  readonly core: ConsistentCore
  readonly backend: StoreBackend
}

/** Recovers group 0 from the data directory, and connects to the peers. Errors: those of `openNode`. */
export async function openGroupZero(
  config: GroupZeroConfig,
  platform: GroupZeroPlatform,
): Promise<GroupZero> {
  const { overrides } = platform
  const hashSeed = Number(BigInt.asIntN(32, randomU64(platform.entropy)))
  let state: Omit<GroupZero, 'node'> | undefined
  const node = await openNode<Applied>({
    ...config,
    ...platform,
    clientUrls: config.advertisedClientUrls,
    listenPeerAddresses: config.peerAddresses,
    limits: {
      ...defaultGroupLimits,
      tickMs: config.heartbeatMs,
      electionTicks: Math.round(config.electionMs / config.heartbeatMs),
      snapshotCount: config.snapshotCount,
      snapshotLogBytesMin: config.snapshotLogBytesMin,
      learnersMax: config.learnersMax ?? defaultGroupLimits.learnersMax,
      ...overrides?.groupLimits,
    },
    migrateStore: addStoreChecksums,
    createMachine: (backend) => {
      const core =
        overrides?.createCore?.(backend) ?? createConsistentCore({ store: createStore(backend), hashSeed })
      state = { core, backend }
      return core
    },
  })
  assert(state !== undefined, 'an open node has a state machine')
  return { node, ...state }
}
