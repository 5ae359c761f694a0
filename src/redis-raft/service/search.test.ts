// Search indexes on whole nodes. src/redis/search tests the queries themselves.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, Story } from '../../../test/support/consistent-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import type { Reply } from '../../redis/codec/index.ts'

const create = 'FT.CREATE i PREFIX 1 d SCHEMA n NUMERIC SORTABLE t TAG'
const all = 'FT.SEARCH i * SORTBY n NOCONTENT'
const count = 'FT.SEARCH i * LIMIT 0 0'
const cursor = 'FT.AGGREGATE i * SORTBY 1 @n MAX 9 WITHCURSOR COUNT 1'

/** Returns a script that writes the documents d1 to dN, whose field n has their number. */
function fill(documentCount: number): string {
  return `EVAL for\tn=1,${documentCount}\tdo\tredis.call('HSET','d'..n,'n',n)end 0`
}

async function storyWith(...commands: readonly string[]): Promise<Story> {
  const story = await Story.begin()
  assert.doesNotMatch(await story.run(story.roles[0], ...commands), /-[A-Z]/)
  return story
}

function routesOf({ wired }: StoryNode) {
  return present(wired?.redis, 'the node runs').consistent.routes
}

function firstIndexOf(node: StoryNode) {
  return [...(routesOf(node).indexWork?.indexes.all() ?? [])][0]
}

/** Returns the id of the cursor in the last reply. */
function cursorIn(replies: readonly Reply[]): Reply {
  return (replies.at(-1) as readonly Reply[])[1] as Reply
}

test('a query at any node sees the writes before it, and a follower runs it on its own replica', async () => {
  const story = await storyWith('HSET d1 n 1 t a', create, 'JSON.SET d9 $ {"n":9}', 'HSET other n 5')
  const [leader, follower] = story.roles
  assert.equal(await story.run(follower, 'HSET d2 n 2 t b', all, 'DEL d1', all), ':2 *3 :2 d1 d2 :1 *2 :1 d2')
  await story.pass(1_000)
  await story.run(leader, 'RENAME d2 d3')
  const { count: forwardedCount } = routesOf(follower).forwarder
  assert.equal(await story.run(follower, 'FT.SEARCH i @t:{b}', 'FT.TAGVALS i t'), '*3 :1 d3 *4 n 2 t b *1 b')
  assert.equal(routesOf(follower).forwarder.count, forwardedCount)
})

test('a missing index or cursor gets the exact error of Redis 7.4, which libraries compare', async () => {
  const story = await storyWith(create)
  for (const [error, ...lines] of [
    ['Unknown Index name', 'FT.DROPINDEX x', 'FT.DROPINDEX x DD', 'FT.TAGVALS x t'],
    ['Unknown index name', 'FT.INFO x', 'FT.ALTER x SCHEMA ADD u TAG'],
    ['Unknown index name (or name is an alias itself)', 'FT.ALIASADD a x', 'FT.ALIASUPDATE a x'],
    ['x: no such index', 'FT.SEARCH x *', 'FT.AGGREGATE x *'],
    ['Cursor not found', 'FT.CURSOR READ i 1', 'FT.CURSOR READ x 1'],
    ['Cursor does not exist', 'FT.CURSOR DEL i 1'],
  ])
    for (const line of lines) assert.equal(await story.run(story.roles[1], line), `-${error}`, line)
})

