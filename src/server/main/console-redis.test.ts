// What the web console reads of Redis, on whole nodes in virtual time.
import assert from 'node:assert/strict'
import test from 'node:test'
import { portFlag, ShardCluster } from '../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present, utf8Encode } from '../../base/util/index.ts'
import { type AccessRequest, planAccessChange } from '../../cluster/auth/index.ts'
import { RedisRoutes } from '../console/index.ts'
import type {
  RedisDatabases,
  RedisLevel,
  RedisMatches,
  RedisSlowLog,
  RedisValue,
} from '../console/redis-data.ts'
import { redisForConsole } from './console-redis.ts'

const encode = (text: string): string => Buffer.from(text).toString('base64url')
const decode = (base64: string): string => Buffer.from(base64, 'base64').toString()

function consoleAt(cluster: WiredCluster, node: StoryNode, token?: string) {
  const routes = new RedisRoutes(redisForConsole(present(node.wired, 'the node runs')))
  const get = <Result>(route: string, query: Record<string, string> = {}): Promise<Result> => {
    const proof = { token, certificateName: undefined }
    const read = routes.read(`/page/redis/${route}`, new URLSearchParams(query), proof)
    return cluster.scheduler.complete(read as Promise<Result>)
  }
  /** A whole scan: "a: 2" is a folder with two keys. */
  const list = async (
    database: string,
    prefix = '',
    more: Record<string, string> = {},
  ): Promise<string[]> => {
    const counts = new Map<string, number>()
    const keys: string[] = []
    for (let cursor: string | undefined = '0'; cursor !== undefined;) {
      const level: RedisLevel = await get('keys', { database, prefix: encode(prefix), cursor, ...more })
      for (const { name, count } of level.folders) counts.set(name, (counts.get(name) ?? 0) + count)
      keys.push(...level.keys.map(({ key, type }) => `${decode(key)} ${type}`))
      cursor = level.next
    }
    return [...[...counts].map(([name, count]) => `${decode(name)} ${count}`), ...keys].sort()
  }
  /** All pages of a value, a row in each line. */
  const rows = async (database: string, key: string): Promise<string[]> => {
    const lines: string[] = []
    for (let cursor: string | undefined = '0'; cursor !== undefined;) {
      const page: RedisValue = await get('value', { database, key: encode(key), cursor })
      assert.ok(page.rows.length <= 128)
      lines.push(...page.rows.map((row) => row.map(({ value }) => decode(value)).join(' ')))
      cursor = page.next
    }
    return lines
  }
  const search = async (text: string): Promise<string[]> => {
    const found: string[] = []
    for (let from: string | undefined = ''; from !== undefined;) {
      const { keys, next, gap }: RedisMatches = await get('search', { text, from })
      found.push(...keys.map(({ database, key }) => `${database} ${decode(key)}`), ...(gap ? ['gap'] : []))
      from = next
    }
    return found
  }
  return { get, list, rows, search }
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at)

function usesOf({ nodes }: WiredCluster): string {
  const servers = nodes.flatMap(({ wired }) => Object.values(wired?.served?.redis.servers ?? {}))
  return servers
    .map(({ admin }) => `${admin.total('hits')}/${admin.total('misses')}/${admin.total('commands')}`)
    .join()
}

