// Clients give up at a node that hangs or is cut off, and write something newer elsewhere. Whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, Story } from '../../../test/support/consistent-story.ts'
import { methods } from '../../../test/support/etcd-messages.ts'
import { errorOf, valuesOf, WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { bytes, messagesOf } from '../../../test/support/keys.ts'
import { decode, encode, type Message } from '../../../test/support/protobuf.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { peerUrlOf, type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { WriteGuard } from '../../base/outages/index.ts'
import { present, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import {
  apiKeys,
  readDeleteTopicsResponse,
  writeBatch,
  writeDeleteTopicsRequest,
} from '../../kafka/codec/index.ts'
import { type GrpcServices, noMetadata } from '../../net/grpc/index.ts'
import { KafkaConnection } from '../../testing/simulator/clients/kafka-connection.ts'
import { topicName } from '../../testing/simulator/clients/topic-client.ts'
import { produce, produceRequest } from '../../testing/simulator/clients/topic-producer.ts'
import { redisPort, SimulatedProcess } from '../../testing/simulator/index.ts'
import { callUnary } from '../../testing/simulator/quorate/in-process-grpc.ts'
import { etcdServicesOf } from './index.ts'

/** Begins a fault, and returns the function that ends it. */
type Fault = (cluster: WiredCluster, node: StoryNode) => () => void

const hang: Fault = (_, { machine }) => {
  machine.pause()
  return () => machine.resume()
}

function cut({ network, nodes }: WiredCluster, node: StoryNode, clients: readonly string[] = []): () => void {
  const peers = nodes.filter((other) => other !== node).map(({ name }) => name)
  network.partition([node.name], [...peers, ...clients], 'both')
  return () => network.heal()
}

const ignore = (): void => undefined

// ---- Redis ----------------------------------------------------------------------------------------------------

async function abandonSets(begin: Fault): Promise<void> {
  const story = await Story.begin()
  // A follower returns before its connections are given up, so its forwarded call still arrives.
  for (const [at, faultMs] of [
    [0, 4_000],
    [1, 1_000],
    [1, 4_000],
  ] as const) {
    const [node, other] = [story.roles[at], story.roles[2]]
    const connection = await story.end(story.cluster.connect(node))
    const end = begin(story.cluster, node)
    connection.call(['SET', 'order', 'pending'], faultMs - 200).catch(ignore)
    await story.pass(faultMs - 100)
    assert.equal(await story.run(other, 'SET order paid'), '+OK')
    end()
    await story.pass(5_000)
    assert.equal(await story.run(other, 'GET order'), 'paid', `node ${at}, ${faultMs} ms`)
  }
}

test('an abandoned SET does not undo a later one if its node hangs', () => abandonSets(hang))

test('an abandoned SET does not undo a later one if its node is cut off', () => abandonSets(cut))

test('a SET does not outlast a partition that has hidden the close of its client', async () => {
  const story = await Story.begin()
  const [leader, , other] = story.roles
  const connection = await story.end(story.cluster.connect(leader))
  story.isolate(leader)
  connection.call(['SET', 'order', 'pending'], 2_000).catch(ignore)
  await story.pass(10)
  cut(story.cluster, leader, ['clients'])
  const heal = (): void => {
    // TCP delivers the close only with its next retransmission.
    story.cluster.network.heal()
    story.cluster.network.partition([leader.name], ['clients'], 'both')
  }
  await story.pass(4_000)
  assert.equal(await story.run(other, 'SET order paid'), '+OK')
  heal()
  await story.pass(5_000)
  assert.equal(await story.run(other, 'GET order'), 'paid')
})

test('a partition that reaches the clients only after it was noticed leaves no abandoned SET or pop', async () => {
  const story = await Story.begin()
  const { network } = story.cluster
  for (const [at, laterMs] of [
    [0, 1_200],
    [1, 1_200],
    [1, 3_000],
  ] as const) {
    const [node, other] = [story.roles[at], story.roles[2]]
    const writer = await story.end(story.cluster.connect(node))
    const worker = await story.end(story.cluster.connect(node))
    cut(story.cluster, node)
    await story.pass(laterMs)
    writer.call(['SET', 'order', 'pending'], 1_000).catch(ignore)
    worker.call(['BLPOP', 'jobs', '0'], 1_000).catch(ignore)
    await story.pass(10)
    cut(story.cluster, node, ['clients'])
    await story.pass(3_000)
    assert.equal(await story.run(other, 'SET order paid', 'RPUSH jobs job'), '+OK :1')
    network.heal()
    network.partition([node.name], ['clients'], 'both')
    await story.pass(4_000)
    assert.equal(await story.run(other, 'GET order', 'LPOP jobs'), 'paid job', `node ${at}, ${laterMs} ms`)
    network.heal()
    await story.pass(10_000)
  }
})

test('a write waits for a majority whose processes have ended, because that hides no close', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const connection = await story.end(story.cluster.connect(follower))
  for (const { machine } of [leader, other]) machine.kill()
  await story.pass(1_000)
  const reply = connection.call(['SET', 'order', 'paid'], 10_000)
  await story.pass(2_000)
  await story.end(Promise.all([leader, other].map((node) => story.cluster.start(node))))
  assert.equal(lineOf([await story.end(reply)]), '+OK')
})

test('a pop that has waited behind a blocked request takes no job for a worker that has left', async () => {
  const story = await Story.begin()
  const [, follower, other] = story.roles
  // The close ends the connection at a blocked pop. A WAIT gets its reply, so only the write guard stops the pop behind it.
  for (const blocked of ['BLPOP empty 0', 'WAIT 5 0']) {
    const worker = await story.end(story.cluster.connect(follower))
    worker.halfCloses = true
    assert.equal(await story.run(other, 'RPUSH jobs job'), ':1')
    for (const command of [blocked, 'BLPOP jobs 0']) worker.call(command.split(' '), 60_000).catch(ignore)
    await story.pass(700)
    worker.close('the worker ends')
    await story.pass(3_000)
    assert.equal(await story.run(other, 'LPOP jobs'), 'job', blocked)
  }
})

test('a worker that was blocked before a partition takes no job while its close may be hidden', async () => {
  const story = await Story.begin()
  const { network } = story.cluster
  // A short partition leaves the pop at the leader. After a long one, its node sends it again.
  for (const [at, faultMs] of [
    [1, 1_800],
    [1, 4_000],
    [0, 4_000],
  ] as const) {
    const [node, other] = [story.roles[at], story.roles[2]]
    const worker = await story.end(story.cluster.connect(node))
    worker.call(['BLPOP', 'jobs', '0'], 60_000).catch(ignore)
    await story.pass(100)
    cut(story.cluster, node, ['clients'])
    await story.pass(faultMs)
    worker.close('the worker ends')
    network.heal()
    network.partition([node.name], ['clients'], 'both')
    await story.pass(500)
    assert.equal(await story.run(other, 'RPUSH jobs job'), ':1')
    await story.pass(3_000)
    assert.equal(await story.run(other, 'LPOP jobs'), 'job', `node ${at}, ${faultMs} ms`)
    network.heal()
    await story.pass(8_000)
  }
})

test('a frozen machine runs no abandoned SET, and its blocked worker takes no job', async () => {
  const story = await Story.begin()
  const { network } = story.cluster
  for (const at of [0, 1] as const) {
    const [node, other] = [story.roles[at], story.roles[2]]
    const writer = await story.end(story.cluster.connect(node))
    const worker = await story.end(story.cluster.connect(node))
    worker.call(['BLPOP', 'jobs', '0'], 60_000).catch(ignore)
    await story.pass(100)
    const wake = hang(story.cluster, node)
    writer.call(['SET', 'order', 'pending'], 1_000).catch(ignore)
    await story.pass(10)
    cut(story.cluster, node, ['clients'])
    worker.close('the worker ends')
    await story.pass(4_000)
    assert.equal(await story.run(other, 'SET order paid', 'RPUSH jobs job'), '+OK :1')
    wake()
    network.heal()
    network.partition([node.name], ['clients'], 'both')
    await story.pass(3_000)
    assert.equal(await story.run(other, 'GET order', 'LPOP jobs'), 'paid job', `node ${at}`)
    network.heal()
    await story.pass(8_000)
  }
})

test('a write that is dropped gets no reply, so that a library repeats it', async () => {
  const story = await Story.begin()
  const [leader, { name, machine }] = story.roles
  const network = story.cluster.network.attach('ioredis', new SimulatedProcess(story.cluster.scheduler), true)
  const connection = await story.end(network.connect({ host: name, port: redisPort }, 1_000))
  const closed = Promise.withResolvers<string>()
  connection.setHandlers({
    onData: () => assert.fail('it got a reply'),
    onDrain: ignore,
    onClose: closed.resolve,
  })
  machine.pause()
  connection.write(utf8Encode('SET order pending\r\n'))
  connection.end()
  await story.pass(700)
  assert.equal(await story.run(leader, 'SET order paid'), '+OK')
  machine.resume()
  await story.end(closed.promise)
})

test('a client that waits for its hanging node gets its reply', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  const send = await story.clientAt(leader)
  leader.machine.pause()
  const replies = send('SET order pending', 'GET order')
  await story.pass(4_000)
  leader.machine.resume()
  assert.equal(await story.end(replies), '+OK pending')
})