test('indexes and aliases belong to their database, and end with a flush', async () => {
  const story = await storyWith(
    create,
    'HSET d1 n 1 u x',
    'FT.ALIASADD a i',
    'SELECT 1',
    create,
    'HSET d2 n 2',
  )
  const run = (...lines: string[]): Promise<string> => story.run(story.roles[1], ...lines)
  assert.match(await run(create, 'FT.ALIASADD a i'), /^-Index already exists -Alias already exists$/)
  assert.equal(await run('FT.CREATE a PREFIX 1 x SCHEMA n TAG'), '-Index already exists')
  assert.equal(await run('FT.ALTER a SCHEMA ADD u TAG', 'FT.SEARCH a @u:{x} NOCONTENT'), '+OK *2 :1 d1')
  assert.equal(await run('FT.ALIASUPDATE b i', 'FT.ALIASDEL a', 'FT.INFO a'), '+OK +OK -Unknown index name')
  assert.equal(await run('SWAPDB 0 1', all, 'SELECT 1', all), '+OK *2 :1 d2 +OK *2 :1 d1')
  assert.equal(await run('FLUSHDB', 'FT._LIST', 'FT.ALIASDEL b'), '+OK *0 -Alias does not exist')
  assert.equal(await run('SELECT 1', 'FT._LIST', 'FT.DROPINDEX i', 'DBSIZE'), '+OK *1 i +OK :1')
  await story.pass(1_000)
  for (const node of story.roles) assert.equal(routesOf(node).indexWork?.indexes.count, 0)
})

test('a transaction and a script see their own writes, and a script that is undone leaves no trace', async () => {
  const story = await storyWith(create, 'HSET d1 n 1')
  const [, follower] = story.roles
  assert.equal(
    await story.run(follower, 'MULTI', 'HSET d2 n 2', all, 'EXEC'),
    '+OK +QUEUED +QUEUED *2 :1 *3 :2 d1 d2',
  )
  const query = "redis.call('DEL','d1');local\tr=redis.call('FT.SEARCH','i','*','NOCONTENT');"
  const undone = `EVAL ${query}redis.call('FT.DROPINDEX','i');return{('x'):rep(2e7),('x'):rep(2e7)} 0`
  assert.match(await story.run(follower, undone, all), /^-ERR The script was ended.* \*3 :2 d1 d2$/)
  assert.equal(await story.run(follower, `EVAL ${query}return(r) 0`), '*2 :1 d2')
})

test('a deposed leader shows no write that is lost, and the next leader has all others', async () => {
  const story = await storyWith(create, fill(300))
  const [leader, follower] = story.roles
  const [write, query] = [await story.clientAt(leader), await story.clientAt(leader)]
  story.isolate(leader)
  void write(fill(600))
  await story.pass(20)
  const doubtful = query(count)
  await story.pass(5_000)
  assert.equal(await story.run(follower, 'DEL d1', count), ':1 *1 :299')
  assert.match(await story.end(doubtful), /^-CLUSTERDOWN/)
  story.cluster.network.heal()
  await story.pass(5_000)
  for (const node of story.roles) assert.equal(await story.run(node, 'READONLY', count), '+OK *1 :299')
})

test('a query that waits for a build holds up nobody, and shows the data of its own moment', async () => {
  const story = await storyWith(fill(3_000))
  const [leader] = story.roles
  const [query, other] = [await story.clientAt(leader), await story.clientAt(leader)]
  assert.match(await story.end(query(create, 'FT.INFO i')), /\+indexing :1 /)
  let isAnswered = false
  const answer = query('FT.SEARCH i * SORTBY n DESC LIMIT 0 2', 'PING').finally(() => {
    isAnswered = true
  })
  await story.cluster.until(() => routesOf(leader).indexWork?.longQueryCount === 1, 'the query waits')
  await story.end(other('DEL d3000', 'HSET d2999 n 0', 'HSET d9000 n 9000'))
  assert.equal(isAnswered, false)
  assert.equal(await story.end(answer), '*5 :3000 d3000 *2 n 3000 d2999 *2 n 2999 +PONG')
  assert.equal(
    await story.run(leader, 'FT.SEARCH i * SORTBY n DESC LIMIT 0 2 NOCONTENT'),
    '*3 :3000 d9000 d2998',
  )
})

