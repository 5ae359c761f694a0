// One member with many groups, for `groups.ts`: started with its name, all peer ports, the number of groups and a directory.
import { silentLogger } from '../src/base/io/index.ts'
import {
  createNodeDisk,
  createNodeEntropy,
  createNodeNetwork,
  createNodeTime,
} from '../src/base/platform/index.ts'
import { type Applied, createConsistentCore } from '../src/etcd/mvcc/index.ts'
import { defaultGroupLimits, type Group, openNode } from '../src/replication/groups/index.ts'
import { openLmdbStore } from '../src/replication/lmdb/index.ts'
import { createStore } from '../src/replication/tables/index.ts'
import { TallyMachine } from '../src/testing/simulator/cluster/tally-machine.ts'

/** The reply of this node to a message of `groups.ts`. */
export interface GroupsReport {
  /** CPU time of this process since its start. */
  readonly processorMs: number
  /** Groups that this node leads. */
  readonly leads: number
  /** Groups that have a leader, as far as this node knows. */
  readonly led: number
}

const [name = '', ports = '', groupCount = '1', dataDirectory = ''] = process.argv.slice(2)
const urls = ports.split(',').map((port) => `http://127.0.0.1:${port}`)
const slot = Number(name)

const node = await openNode<Applied>({
  disk: createNodeDisk(),
  network: createNodeNetwork({ logger: silentLogger }),
  time: createNodeTime(),
  entropy: createNodeEntropy(),
  logger: silentLogger,
  dataDirectory,
  name,
  peerUrls: [urls[slot] ?? ''],
  clientUrls: [],
  listenPeerAddresses: [{ host: '127.0.0.1', port: Number(ports.split(',')[slot]) }],
  initialCluster: urls.map((url, i) => ({ name: String(i), peerUrls: [url] })),
  initialToken: 'groups',
  initialState: 'new',
  dialAddresses: new Map(),
  limits: defaultGroupLimits,
  segmentBytesMax: 64 * 1024 * 1024,
  openBackend: (directory, wasClosedCleanly) => openLmdbStore(directory, { wasClosedCleanly }),
  createMachine: (backend) => createConsistentCore({ store: createStore(backend) }),
  failed: (error) => {
    throw error
  },
})
const { voters } = node.raft.configuration
const groups: Group<unknown>[] = [node.group]
for (let group = 1; group < Number(groupCount); group++) {
  groups.push(
    await node.startGroup({
      group,
      voters,
      createMachine: () => new TallyMachine(),
      preferredLeader: () => voters[group % voters.length],
      failed: (error) => {
        throw error
      },
    }),
  )
}

process.on('message', () => {
  const { user, system } = process.cpuUsage()
  const report: GroupsReport = {
    processorMs: (user + system) / 1_000,
    leads: groups.filter((group) => group.isSettledLeader).length,
    led: groups.filter((group) => group.leader !== 0n).length,
  }
  process.send?.(report)
})
process.on('disconnect', () => process.exit())
process.send?.('open')