test('the always-writable database serves a client that writes and half-closes, except after a stall', async () => {
  const cluster = new WiredCluster(3, ['--redis-mode=always-writable'])
  await cluster.startAll()
  const node = cluster.node(1)
  const writeAndClose = async (value: string, stallMs: number): Promise<string> => {
    const connection = await cluster.scheduler.complete(cluster.connect(node))
    connection.halfCloses = true
    if (stallMs > 0) node.machine.pause()
    connection.call(['SET', 'order', value], 60_000).catch(ignore)
    connection.close('the client ends')
    await cluster.scheduler.run(stallMs)
    node.machine.resume()
    await cluster.scheduler.run(1_000)
    return lineOf(await cluster.run(node, 'GET order'))
  }
  await cluster.scheduler.run(2_000)
  assert.equal(await writeAndClose('served', 0), 'served')
  assert.equal(await writeAndClose('abandoned', 700), 'served')
})

test('an abandoned CONFIG SET at a data node or a data member does not undo a later one', async () => {
  const cluster = new WiredCluster(1)
  const { scheduler } = cluster
  await cluster.startAll()
  const member = cluster.plan('m1', [`--join=${peerUrlOf('n1')}`])
  await cluster.startAll()
  const nodes = [member, ...(await cluster.addDataNodes(['d1']))]
  await scheduler.run(3_000)
  for (const node of nodes) {
    for (const begin of [hang, cut]) {
      const connection = await scheduler.complete(cluster.connect(node))
      connection.halfCloses = true
      const end = begin(cluster, node)
      connection.call(['CONFIG', 'SET', 'slowlog-max-len', '1'], 900).catch(ignore)
      await scheduler.run(1_000)
      const later = cluster.run(cluster.node(0), 'CONFIG SET slowlog-max-len 2')
      assert.equal(lineOf(await later), '+OK')
      end()
      await scheduler.run(15_000)
      const stored = lineOf(await cluster.run(cluster.node(0), 'CONFIG GET slowlog-max-len'))
      assert.equal(stored, '*2 slowlog-max-len 2', `${node.name}, ${begin.name}`)
    }
  }
})

