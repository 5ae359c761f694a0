// Changes of users and permissions at nodes that are late, paused or cut off, in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { WiredBrokers } from '../../../test/support/kafka/wired-brokers.ts'
import { initialCluster, peerUrlOf, type StoryNode } from '../../../test/support/wired-cluster.ts'
import { emptyBytes, present, utf8Encode } from '../../base/util/index.ts'
import { type Acl, aclChanges, readAcls } from '../../cluster/auth/index.ts'
import * as codec from '../../etcd/codec/index.ts'
import * as kafka from '../../kafka/codec/index.ts'
import type { GrpcServices } from '../../net/grpc/index.ts'
import type { Reply } from '../../redis/codec/index.ts'
import { KafkaConnection } from '../../testing/simulator/clients/kafka-connection.ts'
import { rootPassword, rootToken } from '../../testing/simulator/cluster/authenticator.ts'
import { type RedisConnection, SimulatedProcess } from '../../testing/simulator/index.ts'
import { callUnary, InProcessStream } from '../../testing/simulator/quorate/in-process-grpc.ts'
import { storeOf } from '../../testing/simulator/quorate/machine-store.ts'
import { etcdServicesOf, type WiredNode } from './index.ts'

/** In that mode, only the access lease keeps a node that is cut off from taking writes. */
const alwaysWritable = '--redis-mode=always-writable'
const ok = { status: 'OK' }
const aliceToken = 'alice:wonder'
const terms = { timeoutMs: 5_000, onCancel: () => undefined }
const appKeys = { key: utf8Encode('app/'), rangeEnd: utf8Encode('app0') }
const wired = (node: StoryNode): WiredNode => present(node.wired, `${node.name} runs`)
const errorOf = (reply: Reply | undefined): string => String(Object(reply).error)

const saslHandshake = {
  apiKey: kafka.apiKeys.saslHandshake,
  apiVersion: 1,
  write: kafka.writeSaslHandshakeRequest,
  read: kafka.readSaslHandshakeResponse,
}
const saslAuthenticate = {
  apiKey: kafka.apiKeys.saslAuthenticate,
  apiVersion: 1,
  write: kafka.writeSaslAuthenticateRequest,
  read: kafka.readSaslAuthenticateResponse,
}

/** The calls of an administrator, as method and request. */
const changes = {
  grant: ['UserGrantRole', codec.encodeAuthUserGrantRoleRequest({ user: 'alice', role: 'app' })],
  revoke: ['UserRevokeRole', codec.encodeAuthUserRevokeRoleRequest({ name: 'alice', role: 'app' })],
  deleteUser: ['UserDelete', codec.encodeAuthNameRequest({ name: 'alice' })],
  deleteRole: ['RoleDelete', codec.encodeAuthRoleRequest({ role: 'app' })],
  password: [
    'UserChangePassword',
    codec.encodeAuthUserChangePasswordRequest({ name: 'alice', password: 'new', hashedPassword: '' }),
  ],
  readOnly: [
    'RoleGrantPermission',
    codec.encodeAuthRoleGrantPermissionRequest({ name: 'app', perm: { permType: 0, ...appKeys } }),
  ],
  enable: ['AuthEnable', emptyBytes],
  disable: ['AuthDisable', emptyBytes],
} as const satisfies Record<string, readonly [string, Uint8Array]>

class Story {
  readonly cluster: WiredBrokers
  /** Those of all successful calls. */
  readonly trailers = new Map<string, string>()
  readonly #etcd = new Map<WiredNode, GrpcServices>()

  constructor(cluster: WiredBrokers) {
    this.cluster = cluster
  }