/** Returns a story whose index does no work on any node, so that each query waits at the leader. */
async function storyWithStuckIndex(): Promise<Story> {
  const story = await storyWith(fill(3_000), create)
  for (const node of story.roles) {
    await story.cluster.until(() => firstIndexOf(node) !== undefined, 'the node has the index')
    present(firstIndexOf(node), 'it has the index').awaitsGraphs = true
  }
  return story
}

test('a long query ends soon after its client has left, also through a follower, and SLOWLOG has its whole time', async (t) => {
  if (isLeftOut(t)) return
  const story = await storyWithStuckIndex()
  const [leader, follower] = story.roles
  const queryCount = (): number | undefined => routesOf(leader).indexWork?.longQueryCount
  for (const node of [leader, follower]) {
    const connection = await story.end(story.cluster.connect(node))
    connection.call(all.split(' '), 100_000).catch(() => undefined)
    await story.pass(1_200)
    assert.equal(queryCount(), 1)
    connection.close('the client gives up')
    await story.pass(1_200)
    assert.equal(queryCount(), 0)
  }
  assert.match(await story.run(leader, 'SLOWLOG GET 1'), / :2\d{6} \*6 FT.SEARCH /)
})

test('a long query through a follower does not delay the calls that are forwarded in the same turn', async () => {
  const story = await storyWithStuckIndex()
  const [, follower] = story.roles
  const [query, other] = [await story.clientAt(follower), await story.clientAt(follower)]
  const { scheduler } = story.cluster
  // Followers run neither of these themselves. After the pause, the node reads both in one turn.
  follower.machine.pause()
  void query(cursor)
  const counted = other('DBSIZE')
  await story.pass(5)
  follower.machine.resume()
  const beganMs = scheduler.now
  assert.equal(await story.end(counted), ':3000')
  assert.ok(scheduler.now - beganMs < 100, `${scheduler.now - beganMs} ms`)
})

test('the replies to the writers of an index that is behind wait for it, and those of other clients do not', async (t) => {
  if (isLeftOut(t)) return
  const story = await storyWith(create, count)
  const [leader] = story.roles
  const [writer, other] = [await story.clientAt(leader), await story.clientAt(leader)]
  const index = present(firstIndexOf(leader), 'it has the index')
  const { engine } = index
  const { update } = engine
  // Simulated time stands still during work, so each update moves the clock of the node by 1 ms.
  const { time } = routesOf(leader)
  const { monotonicMs } = time
  let workMs = 0
  time.monotonicMs = () => monotonicMs.call(time) + workMs
  engine.update = (...args) => {
    workMs += 1
    return update.apply(engine, args)
  }
  void other(fill(900))
  await story.cluster.until(
    () => routesOf(leader).indexWork?.backlogs.isAnyBehind === true,
    'the index is behind',
    2_000,
  )
  // An index that waits for its graphs does no steps.
  index.awaitsGraphs = true
  const replied: string[] = []
  const written = writer('HSET d0 n 0').then((reply) => replied.push(reply))
  replied.push(await story.end(other('SET k 1')))
  await story.pass(100)
  assert.deepEqual(replied, ['+OK'])
  index.awaitsGraphs = false
  await story.pass(200)
  assert.deepEqual(replied, ['+OK', ':1'])
  await written
})

test('a key or field that has expired is in no result, at any node', async () => {
  const story = await storyWith(create, fill(3), 'HSET d2 t a')
  for (const node of story.roles) await story.run(node, all)
  await story.pass(1_000)
  await story.run(story.roles[0], 'PEXPIRE d1 300', 'HPEXPIRE d2 300 FIELDS 1 t', 'CLIENT PAUSE 5000 WRITE')
  // The pause stops active expiry.
  await story.pass(500)
  for (const node of story.roles.toReversed())
    assert.equal(await story.run(node, all, 'FT.SEARCH i @t:{a}'), '*3 :2 d2 d3 *1 :0')
})