// ---- etcd -----------------------------------------------------------------------------------------------------

const servicesByNode = new WeakMap<StoryNode, GrpcServices>()

/** A call with a long deadline, which its client cancels. */
function call(
  node: StoryNode,
  name: 'put' | 'range' | 'memberAdd' | 'memberList',
  message: Message,
): { response: Promise<Message>; cancel(): void } {
  const unused = { openSnapshot: () => assert.fail(), createSha256: () => assert.fail() }
  const services = servicesByNode.get(node) ?? etcdServicesOf(present(node.wired, 'it runs'), unused)
  servicesByNode.set(node, services)
  const { path, request, response } = methods[name]
  const { process } = node.machine
  const cancels: (() => void)[] = []
  const terms = { timeoutMs: 60_000, onCancel: (cancel: () => void) => void cancels.push(cancel) }
  const called = new Promise<Uint8Array>((resolve) =>
    process.after(0, () => resolve(callUnary(services, path, encode(message, request), noMetadata, terms))),
  )
  return {
    response: called.then((encoded) => decode(encoded, response)),
    cancel: () =>
      process.after(0, () => {
        for (const cancel of cancels) cancel()
      }),
  }
}

async function cancelPuts(begin: Fault): Promise<void> {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  const { scheduler } = cluster
  await cluster.startAll()
  const voters = [...cluster.nodes]
  const dataNode = present((await cluster.addDataNodes(['d1'], ['--listen-redis-urls=']))[0], 'it was added')
  const key = bytes('order')
  // A voter serves data nodes once it has its services.
  for (const voter of voters) await scheduler.complete(call(voter, 'range', { key }).response)
  for (const [role, faultMs] of [
    ['leader', 4_000],
    ['follower', 1_000],
    ['data node', 1_000],
    ['data node', 4_000],
  ] as const) {
    const leads = ({ wired }: StoryNode): number => Number(wired?.node.group.isSettledLeader)
    const [leader, follower, other] = voters.toSorted((one, two) => leads(two) - leads(one)) as [
      StoryNode,
      StoryNode,
      StoryNode,
    ]
    const node = { leader, follower, 'data node': dataNode }[role]
    const end = begin(cluster, node)
    const abandoned = call(node, 'put', { key, value: bytes('pending') })
    abandoned.response.catch(ignore)
    await scheduler.run(faultMs - 200)
    abandoned.cancel()
    await scheduler.complete(call(other, 'put', { key, value: bytes('paid') }).response)
    end()
    await scheduler.run(4_000)
    const { kvs } = await scheduler.complete(call(other, 'range', { key }).response)
    assert.equal(utf8Decode(messagesOf(kvs)[0]?.value as Uint8Array), 'paid', `${role}, ${faultMs} ms`)
  }
}

