// Clients log in with the tokens of a real provider, at three voters of which one is down, and at a data node.
//   npm run qualify -- oidc
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { promisify } from 'node:util'
import { briefJava, kafkaClassPath } from '../../../bench/kafka-java.ts'
import { messageOf } from '../../../src/base/util/index.ts'
import { type Client, type ClientOptions, connect, type Job } from '../../../src/index.ts'
import {
  eventually,
  ProcessNode,
  planCluster,
  startProgram,
  temporaryDirectory,
} from '../../processes/harness.ts'
import { serveAllProtocols } from '../../processes/released.ts'
import { freePorts, freeStep } from '../../support/ports.ts'
import { errorOf, RedisClient } from '../../support/redis-client.ts'
import { connectLines } from '../../support/redis-lines.ts'
import { audience, clientSecret, TestProvider } from './provider.ts'

type Server = { readonly node: ProcessNode } & Awaited<ReturnType<typeof serveAllProtocols>>

const deadlineMs = 120_000
const user = 'sub=shop'
const run = async (program: string, ...args: string[]): Promise<string> =>
  (
    await promisify(execFile)(program, args, {
      timeout: deadlineMs,
      env: { ...process.env, ETCDCTL_API: '3' },
    })
  ).stdout

test('OpenID Connect', { timeout: 800_000 }, async (t) => {
  const provider = await TestProvider.start(t)
  const [voter, dataNode] = await startNodes(t, provider)
  for (const server of [voter, dataNode]) {
    await t.test(`one token works in every protocol at ${server.node.name}`, (t) =>
      useAll(t, server, provider),
    )
    await t.test(`a refusal names its cause at ${server.node.name}`, (t) => refuseAll(t, server, provider))
  }
  await t.test('librdkafka and the Java client get their tokens themselves', (t) =>
    useKafkaClients(t, dataNode, provider),
  )
  await t.test('connections end with their tokens, unless they renew them', (t) =>
    outliveTokens(t, [voter, dataNode], provider),
  )
  await t.test('a new key works at once, and the withdrawn one no longer', async (t) => {
    const redis = await redisAt(t, voter, 'oidc', await provider.token())
    provider.replaceKey()
    await clientOf(t, voter, { token: await provider.token() }).put('shop/rotated', '')
    await assert.rejects(redis.must('GET shop:a'), /NOAUTH/)
  })
  for (const { node } of [voter, dataNode])
    assert.doesNotMatch(node.program.stderr, /eyJ/, 'a token is in the log')
})

test('the role processes of a node accept tokens', async (t) => {
  const provider = await TestProvider.start(t)
  const node = (
    await planCluster(t, 1, [
      ...providerFlags(provider),
      rootFlag(t),
      '--redis-mode=consistent',
      '--processes=kafka=1,redis=1',
    ])
  ).node(0)
  const server = { node, ...(await serveAllProtocols(node, undefined, true)) }
  node.flags = [
    ...node.flags,
    `--process-port-step=${await freeStep([node.peerPort, server.kafkaPort, server.shardPort], 3)}`,
  ]
  await node.startReady()
  await addShop(server)
  await useAll(t, server, provider)
  await refuseAll(t, server, provider)
  const consumed = await quorate(
    server,
    ['oidc', await provider.token()],
    'consume',
    'shop',
    '--from=start',
    '--count=1',
    '--sasl-mechanism=OAUTHBEARER',
  )
  assert.equal(consumed, '1\n')
})

async function useAll(t: TestContext, server: Server, provider: TestProvider): Promise<void> {
  const token = await provider.token()
  const { endpoint } = server.node
  const etcdctl = (...args: string[]) =>
    run(
      'etcdctl',
      `--endpoints=${endpoint}`,
      `--user=oidc:${token}`,
      '--dial-timeout=30s',
      '--command-timeout=30s',
      ...args,
    )
  assert.equal(await etcdctl('put', 'shop/a', '1'), 'OK\n')
  await assert.rejects(etcdctl('put', 'other', '1'), /permission denied/)

  const redis = await redisAt(t, server, 'oidc', token)
  assert.equal(await redis.must('ACL WHOAMI'), user)
  for (const database of [0, 1]) {
    await redis.must(`SELECT ${database}`)
    await redis.must('SET shop:a 1')
    await assert.rejects(redis.must('SET other 1'), /NOPERM/)
  }

  const statusOf = async (path: string, body?: object, authorization = `Bearer ${token}`): Promise<number> =>
    (
      await fetch(`http://${endpoint}${path}`, {
        headers: { authorization },
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      })
    ).status
  assert.equal(await statusOf('/v3/kv/range', { key: btoa('shop/a') }), 200)
  assert.equal(await statusOf('/v3/topics/produce', { topic: 'shop', value: 1 }), 200)
  assert.equal(await statusOf('/v3/topics/produce', { topic: 'other', value: 1 }), 403)
  for (const [path, refusal] of Object.entries({ '/schema-registry/subjects': 401, '/page/topics': 400 })) {
    assert.equal(await statusOf(path), 200, path)
    assert.equal(await statusOf(path, undefined, `Bearer ${token.slice(0, -8)}`), refusal, path)
  }
  assert.equal(await statusOf('/schema-registry/subjects', undefined, `Basic ${btoa(`oidc:${token}`)}`), 200)
  assert.match(await quorate(server, ['oidc', token], 'topic', 'list', '--sasl-mechanism=PLAIN'), /shop/)
}