  /** Alice may use the keys that begin with `app/`. Access control is still off. */
  static async withUsers(voters: number, dataNodes = 0, flagsOf?: (at: number) => string[]): Promise<Story> {
    const flags = (at: number): string[] => [alwaysWritable, ...(flagsOf?.(at) ?? [])]
    const story = new Story(await WiredBrokers.start(voters, dataNodes, flags))
    const user = (name: string, password: string): Uint8Array =>
      codec.encodeAuthUserAddRequest({ name, password, hashedPassword: '', options: undefined })
    const perm = { permType: 2, ...appKeys }
    await story.change(['RoleAdd', codec.encodeAuthNameRequest({ name: 'app' })])
    await story.change([
      'RoleGrantPermission',
      codec.encodeAuthRoleGrantPermissionRequest({ name: 'app', perm }),
    ])
    await story.change(['UserAdd', user('root', rootPassword)])
    await story.change([
      'UserGrantRole',
      codec.encodeAuthUserGrantRoleRequest({ user: 'root', role: 'root' }),
    ])
    await story.change(['UserAdd', user('alice', 'wonder')])
    await story.change(changes.grant)
    return story
  }

  static async secured(voters: number, dataNodes = 0, flagsOf?: (at: number) => string[]): Promise<Story> {
    const story = await Story.withUsers(voters, dataNodes, flagsOf)
    await story.change(changes.enable)
    return story
  }

  /** The voter that changes users. */
  get first(): StoryNode {
    return this.cluster.node(0)
  }

  /** A voter that neither leads group 0 nor changes users. */
  get follower(): StoryNode {
    const follows = (node: StoryNode): boolean => wired(node).node.raft.role === 'follower'
    return present(this.cluster.nodes.slice(1).find(follows), 'one of three follows')
  }

  get leader(): StoryNode {
    return present(
      this.cluster.nodes.find((node) => node.wired?.node.raft.role === 'leader'),
      'one leads',
    )
  }

  etcd(node: StoryNode): GrpcServices {
    const downloads = { openSnapshot: () => assert.fail(), createSha256: () => assert.fail() }
    const services = this.#etcd.get(wired(node)) ?? etcdServicesOf(wired(node), downloads)
    this.#etcd.set(wired(node), services)
    return services
  }

  call(node: StoryNode, path: string, message: Uint8Array, token = rootToken): Promise<Uint8Array> {
    return callUnary(this.etcd(node), path, message, new Map([['token', token]]), terms, this.trailers)
  }

  /** Resolves with the first response to Alice. */
  stream(node: StoryNode, path: string, message: Uint8Array): Promise<Uint8Array> {
    return new Promise((onMessage, onEnd) => {
      const opening = { path, metadata: new Map([['token', aliceToken]]) }
      const later = (act: () => void): void => void this.cluster.scheduler.after(0, act)
      new InProcessStream(this.etcd(node), opening, { onMessage, onEnd }, later).write(message)
    })
  }

  /** Resolves with the time until the acknowledgement. */
  async change([method, message]: readonly [string, Uint8Array]): Promise<number> {
    const { scheduler } = this.cluster
    const startMs = scheduler.now
    await scheduler.complete(this.call(this.first, `/etcdserverpb.Auth/${method}`, message))
    return scheduler.now - startMs
  }

  /** From the other nodes. Clients still reach them. */
  cutOff(...nodes: readonly StoryNode[]): void {
    const others = this.cluster.nodes.filter((node) => !nodes.includes(node))
    this.cluster.network.partition(namesOf(nodes), namesOf(others), 'both')
  }

  areConnected(one: StoryNode, other: StoryNode): boolean {
    const reaches = (from: StoryNode, to: StoryNode): boolean =>
      wired(from).node.unreachableMs(wired(to).node.group.nodeId) === 0
    return reaches(one, other) && reaches(other, one)
  }

  /** The node serves nothing to a client without a login. */
  async assertClosed(node: StoryNode): Promise<void> {
    assert.match(errorOf((await this.cluster.run(node, 'GET x'))[0]), /^NOAUTH/)
    assert.match(errorOf((await this.cluster.run(node, 'SET x anonymous'))[0]), /^(NOAUTH|CLUSTERDOWN)/)
  }