test('a cancelled put does not undo a later one if its node hangs', async (t) => {
  if (!isLeftOut(t)) await cancelPuts(hang)
})

test('a cancelled put does not undo a later one if its node is cut off', () => cancelPuts(cut))

test('a member is not added after its operator has given up', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  const { scheduler } = cluster
  await cluster.startAll()
  for (const faultMs of [1_000, 4_000]) {
    const node = present(
      cluster.nodes.find(({ wired }) => !wired?.node.group.isSettledLeader),
      'a follower',
    )
    const heal = cut(cluster, node)
    const abandoned = call(node, 'memberAdd', { peerURLs: ['http://new:2380'], isLearner: true })
    abandoned.response.catch(ignore)
    // The call waits for its permission. This change is past that point.
    let hasLeft = false
    const { platform, node: own } = present(node.wired, 'it runs')
    const guard = WriteGuard.ofCall(platform.time, { hasLeft: () => hasLeft })
    own.group.addMember(['http://newer:2380'], true, { timeoutMs: 60_000, guard }).catch(ignore)
    await scheduler.run(faultMs - 200)
    abandoned.cancel()
    hasLeft = true
    await scheduler.run(200)
    heal()
    await scheduler.run(4_000)
    const { members } = await scheduler.complete(call(node, 'memberList', { linearizable: true }).response)
    assert.equal(messagesOf(members).length, 3, `${faultMs} ms`)
  }
})

test('an abandoned change of the catalog does not undo a later one, if a data node or its voter is cut off', async () => {
  const cluster = new WiredCluster(3, ['--listen-redis-urls='])
  const { scheduler, network } = cluster
  await cluster.startAll()
  const voters = [...cluster.nodes]
  const dataNode = present((await cluster.addDataNodes(['d1'], ['--listen-redis-urls=']))[0], 'it was added')
  const catalogOf = ({ wired }: StoryNode) => present(wired, 'it runs').catalog
  const commit = (node: StoryNode, value: string, guard?: WriteGuard): Promise<number> =>
    catalogOf(node).commit([{ name: 'kafka/order', value: bytes(value), expected: undefined }], {
      timeoutMs: 30_000,
      guard,
    })
  const leader = present(
    voters.find(({ wired }) => wired?.node.group.isSettledLeader),
    'one leads',
  )
  const others = voters.filter((voter) => voter !== leader)
  const other = present(others[0], 'a majority is left')
  const cutOff = (nodes: readonly StoryNode[], from: readonly StoryNode[]): void =>
    network.partition(
      nodes.map(({ name }) => name),
      from.map(({ name }) => name),
      'both',
    )
  for (const faultMs of [1_000, 4_000]) {
    if (faultMs === 1_000) cutOff([dataNode], voters)
    else {
      // The data node turns to the leader, which is then cut off with it.
      cutOff([dataNode], others)
      await scheduler.run(4_000)
      cutOff([leader], others)
    }
    let hasLeft = false
    const { time } = present(dataNode.wired, 'it runs').platform
    commit(dataNode, 'pending', WriteGuard.ofCall(time, { hasLeft: () => hasLeft })).catch(ignore)
    await scheduler.run(faultMs - 200)
    hasLeft = true
    await scheduler.complete(commit(other, 'paid'))
    network.heal()
    await scheduler.run(4_000)
    const value = catalogOf(other).get('kafka/order')?.value
    assert.equal(value && utf8Decode(value), 'paid', `${faultMs} ms`)
  }
})