for (const database of ['0', '3']) {
  test(`database ${database}: every type is listed and paged, and looking is no use of a key`, async (t) => {
    if (database === '0' && isLeftOut(t)) return
    const cluster = new WiredCluster(1, ['--redis-mode=always-writable'])
    await cluster.startAll()
    const node = cluster.node(0)
    const many = numbers(250)
    const long = 'x'.repeat(300_000)
    await cluster.run(
      node,
      `SELECT ${database}`,
      `SET a:text ${long} EX 1000`,
      `HSET a:b:hash ${many.map((at) => `f${at} v${at}`).join(' ')}`,
      `RPUSH list ${many.join(' ')} ${long}`,
      `SADD s[e]t:1 ${many.join(' ')}`,
      `ZADD zset ${many.map((at) => `${-at} m${at}`).join(' ')}`,
      ...many.map((at) => `XADD stream ${at + 1}-0 n ${at}`),
      'XGROUP CREATE stream workers 0',
      'XREADGROUP GROUP workers one COUNT 2 STREAMS stream >',
    )
    await cluster.scheduler.run(3_000)
    const uses = usesOf(cluster)
    const { get, list, rows } = consoleAt(cluster, node)
    assert.deepEqual(await list(database), ['a: 2', 'list list', 's[e]t: 1', 'stream stream', 'zset zset'])
    assert.deepEqual(await list(database, 'a:'), ['a:b: 1', 'a:text string'])
    assert.deepEqual(await list(database, 's[e]t:'), ['s[e]t:1 set'])
    assert.deepEqual(await list(database, '', { flat: '', type: 'hash' }), ['a:b:hash hash'])
    assert.deepEqual(await list(database, '', { pattern: encode('*t') }), ['a: 1', 'list list', 'zset zset'])
    assert.equal((await rows(database, 'a:text')).join(''), long)
    assert.deepEqual((await rows(database, 'a:b:hash')).sort(), many.map((at) => `f${at} v${at}`).sort())
    assert.deepEqual(await rows(database, 'list'), [
      ...many.map((at) => `${at} ${at}`),
      `250 ${long.slice(0, 8_192)}`,
    ])
    assert.deepEqual((await rows(database, 's[e]t:1')).sort(), many.map(String).sort())
    assert.deepEqual(await rows(database, 'zset'), many.map((at) => `m${at} ${-at}`).reverse())
    assert.deepEqual(await rows(database, 'stream'), many.map((at) => `${at + 1}-0 1 n ${at}`).reverse())
    const value = (key: string) => get<RedisValue>('value', { database, key: encode(key) })
    const { ttlMs = 0, bytes, length } = await value('a:text')
    assert.ok(ttlMs > 990_000 && ttlMs <= 997_000 && bytes >= length && length === long.length)
    assert.deepEqual((await value('stream')).groups, [
      { name: btoa('workers'), consumerCount: 1, pendingCount: 2, lastId: '2-0', lag: 248 },
    ])
    assert.equal(await value('missing'), null)
    assert.equal(usesOf(cluster), uses)
    const peeks = ['PEEK list 999', 'PEEK list 1-1', 'PEEK list 0 0', 'PEEK missing']
    const [, beyond, ...others] = await cluster.run(node, `SELECT ${database}`, ...peeks)
    assert.deepEqual((beyond as unknown[]).toSpliced(2, 1), ['list', -1, 251, '0', [], []])
    assert.deepEqual(others, [{ error: 'ERR invalid cursor' }, { error: 'ERR syntax error' }, null])
    const keys = ['a:text', 'a:b:hash', 'list', 's[e]t:1', 'zset', 'stream']
    const [, ...idle] = await cluster.run(
      node,
      `SELECT ${database}`,
      ...keys.map((key) => `OBJECT IDLETIME ${key}`),
    )
    assert.ok(
      idle.every((seconds) => Number(seconds) >= 2),
      `${idle}`,
    )
  })
}

test('a document is listed, and paged by the values at its top', async () => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const [node, many] = [cluster.node(0), numbers(250)]
  await cluster.run(
    node,
    `JSON.MSET array $ [${many}] object $ {"a":[${many}],"b.c":{}} scalar $ 1.0`,
    'SET text 1',
  )
  const { list, rows } = consoleAt(cluster, node)
  assert.deepEqual(await list('0', '', { type: 'ReJSON-RL' }), [
    'array ReJSON-RL',
    'object ReJSON-RL',
    'scalar ReJSON-RL',
  ])
  assert.deepEqual(
    await rows('0', 'array'),
    many.map((at) => `$[${at}] ${at}`),
  )
  assert.deepEqual(
    [await rows('0', 'object'), await rows('0', 'scalar')],
    [[`$.a [${many}]`, '$["b.c"] {}'], ['$ 1.0']],
  )
})