  /** Starts a node that is cut off. */
  async assertStartsOnlyInTouch(node: StoryNode): Promise<void> {
    const { cluster } = this
    const events: string[] = []
    cluster.logged = (at, event) => void (at === node && events.push(event))
    const started = cluster.start(node)
    await cluster.pass(15_000)
    assert.deepEqual(
      events.filter((event) => /^(serving|waiting)-/.test(event)),
      ['waiting-for-users'],
    )
    cluster.network.heal()
    await cluster.scheduler.complete(started)
    await this.assertClosed(node)
  }

  /** A connection of Alice that has just written. */
  async alice(node: StoryNode, database = 0): Promise<RedisConnection> {
    const connection = await this.cluster.scheduler.complete(this.cluster.connect(node))
    const replies = await this.send(connection, 'AUTH alice wonder', `SELECT ${database}`, 'SET app/x early')
    assert.deepEqual(replies, [ok, ok, ok])
    return connection
  }

  send(connection: RedisConnection, ...commands: readonly string[]): Promise<Reply[]> {
    const replies = commands.map((command) => connection.call(command.split(' '), 60_000))
    return this.cluster.scheduler.complete(Promise.all(replies))
  }

  /** As root, at the first node. */
  async run(...commands: readonly string[]): Promise<Reply[]> {
    return (await this.cluster.run(this.first, `AUTH root ${rootPassword}`, ...commands)).slice(1)
  }
}

function namesOf(nodes: readonly StoryNode[]): string[] {
  return nodes.map(({ name }) => name)
}

test('a revocation and a grant hold at a late member when they are acknowledged, in both Redis modes', async () => {
  const story = await Story.secured(3)
  const late = story.follower
  const connections = [await story.alice(late, 0), await story.alice(late, 1)]
  for (const { name } of story.cluster.nodes) story.cluster.network.clog(name, late.name, 200)
  for (const connection of connections) {
    assert.ok((await story.change(changes.revoke)) < 1_000, 'nobody waits for a lease')
    assert.match(errorOf((await story.send(connection, 'SET app/x late'))[0]), /^NOPERM/)
    await story.change(changes.grant)
    assert.deepEqual(await story.send(connection, 'SET app/x again'), [ok])
  }
})

test('a request that is under way gets no reply if its permission has ended meanwhile', async () => {
  const story = await Story.secured(3)
  const { cluster, follower } = story
  const connection = await story.alice(follower, 1)
  assert.deepEqual(await story.send(connection, 'SET app/x 1'), [ok])
  const replyDuring = async (change: readonly [string, Uint8Array]): Promise<unknown> => {
    await story.send(connection, 'GET app/x')
    for (const { name } of cluster.nodes) cluster.network.clog(follower.name, name, 400)
    const reply = connection.call(['INCR', 'app/x'], 5_000).catch(() => 'closed')
    await cluster.pass(10)
    await story.change(change)
    return await cluster.scheduler.complete(reply)
  }
  assert.equal(await replyDuring(['RoleAdd', codec.encodeAuthNameRequest({ name: 'other' })]), 2)
  assert.equal(await replyDuring(changes.revoke), 'closed')
})

for (const name of ['deleteUser', 'deleteRole', 'password', 'readOnly'] as const) {
  test(`after ${name}, a data node that is cut off accepts no write of that user`, async () => {
    const story = await Story.secured(1, 1)
    const node = story.cluster.node(1)
    const alice = await story.alice(node)
    story.cutOff(node)
    await story.change(changes[name])
    const [write, read] = await story.send(alice, 'SET app/x late', 'GET app/x')
    assert.match(errorOf(write), /^CLUSTERDOWN Nothing was changed: this node cannot confirm/)
    assert.equal(read, 'early')
    story.cluster.network.heal()
    await story.cluster.pass(5_000)
    assert.match(errorOf((await story.send(alice, 'SET app/x late'))[0]), /^NO(AUTH|PERM)/)
  })
}