async function refuseAll(t: TestContext, server: Server, provider: TestProvider): Promise<void> {
  const token = await provider.token('stranger')
  const cause = /there is no user sub=stranger/
  await assert.rejects(clientOf(t, server, { token }).get('shop/a'), cause)
  await assert.rejects(redisAt(t, server, 'oidc', token), cause)
  await assert.rejects(
    quorate(server, ['oidc', token], 'topic', 'list', '--sasl-mechanism=OAUTHBEARER'),
    cause,
  )
  const response = await fetch(`http://${server.node.endpoint}/schema-registry/subjects`, {
    headers: { authorization: `Bearer ${token}` },
  })
  assert.match(await response.text(), cause)
}

async function useKafkaClients(
  t: TestContext,
  { broker }: Server,
  { tokenUrl }: TestProvider,
): Promise<void> {
  const common = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'OAUTHBEARER',
    'sasl.oauthbearer.token.endpoint.url': tokenUrl,
  }
  const forLibrdkafka = {
    ...common,
    'bootstrap.servers': broker,
    'sasl.oauthbearer.method': 'oidc',
    'sasl.oauthbearer.client.id': 'shop',
    'sasl.oauthbearer.client.secret': clientSecret,
  }
  const script = `import confluent_kafka, json, sys
producer = confluent_kafka.Producer(json.loads(sys.argv[1]))
producer.produce('shop', b'1', on_delivery=lambda error, _: print(error or 'delivered'))
producer.flush(90)`
  assert.equal(await run('python3', '-c', script, JSON.stringify(forLibrdkafka)), 'delivered\n')

  const prefix = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin'
  const forJava = {
    ...common,
    'sasl.login.callback.handler.class': `${prefix}CallbackHandler`,
    'sasl.jaas.config': `${prefix}Module required clientId="shop" clientSecret="${clientSecret}";`,
  }
  const path = join(temporaryDirectory(t), 'client.properties')
  writeFileSync(
    path,
    Object.entries(forJava)
      .map((entry) => entry.join('='))
      .join('\n'),
  )
  const java = [`-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl}`, '-cp', kafkaClassPath()]
  const tool = ['org.apache.kafka.tools.TopicCommand', '--bootstrap-server', broker, '--command-config', path]
  assert.equal(await run('java', ...briefJava, ...java, ...tool, '--list'), 'shop\n')
}