test('a node that restarts, or gets a snapshot, builds its indexes again', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story()
  for (const node of story.cluster.nodes) node.flags = ['--snapshot-log-bytes=0']
  await story.cluster.startAll()
  await story.run(story.cluster.node(0), create, fill(50))
  const [leader, restarted, deaf] = story.roles
  await story.pass(1_000)
  let skippedCount = 0
  routesOf(deaf).listeners.add({ skipped: () => skippedCount++ })
  story.isolate(deaf)
  await story.run(leader, 'DEL d1')
  for (let i = 0; i < 100; i++) await story.run(leader, `SET filler ${`${i}`.padEnd(4_000, 'x')}`)
  await story.pass(5_000)
  // A leader also has entries in memory.
  for (const node of [leader, restarted]) story.cluster.crash(node)
  await story.cluster.startAll()
  story.cluster.network.heal()
  await story.pass(10_000)
  assert.ok(skippedCount > 0)
  for (const node of [restarted, deaf]) {
    const { count: forwardedCount } = routesOf(node).forwarder
    assert.equal(await story.run(node, 'READONLY', count), '+OK *1 :49')
    assert.equal(routesOf(node).forwarder.count, forwardedCount)
  }
})

test('a cursor can be read at any node, and ends when it is idle, with its index, and with its leader', async () => {
  const story = await storyWith(create, fill(4))
  const [leader, one, other] = story.roles
  const open = async (options = ''): Promise<Reply> =>
    cursorIn(await story.cluster.run(one, cursor + options))
  const read = (id: Reply): Promise<string> => story.run(other, `FT.CURSOR READ i ${id}`)
  const [first, idle, deleted] = [await open(), await open(' MAXIDLE 500'), await open()]
  assert.match(
    await story.run(one, 'FT.INFO i'),
    /\*8 \+global_idle :3 \+global_total :3 \+index_capacity :1024 \+index_total :3 /,
  )
  await story.run(leader, 'DEL d2')
  assert.match(await read(first), new RegExp(`\\*2 n 2 :${first}$`))
  assert.match(await story.run(one, `FT.CURSOR READ i ${first} COUNT 5`), /n 3 \*2 n 4 :0$/)
  assert.equal(await story.run(one, `FT.CURSOR DEL i ${deleted}`), '+OK')
  await story.pass(1_000)
  for (const id of [first, idle, deleted]) assert.match(await read(id), /^-Cursor not found/)
  const dropped = await open()
  await story.run(leader, 'FT.DROPINDEX i', create)
  assert.match(await read(dropped), /^-Cursor not found/)
  const lost = await open()
  story.isolate(leader)
  assert.match(await read(lost), /^-ERR The leader has changed or did not respond/)
  assert.match(await read(lost), /^-Cursor not found/)
})

