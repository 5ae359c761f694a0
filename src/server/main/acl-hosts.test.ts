// The host of an access rule, at every route that leads to topics.
import assert from 'node:assert/strict'
import { request } from 'node:http'
import test from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { freePorts } from '../../../test/support/ports.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { commitOffsets, createAccessRule, createTopic, KafkaClient } from '../../kafka/client/index.ts'
import { configFromFlags, createEnvironment, parseFlags, startServer } from './index.ts'

/** The brokers see the node's own clients at the first address. Only Linux has the second one without a setup. */
const [own, other] = ['127.0.0.1', '127.0.0.2']

test('every route applies a rule to the address of the HTTP client', {
  skip: process.platform !== 'linux',
}, async (t) => {
  if (isLeftOut(t)) return
  const [port, peer, kafka] = await freePorts(3)
  const flags = [
    `--data-dir=${temporaryDirectory(t)}`,
    `--listen-client-urls=http://${own}:${port}`,
    `--listen-peer-urls=http://${own}:${peer}`,
    `--listen-kafka-urls=${own}:${kafka}`,
    '--listen-redis-urls=',
  ]
  const config = configFromFlags(parseFlags(flags, {}))
  const environment = { ...createEnvironment(config), logger: silentLogger }
  const server = await startServer(config, { failed: (error) => assert.fail(String(error)) }, environment)
  const route = await server.openKafkaRoute()
  const client = new KafkaClient({ ...route, time: environment.time, clientId: 'test', timeoutMs: 30_000 })
  const send = (
    localAddress: string,
    token: string,
    path: string,
    body?: object,
  ): Promise<[number, string]> =>
    new Promise((resolve, reject) => {
      const origin = path.startsWith('/page/') && { origin: `http://${own}:${port}` }
      const headers = { connection: 'close', ...origin, ...(token !== '' && { authorization: token }) }
      const options = { host: own, port, path, localAddress, headers, method: body ? 'POST' : 'GET' }
      request(options, async (response) =>
        resolve([response.statusCode ?? 0, (await response.toArray()).join('')]),
      )
        .on('error', reject)
        .end(body && JSON.stringify(body))
    })
  const post = async (path: string, body: object): Promise<string> => (await send(own, '', path, body))[1]
  try {
    await createTopic(client, {
      name: 'orders',
      partitions: 1,
      replicas: undefined,
      configuration: new Map(),
    })
    await commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 0 }])
    await post('/schema-registry/subjects/orders-value/versions', { schema: '"int"' })
    for (const name of ['root', own, other]) await post('/v3/auth/user/add', { name, password: name })
    await post('/v3/auth/user/grant', { user: 'root', role: 'root' })
    // Each user has the name of the only host from which it may come.
    for (const host of [own, other]) {
      const rule = { permission: 'allow', user: host, host, operation: 'all', isPrefix: false } as const
      await createAccessRule(client, { ...rule, resource: 'topic', name: 'orders' })
      await createAccessRule(client, { ...rule, resource: 'group', name: 'billing' })
    }
    await post('/v3/auth/enable', {})
    const routes: readonly (readonly [path: string, body?: object])[] = [
      ['/v3/topics/produce', { topic: 'orders', value: 1 }],
      ['/v3/topics/read', { topic: 'orders' }],
      ['/schema-registry/subjects/orders-value/versions/1'],
      ['/page/scan?topic=orders'],
      ['/page/records?topic=orders'],
      ['/page/group?group=billing'],
      ['/page/groups/move?group=billing&topic=orders&to=end', {}],
    ]
    for (const user of [own, other]) {
      const { token } = JSON.parse(await post('/v3/auth/authenticate', { name: user, password: user }))
      for (const from of [own, other]) {
        for (const [path, body] of routes) {
          const [status, text] = await send(from, `Bearer ${token}`, path, body)
          assert.equal(status === 200, from === user, `${path} for ${user} from ${from}: ${text}`)
        }
        for (const path of ['/page/topics', '/page/groups']) {
          const [, text] = await send(from, token, path)
          assert.equal(JSON.parse(text).total, Number(from === user), `${path} for ${user} from ${from}`)
        }
      }
    }
  } finally {
    client.close()
    await server.stop()
  }
})