test('looking creates neither the consistent databases nor shards, and a wrong question gets its cause', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(1, ['--redis-mode=always-writable', portFlag('n1')])
  await cluster.startAll()
  const { get, list, search } = consoleAt(cluster, cluster.node(0))
  const { databases } = await get<RedisDatabases>('databases')
  assert.deepEqual(databases.slice(0, 2), [
    { name: '0', mode: 'always-writable', keyCount: 0 },
    { name: '1', mode: 'consistent', keyCount: 0 },
  ])
  assert.deepEqual([databases.length, await list('1'), await search('a')], [16, [], []])
  assert.equal(await get('value', { database: '1', key: encode('a') }), null)
  assert.deepEqual(await get('slow'), { thresholdMs: 10, entries: [] })
  for (const database of ['16', 'sharded', '-1', ''])
    await assert.rejects(list(database), /no such Redis database/)
  await assert.rejects(get('keys', { cursor: 'x' }), /invalid cursor/)
  await assert.rejects(get('value', { cursor: 'x' }), /invalid cursor/)
  await assert.rejects(search('x'.repeat(201)), /longer than 200/)
  const { consistent, sharded } = present(cluster.node(0).wired?.redis, 'it runs')
  assert.deepEqual([consistent.exists, sharded.table], [false, undefined])
})

test('a node without replicas shows all databases and slow logs, also while another one is down', async (t) => {
  if (isLeftOut(t)) return
  const cluster = await ShardCluster.started(3, ['--redis-copies=2'])
  const plain = (node: StoryNode, ...commands: string[]) =>
    WiredCluster.prototype.connect
      .call(cluster, node)
      .then((connection) =>
        Promise.all(commands.map((command) => connection.call(command.split(' '), 30_000))),
      )
  const names = numbers(700).map((at) => `user:${at}`)
  for (const database of [0, 2])
    await cluster.scheduler.complete(
      plain(cluster.node(0), `SELECT ${database}`, ...names.map((key) => `SET ${key} ${key}`)),
    )
  for (const [node, own] of Map.groupBy(names, (key) => cluster.leaderOf(key)))
    await cluster.run(node, ...own.map((key) => `SET ${key} ${key}`))
  const [bare] = (await cluster.addDataNodes(['n4'], ['--roles=kafka', '--redis-copies=2'])) as [StoryNode]
  await cluster.scheduler.run(20_000)
  assert.equal(bare.wired?.redis?.consistent.hasReplica, false)

  await cluster.scheduler.complete(plain(cluster.node(0), 'CONFIG SET slowlog-log-slower-than 0'))
  for (const node of cluster.nodes) await cluster.scheduler.complete(plain(node, `ECHO ${node.name}`))
  await cluster.at(cluster.node(1), 'ECHO shard')
  await cluster.scheduler.complete(plain(cluster.node(0), 'CONFIG SET slowlog-log-slower-than 10000'))
  const { entries } = await consoleAt(cluster, bare).get<RedisSlowLog>('slow')
  const echoes = entries.filter(({ args }) => decode(args[0] ?? '') === 'ECHO')
  assert.deepEqual(
    echoes.map(({ args, node, isSharded }) => `${decode(args[1] ?? '')} ${node} ${isSharded}`).sort(),
    [...['n1 n1 false', 'n2 n2 false', 'n3 n3 false', 'n4 n4 false', 'shard n2 true']],
  )

  const look = async (node: StoryNode): Promise<void> => {
    const uses = usesOf(cluster)
    const { get, list, rows, search } = consoleAt(cluster, node)
    const { databases } = await get<RedisDatabases>('databases')
    const filled = databases.filter(({ keyCount }) => keyCount !== 0)
    assert.deepEqual(
      filled.map(({ name, keyCount }) => `${name} ${keyCount}`),
      ['0 700', '2 700', 'sharded 700'],
    )
    for (const { name } of filled) {
      assert.deepEqual(await list(name), ['user: 700'])
      assert.deepEqual(await list(name, 'user:'), names.map((key) => `${key} string`).sort())
      for (const key of names.slice(0, 6)) assert.deepEqual(await rows(name, key), [key])
    }
    assert.deepEqual(await search('ER:699'), ['0 user:699', '2 user:699', 'sharded user:699'])
    assert.equal(usesOf(cluster), uses)
  }
  await look(bare)
  const leader = present(
    cluster.nodes.find(({ wired }) => wired?.redis?.status().group?.role === 'leader'),
    'one leads',
  )
  cluster.crash(leader)
  await cluster.scheduler.run(10_000)
  await look(bare)
  const other = present(cluster.running[0], 'one runs')
  await look(other)

  cluster.crash(other)
  await assert.rejects(consoleAt(cluster, bare).list('2'), /does not answer|CLUSTERDOWN/)
})

