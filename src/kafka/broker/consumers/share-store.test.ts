import assert from 'node:assert/strict'
import test from 'node:test'
import { TopicMachines, timeoutMs } from '../../../../test/support/topic-machines.ts'
import { bytesFromLatin1, latin1FromBytes, present, utf8Encode } from '../../../base/util/index.ts'
import { writeBatch } from '../../codec/index.ts'
import { partitionName } from '../contract/contract.ts'

test('every node can change the place of a share group and append a record, and the next leader knows it', async () => {
  const cluster = new TopicMachines(['n1', 'n2', 'n3'])
  await cluster.start()
  const wanted = { name: 'jobs', partitions: 1, configuration: {} }
  const topic = await cluster.run(() => cluster.brokerOf('n1').createTopic(wanted, timeoutMs))
  await cluster.until(() => cluster.leaderOf(topic, 0) !== undefined, 'the partition has a leader')
  const leader = present(cluster.leaderOf(topic, 0), 'the partition has a leader')
  const other = present(
    cluster.names.find((name) => name !== leader),
    'there are three nodes',
  )
  const save = (name: string, version: number, text: string): Promise<number | undefined> => {
    const share = { group: 'work', version, state: bytesFromLatin1(text) }
    return cluster.run(() => cluster.brokerOf(name).shares.save(topic, 0, share, timeoutMs))
  }
  const placeAt = (name: string): string => {
    const saved = cluster.brokerOf(name).shares.find(topic, 0, 'work')
    return saved === undefined ? 'none' : latin1FromBytes(saved.state)
  }
  const first = present(await save(leader, 0, 'by the leader'), 'it is the first state')
  const second = present(await save(other, first, 'by another node'), 'nobody has changed it meanwhile')
  assert.equal(await save(leader, first, 'too late'), undefined, 'the leader has to read it again')
  assert.equal(placeAt(leader), 'by another node')
  assert.notEqual(await save(leader, second, 'by the leader again'), undefined)
  const name = partitionName(topic, 0)
  const read = (node: string) =>
    cluster.run(() => cluster.brokerOf(node).shares.read('work', [name], timeoutMs))
  assert.deepEqual((await read(other)).get(name)?.state, bytesFromLatin1('by the leader again'))

  const batch = writeBatch([{ value: utf8Encode('letter') }], { timestamp: 1 })
  const append = { topic, partition: 0, batch }
  const { errorCode } = await cluster.run(() => cluster.brokerOf(other).appendAnywhere(append, timeoutMs))
  assert.equal(errorCode, 0)
  // The two others may store a record before the leader has.
  await read(leader)
  assert.deepEqual(await cluster.valuesOf(topic, 0), ['letter'])

  const learned: string[] = []
  for (const name of cluster.names)
    cluster.brokerOf(name).shares.onLeading((shares) => {
      for (const { group, state } of shares) learned.push(`${name}: ${group} ${latin1FromBytes(state)}`)
    })
  assert.deepEqual(learned, [`${leader}: work by the leader again`])
  cluster.kill(leader)
  await cluster.until(() => learned.length > 1, 'the next leader knows the share groups')
  assert.equal(learned[1], `${cluster.leaderOf(topic, 0)}: work by the leader again`)
  await cluster.stop()
})