test('a voter that is cut off refuses transactions, scripts, messages and administration, and recovers', async () => {
  const story = await Story.secured(3)
  const node = story.follower
  const alice = await story.alice(node)
  await story.send(alice, 'MULTI', 'SET app/x queued')
  story.cutOff(node)
  await story.change(changes.revoke)
  const script = "EVAL redis.call('set','app/x','late') 0"
  const replies = await story.send(alice, 'EXEC', script, 'PUBLISH app/x late', 'BZPOPMIN app/z 1')
  const [, kill] = await story.cluster.run(node, `AUTH root ${rootPassword}`, 'CLIENT KILL USER alice')
  for (const reply of [...replies, kill]) assert.match(errorOf(reply), /^CLUSTERDOWN Nothing was changed/)
  story.cluster.network.heal()
  await story.change(changes.grant)
  await story.cluster.pass(5_000)
  assert.deepEqual(await story.send(alice, 'GET app/x', 'SET app/x again'), ['early', ok])
})

test('a node that is cut off does not call the password of a new user wrong, in Redis or Kafka', async () => {
  const story = await Story.secured(3)
  const { cluster, follower } = story
  const { scheduler } = cluster
  const network = cluster.network.attach('bob', new SimulatedProcess(scheduler), true)
  const logIn = async (password: string): Promise<string> => {
    const redis = await cluster.connect(follower)
    const broker = await KafkaConnection.open(
      { scheduler, network, clientId: 'bob' },
      { host: follower.name, port: 9092 },
    )
    await broker.call(saslHandshake, { mechanism: 'PLAIN' }, 60_000)
    const [reply, response] = await Promise.all([
      redis.call(['AUTH', 'bob', password], 60_000),
      broker
        .call(saslAuthenticate, { authBytes: utf8Encode(`\0bob\0${password}`) }, 60_000)
        .catch(() => undefined),
    ])
    return `${errorOf(reply).split(' ')[0]} ${response?.errorCode ?? 'closed'}`
  }
  await story.alice(follower)
  story.cutOff(follower)
  const bob = { name: 'bob', password: 'builder', hashedPassword: '', options: undefined }
  // The acknowledgement would wait until the node has lost its lease, and so would refuse every login.
  const added = story.call(story.first, '/etcdserverpb.Auth/UserAdd', codec.encodeAuthUserAddRequest(bob))
  await cluster.pass(100)
  assert.deepEqual(await cluster.run(story.first, 'AUTH bob builder'), [ok])
  assert.equal(await scheduler.complete(logIn('builder')), 'CLUSTERDOWN closed')
  await scheduler.complete(added)
  cluster.network.heal()
  await cluster.pass(5_000)
  assert.equal(await scheduler.complete(logIn('builder')), 'undefined 0')
  assert.equal(
    await scheduler.complete(logIn('wrong')),
    `WRONGPASS ${kafka.errorCodes.saslAuthenticationFailed}`,
  )
})

test('a pop that its worker has given up during a stall takes no job, also if it waits for the lease first', async () => {
  const story = await Story.secured(3)
  const { cluster, follower } = story
  const worker = await story.alice(follower, 1)
  worker.halfCloses = true
  follower.machine.pause()
  worker.call(['BLPOP', 'app/jobs', '0'], 60_000).catch(() => undefined)
  await cluster.pass(3_500)
  worker.close('the client ends')
  assert.deepEqual(await story.run('SELECT 1', 'RPUSH app/jobs job'), [ok, 1])
  await cluster.pass(100)
  story.cutOff(follower)
  follower.machine.resume()
  await cluster.pass(700)
  cluster.network.heal()
  await cluster.pass(5_000)
  assert.deepEqual(await story.run('SELECT 1', 'LLEN app/jobs'), [ok, 1])
})