test('a user sees only the documents that it may read, and changes only an index whose keys it may write', async () => {
  const story = await storyWith(create, fill(12), 'HSET d1 t mine', 'HSET d2 t secret')
  await story.enableAccessControl('secret')
  const users = [
    'ann on >pw ~d1* +@search',
    'bob on >pw %R~d* +@search',
    'eve on >pw ~* +@hash',
    'joe on >pw ~[d]* +@search',
    'app on >pw ~* +@read +@write -@dangerous',
  ]
  await story.run(story.roles[0], 'AUTH root secret', ...users.map((user) => `ACL SETUSER ${user}`))
  await story.pass(1_000)
  for (const node of story.roles.slice(0, 2)) {
    const as = async (user: string, line: string): Promise<string> =>
      (await story.run(node, `AUTH ${user} pw`, line)).slice('+OK '.length)
    assert.deepEqual(
      [await as('ann', all), await as('ann', 'FT.TAGVALS i t')],
      ['*5 :4 d1 d10 d11 d12', '*1 mine'],
    )
    assert.equal(await as('bob', count), '*1 :12')
    assert.match(await as('joe', 'FT.CREATE j PREFIX 1 [d] SCHEMA n TAG'), /^-NOPERM/)
    assert.equal(await as('app', count), '*1 :12')
    for (const line of [
      'FT.DROPINDEX i DD',
      'FT.TAGVALS i t',
      'FT._LIST',
      'FT.INFO i',
      'FT.CREATE j SCHEMA n TAG',
    ])
      assert.match(await as('app', line), /^-NOPERM/)
    for (const line of ['FT.INFO i', 'FT.CREATE j SCHEMA n TAG'])
      assert.match(await as('ann', line), /^-NOPERM/)
    for (const line of [
      'FT.DROPINDEX i DD',
      'FT.DROPINDEX i',
      'FT.ALTER i SCHEMA ADD u TAG',
      'FT.ALIASADD a i',
    ])
      assert.match(await as('bob', line), /^-NOPERM/)
    for (const [user, line] of [
      ['eve', all],
      ['bob', 'FT.CONFIG SET TIMEOUT 1'],
    ] as const)
      assert.match(await as(user, line), /^-NOPERM/)
    const id = cursorIn(await story.cluster.run(node, 'AUTH bob pw', cursor))
    assert.match(await as('ann', `FT.CURSOR READ i ${id}`), /^-Cursor not found/)
  }
  const id = cursorIn(await story.cluster.run(story.roles[0], 'AUTH bob pw', cursor))
  await story.run(story.roles[0], 'AUTH root secret', 'ACL SETUSER bob resetkeys ~d1')
  assert.match(
    await story.run(story.roles[0], 'AUTH bob pw', `FT.CURSOR READ i ${id}`),
    /-TRYAGAIN Permissions/,
  )
})

test('FT.DROPINDEX with DD deletes the documents of a large index in the background, and no other key', async (t) => {
  if (isLeftOut(t)) return
  const story = await storyWith(create, fill(2_500), 'SET dx 1', 'HSET other n 1')
  const [leader, follower] = story.roles
  const dropped = (await story.clientAt(follower))('FT.DROPINDEX i DD', 'DBSIZE', 'FT._LIST')
  const keyCount = (): number => routesOf(leader).dataset?.counts(0).keys ?? 0
  await story.cluster.until(() => keyCount() < 2_500, 'the deletion begins')
  assert.ok(keyCount() > 1_000 && routesOf(leader).indexWork?.longQueryCount === 1)
  assert.equal(await story.end(dropped), '+OK :2 *0')
})

test('an index counts towards maxmemory, evicted keys leave it, and a full node can drop it', async (t) => {
  if (isLeftOut(t)) return
  const story = await storyWith(fill(2_000))
  const [leader] = story.roles
  const figure = async (name: string): Promise<number> =>
    Number(new RegExp(`${name}:(\\d+)`).exec(await story.run(leader, 'INFO memory'))?.[1])
  const withoutIndex = await figure('used_memory')
  await story.run(leader, create, count)
  await story.pass(500)
  const indexBytes = await figure('used_memory_search_indexes')
  assert.match(
    await story.run(leader, 'INFO search'),
    new RegExp(`search_used_memory_indexes:${indexBytes} `),
  )
  assert.ok(indexBytes > 20_000 && (await figure('used_memory')) === withoutIndex + indexBytes)
  await story.run(leader, `CONFIG SET maxmemory ${withoutIndex + 5_000}`)
  assert.match(
    await story.run(leader, 'SET k 1', count, 'FT.DROPINDEX i', 'SET k 1'),
    /^-OOM .* \*1 :2000 \+OK \+OK$/,
  )
  await story.run(
    leader,
    create,
    'DEL k',
    count,
    `CONFIG SET maxmemory ${withoutIndex + Math.floor(0.9 * indexBytes)}`,
  )
  await story.run(leader, 'CONFIG SET maxmemory-policy allkeys-lru')
  await story.pass(3_000)
  const [keyCount] = await story.cluster.run(leader, 'DBSIZE')
  assert.ok(Number(keyCount) > 1_000 && Number(keyCount) < 2_000, `${keyCount}`)
  for (const node of story.roles) assert.equal(await story.run(node, count), `*1 :${keyCount}`)
})