// ---- Kafka ----------------------------------------------------------------------------------------------------

const deleteTopics = {
  apiKey: apiKeys.deleteTopics,
  apiVersion: 4,
  write: writeDeleteTopicsRequest,
  read: readDeleteTopicsResponse,
}

/** Three brokers, and a connection to the leader of a partition. */
async function connectToLeader() {
  const cluster = await WiredBrokers.start(3)
  const { scheduler } = cluster
  assert.equal(await cluster.create(topicName, 'numPartitions: 1, replicationFactor: 3'), 'none')
  await cluster.produce(topicName, 0, 'k=first')
  const leader = cluster.nodeOf((await cluster.partition(topicName)).leaderId)
  const network = cluster.network.attach('producer', new SimulatedProcess(scheduler), true)
  const address = { host: leader.name, port: 9092 }
  const connection = await scheduler.complete(
    KafkaConnection.open({ scheduler, network, clientId: 'test' }, address),
  )
  const send = async (value: string): Promise<string | undefined> => {
    const batch = writeBatch([{ value: utf8Encode(value) }], { timestamp: 1_700_000_000_000 })
    const { responses } = await connection.call(
      produce,
      { ...produceRequest(0, batch), timeoutMs: 30_000 },
      60_000,
    )
    return errorOf(responses[0]?.partitionResponses[0])
  }
  const stored = async (): Promise<string[]> => {
    await cluster.produce(topicName, 0, 'k=last')
    return valuesOf(await cluster.fetch((await cluster.partition(topicName)).leaderId, topicName))
  }
  return { cluster, leader, connection, send, stored }
}

test('a batch that its leader has lost is refused, and does not follow later ones at the next leader', async () => {
  const { cluster, leader, send, stored } = await connectToLeader()
  const heal = cut(cluster, leader)
  const lost = send('lost')
  await cluster.pass(4_000)
  heal()
  assert.equal(await cluster.scheduler.complete(lost), 'notLeaderOrFollower')
  assert.deepEqual(await stored(), ['first', 'last'])
})

test('a batch whose producer has closed is appended by a healthy broker, and not after a stall', async () => {
  for (const stallMs of [0, 700]) {
    const { cluster, leader, connection, send, stored } = await connectToLeader()
    if (stallMs > 0) leader.machine.pause()
    send('closed').catch(ignore)
    await cluster.pass(5)
    connection.close('the client ends')
    await cluster.pass(stallMs)
    leader.machine.resume()
    assert.deepEqual(await stored(), stallMs > 0 ? ['first', 'last'] : ['first', 'closed', 'last'])
  }
})

test('an abandoned deletion does not delete the topic that its client has created since', async () => {
  const { cluster, leader, connection } = await connectToLeader()
  const other = present(
    cluster.ids.find((id) => cluster.nodeOf(id) !== leader),
    'there are three brokers',
  )
  const heal = cut(cluster, leader)
  const request = { topics: [], topicNames: [topicName], timeoutMs: 30_000 }
  connection.call(deleteTopics, request, 4_000).catch(ignore)
  await cluster.pass(4_100)
  const { responses } = await cluster.ask(
    other,
    'DeleteTopics',
    `{topics: [{name: ${topicName}}], timeoutMs: 10000}`,
  )
  assert.equal(errorOf(responses[0]), 'none')
  assert.equal(await cluster.create(topicName, 'numPartitions: 2, replicationFactor: 3', other), 'none')
  heal()
  await cluster.pass(5_000)
  assert.equal((await cluster.partitions(topicName, other)).length, 2)
})