test('a data member loses its lease like any other node', async () => {
  const story = await Story.secured(1)
  const member = story.cluster.plan('m1', [`--join=${peerUrlOf('n1')}`])
  await story.cluster.startAll()
  const alice = await story.alice(member)
  await story.change(changes.revoke)
  assert.match(errorOf((await story.send(alice, 'SET app/x late'))[0]), /^NOPERM/)
  await story.change(changes.grant)
  assert.deepEqual(await story.send(alice, 'SET app/x again'), [ok])
  story.cutOff(member)
  await story.change(changes.revoke)
  assert.match(errorOf((await story.send(alice, 'SET app/x late'))[0]), /^CLUSTERDOWN/)
})

for (const copies of ['all', '2']) {
  test(`with ${copies} copies, a blocked client gets no element that arrives before its revocation`, async () => {
    const story = await Story.secured(1, 2, () => [`--redis-copies=${copies}`])
    const [voter, node, other] = [story.first, story.cluster.node(1), story.cluster.node(2)]
    await story.cluster.pass(5_000)
    const keys = ['app/a', 'app/b', 'app/c', 'app/d']
    const popped: Promise<Reply>[] = []
    for (const key of keys) popped.push((await story.alice(node)).call(['BZPOPMIN', key, '30'], 60_000))
    await story.cluster.pass(100)
    story.cluster.network.partition([node.name], [voter.name], 'both')
    await story.change(changes.revoke)
    await story.cluster.run(other, `AUTH root ${rootPassword}`, ...keys.map((key) => `ZADD ${key} 1 job`))
    await story.cluster.pass(2_000)
    story.cluster.network.heal()
    for (const reply of await story.cluster.scheduler.complete(Promise.all(popped)))
      assert.ok(!Array.isArray(reply), `it got ${reply}`)
    await story.cluster.pass(5_000)
    assert.deepEqual(await story.run(...keys.map((key) => `ZCARD ${key}`)), [1, 1, 1, 1])
  })
}

test('a broker that is cut off stores no record after its rule was deleted', async () => {
  const story = await Story.withUsers(1, 1, (at) => (at === 0 ? ['--roles=etcd'] : []))
  const { cluster } = story
  assert.equal(await cluster.create('orders', 'numPartitions: 1, replicationFactor: 1', 2), 'none')
  await story.change(changes.enable)
  const { access } = present(wired(story.first).served, 'it serves').kafka
  const setRules = (...acls: readonly Acl[]): Promise<void> =>
    cluster.scheduler.complete(access.change((catalog) => aclChanges(readAcls(catalog), acls)))
  await setRules({
    resource: 'topic',
    pattern: 'literal',
    name: 'orders',
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: 'all',
    permission: 'allow',
  })
  await cluster.produce('orders', 0, 'early', 2)
  story.cutOff(cluster.node(1))
  await setRules()
  assert.equal(await cluster.produceAt(2, 'orders', 0, '[late]'), 'leaderNotAvailable')
  cluster.network.heal()
  await cluster.pass(5_000)
  assert.equal(await cluster.produceAt(2, 'orders', 0, '[late]'), 'topicAuthorizationFailed')
})

test('two data nodes go on without the core, so a change is not acknowledged without them', async () => {
  const story = await Story.secured(1, 2)
  const nodes = story.cluster.nodes.slice(1)
  const alice = await story.alice(story.cluster.node(1))
  story.cutOff(...nodes)
  for (const change of [changes.readOnly, changes.revoke])
    await assert.rejects(story.change(change), /have not confirmed it .*: d\d, d\d\./)
  await story.cluster.pass(20_000)
  assert.deepEqual(await story.send(alice, 'SET app/x still'), [ok])
})

test('a data node gets no lease from another one that knows a later change', async () => {
  const story = await Story.secured(1, 2)
  const node = story.cluster.node(1)
  const alice = await story.alice(node)
  story.cluster.network.partition([node.name], [story.first.name], 'both')
  await story.change(changes.revoke)
  assert.match(errorOf((await story.send(alice, 'SET app/x late'))[0]), /^CLUSTERDOWN/)
})