test('a restart takes the vector graphs from their file, and a dropped index loses its file', async (t) => {
  if (isLeftOut(t)) return
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const node = cluster.node(0)
  const pass = (ms: number): Promise<void> => cluster.scheduler.complete(cluster.scheduler.wait(ms), 2 * ms)
  const script = "for\tn=1,1200\tdo\tredis.call('HSET','d'..n,'v',struct.pack('<ff',n%40,n/40))end"
  await cluster.run(
    node,
    'FT.CREATE v SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
    `EVAL ${script} 0`,
  )
  const nearest = [
    'FT.SEARCH',
    'v',
    '*=>[KNN 1 @v $at]',
    ...'PARAMS 2 at \0\0\0\0\0\0\0\0 NOCONTENT DIALECT 2'.split(' '),
  ]
  /** Starts the node again, and returns how many steps of maintenance the index needs after its build. */
  const stepsAfterRestart = async (): Promise<number> => {
    cluster.crash(node)
    await cluster.startAll()
    const index = () => firstIndexOf(node)
    await cluster.until(() => index()?.builtShare === 1, 'the index is built')
    let stepCount = 0
    for (; index()?.engine.needsMaintenance === true; stepCount++) index()?.engine.maintain()
    const connection = await cluster.scheduler.complete(cluster.connect(node))
    assert.equal(lineOf([await cluster.scheduler.complete(connection.call(nearest, 10_000))]), '*2 :1 d40')
    return stepCount
  }
  const withoutFile = await stepsAfterRestart()
  await pass(30_000)
  const withFile = await stepsAfterRestart()
  assert.ok(withFile < withoutFile / 4, `${withFile} of ${withoutFile}`)
  await cluster.run(node, 'FT.DROPINDEX v')
  await pass(1_000)
  cluster.crash(node)
  assert.deepEqual(await cluster.scheduler.complete(node.machine.boot().disk.list('/data/redis-graphs')), [])
})

test('libraries find the modules and their settings, and what is left out is named', async () => {
  const story = await Story.begin()
  const run = (...lines: string[]): Promise<string> => story.run(story.roles[1], ...lines)
  assert.match(
    await run('INFO modules', 'MODULE LIST'),
    /module:name=search,ver=21005.*name search ver :21005/s,
  )
  assert.equal(await run('FT.CONFIG SET TIMEOUT 100', 'FT.CONFIG GET timeout'), '+OK *1 *2 TIMEOUT 100')
  assert.match(await run('FT.CONFIG SET DEFAULT_DIALECT 0'), /^-ERR .* between 1 and 4/)
  await run('FT.CREATE i ON JSON SCHEMA $.n AS n NUMERIC', 'JSON.SET d $ {"n":7}')
  await run('FT.CONFIG SET MAXSEARCHRESULTS 50', 'FT.CONFIG SET DEFAULT_DIALECT 3')
  assert.equal(await run('FT.SEARCH i * LIMIT 0 51'), '-LIMIT exceeds maximum of 50')
  const query = 'FT.SEARCH i * RETURN 1 n'
  assert.equal(await run(query, `${query} DIALECT 2`), '*3 :1 d *2 n [7] *3 :1 d *2 n 7')
  assert.match(await run('FT.SUGADD k a 1'), /^-ERR unknown command 'FT.SUGADD': .* suggestions/)
})

test('the always-writable database refuses indexes, and says where they work', async () => {
  const cluster = new WiredCluster(1, ['--redis-mode=always-writable'])
  await cluster.startAll()
  for (const line of [create, all, 'FT._LIST', "EVAL return(redis.call('FT._LIST')) 0"])
    assert.match(lineOf(await cluster.run(cluster.node(0), line)), /need a consistent database/)
  assert.equal(lineOf(await cluster.run(cluster.node(0), 'SELECT 1', create, all)), '+OK +OK *1 :0')
})