async function outliveTokens(
  t: TestContext,
  servers: readonly [Server, Server],
  provider: TestProvider,
): Promise<void> {
  const [server] = servers
  const publisher = await redisAt(t, server, 'root', 'secret')
  provider.ttlSeconds = 30
  t.after(() => {
    provider.ttlSeconds = 600
  })
  const renewing = clientOf(t, server, { token: () => provider.token() })
  const jobs = renewing.jobs<string>('shop')
  const [began, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const seen: string[] = []
  await jobs.add('long')
  const handler = async ({ data }: Job<string>): Promise<void> => {
    seen.push(data)
    began.resolve()
    await released.promise
  }
  await jobs.work(handler, { concurrency: 4, onError: (error) => seen.push(messageOf(error)) })
  await began.promise
  await renewing.versions.get('shop:cart')

  const token = await provider.token()
  const [probe, renewed] = [await redisAt(t, server, 'oidc', token), await redisAt(t, server, 'oidc', token)]
  const subscriber = await connectLines(server.redisPort)
  subscriber.send(`AUTH oidc ${token}\r\nSUBSCRIBE shop\r\n`)
  await subscriber.read(':1\r\n')
  const watches = [renewing, ...servers.map((each) => clientOf(t, each, { token }))].map((client) =>
    client.watch('shop/watched', { fromRevision: 1 })[Symbol.asyncIterator](),
  )
  await renewing.put('shop/watched', 'early')
  await Promise.all(watches.map((watch) => watch.next()))
  const producer = connect({ brokers: server.broker, token })
  t.after(() => producer.close())
  await producer.topic('shop').publish('early')
  await expiryOf(probe)
  await assert.rejects(producer.topic('shop').publish('late'), /expired/)

  await renewing.put('shop/watched', 'late')
  const [continued, ...ended] = await Promise.all(
    watches.map((watch) => watch.next().then(() => 'event', messageOf)),
  )
  assert.equal(continued, 'event')
  for (const message of ended) assert.match(message, /expired/)
  await publisher.must('PUBLISH shop late')
  assert.equal(await subscriber.closed(), '')
  await renewed.must(['AUTH', 'oidc', await provider.token()])
  assert.equal(await renewed.must('GET shop:a'), '1')
  await renewing.versions.get('shop:cart')
  await jobs.add('late')
  await eventually('late job', () => seen.find((name) => name === 'late'), deadlineMs)
  released.resolve()
  await eventually('finished job', async () => (await jobs.counts()).pending === 0 || undefined, deadlineMs)
  assert.deepEqual(seen, ['long', 'late'])
}

async function expiryOf(redis: RedisClient): Promise<void> {
  await eventually(
    'expiry',
    async () => errorOf(await redis.call(['PING']))?.startsWith('NOAUTH') || undefined,
    deadlineMs,
  )
}

/** Returns a follower and the data node. */
function providerFlags({ issuer }: TestProvider): string[] {
  return [`--oidc-issuer=${issuer}`, `--oidc-audience=${audience}`]
}

function rootFlag(t: TestContext): string {
  const password = join(temporaryDirectory(t), 'root')
  writeFileSync(password, 'secret')
  return `--initial-root-password-file=${password}`
}

async function startNodes(t: TestContext, provider: TestProvider): Promise<[Server, Server]> {
  const flags = ['--join-token=sixteen-characters', ...providerFlags(provider)]
  const cluster = await planCluster(t, 3, [...flags, rootFlag(t)])
  const serve = async (node: ProcessNode): Promise<Server> => ({ node, ...(await serveAllProtocols(node)) })
  const voters = await Promise.all(cluster.nodes.map(serve))
  await cluster.start()
  const leader = await cluster.leader()
  const [follower, lost] = voters.filter(({ node }) => node !== leader) as [Server, Server]
  await addShop(follower)
  const joining = [...flags, `--join=${leader.peerUrl}`, '--roles=kafka,redis']
  const dataNode = await serve(
    new ProcessNode('d1', join(cluster.directory, 'd1'), await freePorts(3), joining),
  )
  cluster.nodes.push(dataNode.node)
  await dataNode.node.startReady()
  await lost.node.end('SIGTERM')
  return [follower, dataNode]
}

async function addShop(server: Server): Promise<void> {
  const asRoot = (...args: string[]) => quorate(server, ['root', 'secret'], ...args)
  await asRoot('role', 'add', 'shop')
  await asRoot('role', 'grant', 'shop', 'readwrite', 'shop', '--prefix')
  await asRoot('user', 'add', user, '--no-password', '--role=shop')
  for (const resource of ['topic', 'group'])
    await asRoot('acl', 'allow', user, 'all', resource, 'shop', '--prefix')
  await asRoot('topic', 'create', 'shop')
  // A partition that moves would interrupt its jobs.
  await asRoot('placement', 'pause')
}

async function quorate(
  { node, broker }: Server,
  [name, password]: readonly [string, string],
  ...args: string[]
): Promise<string> {
  const command = startProgram(args, {
    QUORATE_USER: name,
    QUORATE_PASSWORD: password,
    QUORATE_ENDPOINTS: node.endpoint,
    QUORATE_BROKERS: broker,
  })
  assert.equal((await command.ended(deadlineMs)).code, 0, `quorate ${args.join(' ')}: ${command.stderr}`)
  return command.stdout
}

function clientOf(t: TestContext, { node }: Server, options: ClientOptions): Client {
  const client = connect(node.endpoint, options)
  t.after(() => client.close())
  return client
}

async function redisAt(t: TestContext, server: Server, name: string, password: string): Promise<RedisClient> {
  const redis = await RedisClient.connect(server)
  t.after(() => redis.close())
  await redis.must(['AUTH', name, password])
  return redis
}