test('the wait for the last lease begins when its witness has the change', async () => {
  const story = await Story.secured(1, 2)
  const { scheduler, network } = story.cluster
  const [node, witness] = [story.cluster.node(1), story.cluster.node(2)]
  const alice = await story.alice(node)
  story.cutOff(node, witness)
  scheduler.after(1_200, () => void alice.call(['SET', 'app/x', 'renews'], 60_000))
  scheduler.after(1_800, () => {
    network.unblock(story.first.name, witness.name)
    network.unblock(witness.name, story.first.name)
  })
  await story.change(changes.revoke)
  assert.match(errorOf((await story.send(alice, 'SET app/x late'))[0]), /^CLUSTERDOWN/)
})

test('with one of three down, users change in time, and the others go on writing', async () => {
  const story = await Story.secured(3)
  const alice = await story.alice(story.first)
  const { follower } = story
  follower.machine.kill()
  await story.cluster.pass(1_000)
  assert.ok((await story.change(changes.revoke)) < 4_000)
  assert.ok((await story.change(changes.grant)) < 200, 'a grant waits for no lease')
  assert.deepEqual(await story.send(alice, 'SET app/x again'), [ok])
})

test('access control is switched on without a node that is cut off, and a warning names it', async () => {
  const story = await Story.withUsers(3)
  const node = story.follower
  const warnings: unknown[] = []
  story.cluster.logged = (_, event, fields) =>
    void (event === 'access-change-unconfirmed' && warnings.push(fields?.cause))
  story.cutOff(node)
  assert.ok((await story.change(changes.revoke)) < 200, 'without access control, nobody has a lease')
  assert.ok((await story.change(changes.enable)) < 4_000)
  assert.match(warnings.join(), new RegExp(`have not confirmed it: ${node.name}\\.`))
  assert.deepEqual(await story.cluster.run(node, 'SET x anonymous'), [ok])
  story.cluster.network.heal()
  await story.cluster.pass(5_000)
  await story.change(changes.enable)
  assert.equal(warnings.length, 1)
  await story.assertClosed(node)
})

test('switching access control on fails while a node is seen serving without a login, and not while it is down', async () => {
  const story = await Story.withUsers(3, 0, (at) => [`--advertise-client-urls=http://n${at + 1}:2379`])
  const { cluster, follower: node } = story
  cluster.areClientUrlsReachable = true
  story.cutOff(node)
  await assert.rejects(story.change(changes.enable), new RegExp(`without a login: ${node.name}\\.`))
  await story.assertClosed(story.first)
  assert.equal(story.trailers.size, 0)
  cluster.crash(node)
  assert.ok((await story.change(changes.enable)) < 4_000)
  assert.match(
    String(story.trailers.get('quorate-warning')),
    new RegExp(`have not confirmed it: ${node.name}\\.`),
  )
})

test('a node that hung while access control was switched on takes no write that waited in its socket', async () => {
  const story = await Story.withUsers(3)
  const { cluster, follower: node } = story
  const anonymous: RedisConnection[] = []
  for (const database of [0, 1]) {
    const connection = await cluster.scheduler.complete(cluster.connect(node))
    await story.send(connection, `SELECT ${database}`, 'SET x early')
    anonymous.push(connection)
  }
  node.machine.pause()
  story.cutOff(node)
  await story.change(changes.enable)
  const replies = Promise.all(anonymous.map((connection) => connection.call(['SET', 'x', 'late'], 10_000)))
  await cluster.pass(100)
  cluster.network.heal()
  node.machine.resume()
  for (const reply of await cluster.scheduler.complete(replies)) assert.match(errorOf(reply), /^NOAUTH/)
})