test('a stretch of a scan is bounded, also if all keys share a slot', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(1, ['--redis-mode=always-writable'])
  await cluster.startAll()
  const fill = (name: (at: number) => string, count: number): string[] =>
    numbers(count / 1_000).map(
      (part) =>
        `MSET ${numbers(1_000)
          .map((at) => `${name(part * 1_000 + at)} 1`)
          .join(' ')}`,
    )
  await cluster.run(
    cluster.node(0),
    ...fill((at) => `{q}:${at}`, 3_000),
    'SELECT 1',
    ...fill((at) => `k:${at}`, 120_000),
  )
  const { get, list, search } = consoleAt(cluster, cluster.node(0))
  const { folders, progress } = await get<RedisLevel>('keys', { database: '1' })
  const count = folders[0]?.count ?? 0
  assert.ok(
    count > 90_000 && count < 110_000 && Math.abs(progress - count / 120_000) < 0.02,
    `${count} ${progress}`,
  )
  assert.deepEqual(await list('1'), ['k: 120000'])
  assert.ok((await get<RedisLevel>('keys', { database: '1', flat: '' })).keys.length < 500)
  const tagged = await get<RedisLevel>('keys', { flat: '' })
  assert.deepEqual([tagged.keys.length, tagged.omittedCount], [2_000, 1_000])
  assert.deepEqual(await search('k:119999'), ['1 k:119999'])
})

test('a user sees only the keys that it may read, and only root the slow log', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(3, ['--redis-mode=always-writable'])
  await cluster.startAll()
  for (const database of [0, 1])
    await cluster.run(cluster.node(0), `SELECT ${database}`, 'MSET app:a 1 secret:app 2')
  const { catalog, access } = present(cluster.node(0).wired, 'the node runs')
  const permission = { type: 'read', key: utf8Encode('app'), rangeEnd: utf8Encode('apq') } as const
  const credentials = await access.authenticator.hashPassword('pass')
  const requests: readonly AccessRequest[] = [
    ...['root', 'alice'].flatMap((name): AccessRequest[] => [
      { kind: 'addUser', user: name, credentials },
      { kind: 'addRole', role: name },
      { kind: 'grantRole', user: name, role: name },
    ]),
    { kind: 'grantPermission', role: 'alice', permission },
    { kind: 'enable' },
  ]
  for (const request of requests) {
    const { changes } = planAccessChange(catalog, request, new Uint8Array(32))
    const options = { timeoutMs: 5_000, accessVersion: access.control.version }
    if (changes.length > 0) await cluster.scheduler.complete(catalog.commit(changes, options))
  }
  await cluster.scheduler.run(300)
  for (const node of cluster.nodes.slice(0, 2)) {
    for (const route of ['databases', 'keys', 'value', 'search', 'slow']) {
      await assert.rejects(consoleAt(cluster, node).get(route), /user name is empty/)
      await assert.rejects(consoleAt(cluster, node, 'root:wrong').get(route), /invalid auth token/)
    }
    const alice = consoleAt(cluster, node, 'alice:pass')
    const denied = { code: 'permission-denied' }
    for (const database of ['0', '1']) {
      assert.deepEqual(
        [await alice.list(database, 'app:'), await alice.rows(database, 'app:a')],
        [['app:a string'], ['1']],
      )
      await assert.rejects(alice.list(database), denied)
      await assert.rejects(alice.list(database, 'app:', { pattern: encode('*') }), denied)
      await assert.rejects(alice.rows(database, 'secret:app'), denied)
    }
    assert.deepEqual(await alice.search('app'), ['0 app:a', '1 app:a', 'gap'])
    assert.deepEqual(await alice.search('secret:app'), ['gap'])
    assert.ok((await alice.get<RedisDatabases>('databases')).databases.every((one) => !('keyCount' in one)))
    await assert.rejects(alice.get('slow'), denied)
    const root = consoleAt(cluster, node, 'root:pass')
    assert.deepEqual(await root.list('1'), ['app: 1', 'secret: 1'])
    assert.deepEqual((await root.get<RedisSlowLog>('slow')).entries, [])
  }
})
