import assert from 'node:assert/strict'
import test from 'node:test'
import { describeCluster, describeNodes } from './descriptions.ts'
import { evenStarts, SlotTable } from './slot-table.ts'
import { type Endpoint, topologyOf } from './topology.ts'

/** Each shard is its voters, the leader first, or `-` for none. Nodes in `down` are, and only those in `served` have the port. */
function topology(shards: readonly string[], served: string, down = '') {
  const nodes = [...served].map(
    (id): Endpoint => ({
      id: BigInt(id),
      host: `n${id}`,
      port: 1,
      isSecure: false,
      isUp: !down.includes(id),
    }),
  )
  const states = new SlotTable(evenStarts(shards.map((_, at) => at))).shards.map((shard) => {
    const ids = shards[shard.group] ?? ''
    const replicas = [...ids.replace('-', '')].map(BigInt)
    return { ...shard, term: 1, leader: ids.startsWith('-') ? undefined : replicas[0], replicas }
  })
  return topologyOf(1n, nodes, states)
}

function lines(...args: Parameters<typeof topology>): string[] {
  const found = topology(...args)
  return found.primaries
    .flatMap((primary) => describeNodes(found, primary))
    .map((line) => line.replace(/0{15}(\d)0{24}/g, '$1').replace(/ n\d:1@0| 0 0 \d \w+/g, ''))
}

test('a node is shown with all shards that it leads, and never also as a replica', () => {
  assert.deepEqual(lines(['123', '132', '213', '123'], '12'), [
    '1 myself,master - 0-8191 12288-16383',
    '2 master - 8192-12287',
  ])
})

test('a node that leads nothing is the replica of one primary whose shards it all holds', () => {
  assert.deepEqual(lines(['1345', '234', '134', '234'], '12345'), [
    '1 myself,master - 0-4095 8192-12287',
    '3 slave 1',
    '2 master - 4096-8191 12288-16383',
    '4 slave 2',
    '5 master -',
  ])
})

test('another node stands in for a leader that is unknown or has no address', () => {
  assert.deepEqual(lines(['-23', '456'], '123', '2'), [
    '1 myself,master - 8192-16383',
    '3 master - 0-8191',
    '2 master,fail -',
  ])
  assert.match(describeCluster(topology(['-23', '456'], '123')), /state:ok.*slots_ok:8192.*slots_fail:8192/s)
  assert.match(describeCluster(topology(['-23'], '123')), /state:fail/)
})

test('tables of any age can be joined', () => {
  const table = new SlotTable([{ group: 9, first: 100 }, ...evenStarts([1, 2]), ...evenStarts([1, 2])])
  assert.deepEqual(
    [0, 99, 100, 8_191, 8_192, 16_383].map((slot) => table.at(slot).group),
    [1, 1, 9, 9, 2, 2],
  )
  assert.deepEqual(table.of(9), { group: 9, first: 100, end: 8_192 })
})