test('a node that is cut off after a hang takes writes: at once without users, and soon with them', async () => {
  for (const [story, waitMs] of [
    [new Story(await WiredBrokers.start(3, 0, () => [alwaysWritable])), 0],
    [await Story.withUsers(3), 600],
  ] as const) {
    const { cluster, follower: node } = story
    node.machine.pause()
    story.cutOff(node)
    await cluster.pass(5_000)
    node.machine.resume()
    await cluster.pass(waitMs)
    const startMs = cluster.scheduler.now
    assert.deepEqual(await cluster.run(node, 'SET x anonymous'), [ok])
    assert.ok(cluster.scheduler.now - startMs < 200)
  }
})

for (const absence of ['cut off', 'down'] as const) {
  test(`a voter that was ${absence} demands a login before it has caught up`, async () => {
    const story = await Story.withUsers(3)
    const { cluster, follower: node } = story
    if (absence === 'down') cluster.crash(node)
    story.cutOff(node)
    // Otherwise an old connection would deliver the news.
    await cluster.pass(10_000)
    await story.change(changes.enable)
    // Only a leader could send it the log.
    const { leader } = story
    cluster.network.heal()
    cluster.network.partition([node.name], [leader.name], 'both')
    if (absence === 'down') await cluster.startAll()
    const other = present(
      cluster.nodes.find((one) => one !== node && one !== leader),
      'there are three',
    )
    await cluster.until(() => story.areConnected(node, other), 'it is in touch')
    await cluster.pass(10)
    await story.assertClosed(node)
    assert.ok(wired(node).access.control.hasMissedEnabling)
    cluster.network.heal()
    await cluster.pass(5_000)
    await story.alice(node)
    await story.change(changes.disable)
    assert.deepEqual(await cluster.run(node, 'SET x anonymous'), [ok])
  })
}

test('a voter that lacks only its connection to the leader learns that access control is on', async () => {
  const story = await Story.withUsers(3)
  const { cluster, follower: node } = story
  cluster.network.partition([node.name], [story.leader.name], 'both')
  await story.change(changes.enable)
  await story.assertClosed(node)
})

for (const kind of ['data node', 'data member'] as const) {
  test(`a ${kind} demands a login as soon as it is back in touch`, async () => {
    const story = await Story.withUsers(1, kind === 'data node' ? 1 : 0)
    const { cluster, first } = story
    if (kind === 'data member') cluster.plan('m1', [`--join=${peerUrlOf('n1')}`])
    await cluster.startAll()
    const node = cluster.node(1)
    story.cutOff(node)
    await cluster.pass(10_000)
    await story.change(changes.enable)
    cluster.network.heal()
    await cluster.until(() => story.areConnected(node, first), 'it is in touch')
    await cluster.pass(10)
    await story.assertClosed(node)
  })
}

test('a node that loses power right after access control was switched on does not forget it', async () => {
  const story = await Story.withUsers(3)
  const node = story.follower
  await story.change(changes.enable)
  story.cluster.crash(node)
  story.cutOff(node)
  await story.cluster.scheduler.complete(story.cluster.start(node))
  assert.match(errorOf((await story.cluster.run(node, 'SET x anonymous'))[0]), /^(NOAUTH|CLUSTERDOWN)/)
})

test('a voter that joins, and is cut off before it has the users, serves nobody, also after a restart', async () => {
  const story = await Story.secured(3)
  const { cluster } = story
  const added = wired(story.first).node.group.addMember([peerUrlOf('n4')], false, { timeoutMs: 10_000 })
  await cluster.scheduler.complete(added)
  const flags = [initialCluster(['n1', 'n2', 'n3', 'n4']), '--initial-cluster-state=existing']
  const node = cluster.plan('n4', flags)
  cluster.logged = (at, event) => void (at === node && event === 'node-open' && story.cutOff(node))
  void cluster.start(node)
  await cluster.pass(15_000)
  assert.ok(wired(node).served === undefined, 'it does not serve')
  cluster.crash(node)
  await story.assertStartsOnlyInTouch(node)
})

test('a voter whose store is damaged, and which is cut off before it has the users, serves nobody', async () => {
  const story = await Story.secured(3)
  const { cluster, follower: node } = story
  cluster.crash(node)
  for (const { value } of storeOf(node).range('meta', {})) value.fill(0x43, 0, 1)
  story.cutOff(node)
  await story.assertStartsOnlyInTouch(node)
})

test('without access control, a voter that restarts without a leader serves what it can', async () => {
  const story = await Story.withUsers(3)
  const { cluster, follower: node } = story
  cluster.crash(node)
  story.cutOff(node)
  await cluster.startAll()
  assert.deepEqual(await cluster.run(node, 'SET x anonymous'), [ok])
})

test('a client whose connection ends while it waits for the lease commits no transaction', async () => {
  const story = await Story.secured(3)
  const node = story.follower
  const alice = await story.alice(node)
  await story.send(alice, 'WATCH app/x', 'MULTI', 'SET app/x unwatched')
  const withoutWatch = await story.alice(node)
  await story.send(withoutWatch, 'SET app/x other', 'MULTI', 'SET app/x late')
  story.cutOff(node)
  await story.cluster.pass(3_500)
  for (const client of [alice, withoutWatch]) client.call(['EXEC'], 100).catch(() => undefined)
  await story.cluster.pass(500)
  story.cluster.network.heal()
  await story.cluster.pass(5_000)
  assert.deepEqual(await story.run('GET app/x'), ['other'])
})

test('a transaction that waits shortly for the lease commits although its connection is reset', async () => {
  const story = await Story.secured(3)
  const { cluster, follower } = story
  const alice = await story.alice(follower)
  await story.send(alice, 'MULTI', 'SET app/x late')
  // The lease of an idle node ends. Its renewal is too quick for the write to count as delayed.
  await cluster.pass(3_500)
  for (const { name } of cluster.nodes) cluster.network.clog(name, follower.name, 200)
  alice.call(['EXEC'], 50).catch(() => undefined)
  await cluster.pass(5_000)
  assert.deepEqual(await story.run('GET app/x'), ['late'])
})

test('a member that has missed a grant catches up before it refuses a watch, a renewal, a lock or records', async () => {
  const story = await Story.secured(3)
  const { cluster, first, follower } = story
  const { key } = appKeys
  const lease = 7n
  const asRoot = (path: string, message: Uint8Array): Promise<Uint8Array> =>
    cluster.scheduler.complete(story.call(first, path, message))
  await asRoot('/etcdserverpb.Lease/LeaseGrant', codec.encodeLeaseGrantRequest({ id: lease, ttl: 600 }))
  await asRoot('/v3lockpb.Lock/Lock', codec.encodeLockRequest({ name: utf8Encode('app/first'), lease }))
  await story.change(changes.revoke)
  story.cutOff(follower)
  await cluster.pass(5_000)
  await story.change(changes.grant)
  const createRequest = {
    ...appKeys,
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
    fragment: false,
  }
  const requestPut = { key, value: key, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false }
  const txn = { compare: [], success: [{ kind: 'requestPut', requestPut } as const], failure: [] }
  const responses = Promise.all([
    story.stream(
      follower,
      '/etcdserverpb.Watch/Watch',
      codec.encodeWatchRequest({ kind: 'createRequest', createRequest }),
    ),
    story.stream(follower, '/etcdserverpb.Lease/LeaseKeepAlive', codec.encodeLeaseIdRequest({ id: lease })),
    story.call(
      follower,
      '/v3lockpb.Lock/Lock',
      codec.encodeLockRequest({ name: utf8Encode('app/second'), lease }),
      aliceToken,
    ),
    story.call(
      follower,
      '/quorate.Records/Transact',
      codec.encodeTransactRequest({ txn, records: [] }),
      aliceToken,
    ),
  ])
  cluster.network.heal()
  const [watch] = await cluster.scheduler.complete(responses)
  assert.equal(codec.decodeWatchResponse(watch).cancelReason, '')
})
