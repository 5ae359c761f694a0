// JSON documents on whole nodes. src/redis/json tests the commands themselves.
import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, Story } from '../../../test/support/consistent-story.ts'
import { WiredCluster } from '../../../test/support/wired-cluster.ts'

const list = `[${Array.from({ length: 300 }, (_, at) => at)}]`
const document = `{"n":1,"list":${list}}`

test('a client of any node gets the shapes of its protocol, also in transactions and scripts', async () => {
  const story = await Story.begin()
  const script = "eval redis.setresp(ARGV[1]);return(redis.call('json.type','k','$.n')) 0"
  for (const node of story.roles.slice(0, 2)) {
    const send = await story.clientAt(node)
    const run = (...lines: string[]): Promise<string> => story.end(send(...lines))
    assert.equal(
      await run(`json.set k $ ${document}`, 'json.numincrby k $.n 1', 'json.type k .n'),
      '+OK [2] integer',
    )
    assert.equal(await run('multi', 'json.numincrby k .n 1', 'exec'), '+OK +QUEUED *1 3')
    assert.equal(await run(`${script} 2`, `${script} 3`), '*1 integer *1 *1 integer')
    await run('hello 3')
    assert.equal(
      await run('json.numincrby k .n 1', 'json.type k .n', `${script} 2`),
      '*1 :4 *1 integer *1 integer',
    )
  }
})

test('a change breaks a watch and raises its event, and one without a match does neither', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  await story.run(leader, 'config set notify-keyspace-events Kdn')
  const listener = await story.end(story.cluster.connect(follower))
  await story.end(listener.call(['subscribe', '__keyspace@0__:k'], 10_000))
  const send = await story.clientAt(follower)
  const isKeptBy = async (line: string): Promise<boolean> => {
    await story.end(send('watch k'))
    await story.run(leader, line)
    return (await story.end(send('multi', 'exec'))).endsWith('*0')
  }
  const changes = [
    `json.mset k $ ${document}`,
    'json.set k $.n 2',
    'json.arrpop k $.list',
    'json.forget k $.n',
  ]
  const others = ['json.set k $.list 2 nx', 'json.toggle k $.list', 'json.del k $.n', 'json.clear k $.n']
  for (const line of [...changes, ...others]) assert.equal(await isKeptBy(line), others.includes(line), line)
  await story.pass(500)
  assert.deepEqual(listener.messages, ['new', 'json.mset', 'json.set', 'json.arrpop', 'json.del'])
})

test('a deposed leader undoes the changes that were lost, and a failover keeps the others', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  await story.run(leader, `json.set k $ ${document}`)
  const send = await story.clientAt(leader)
  story.isolate(leader)
  const lost = send('json.arrtrim k $.list 5 9', 'json.set k $.lost true', 'json.set other $ 1')
  await story.pass(5_000)
  assert.equal(await story.run(follower, 'json.set k $.n 2'), '+OK')
  assert.doesNotMatch(await story.end(lost), /\+OK/)
  story.cluster.network.heal()
  await story.pass(5_000)
  for (const node of story.roles)
    assert.equal(
      await story.run(node, 'readonly', 'json.get k', 'exists other'),
      `+OK ${document.replace('1', '2')} :0`,
    )
})

test('a full node refuses a document that grows, or evicts another one', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  await story.run(
    leader,
    `json.set k $ {"list":${list},"text":"${'x'.repeat(2_000_000)}"}`,
    'config set maxmemory 1500000',
  )
  assert.match(await story.run(leader, 'json.arrappend k $.list 1', 'json.arrpop k .list'), /^-OOM .* 299$/)
  await story.run(leader, 'config set maxmemory-policy allkeys-lru')
  assert.equal(await story.run(leader, 'json.set new $ 1', 'exists k'), '+OK :0')
})

test('the category @json and key patterns decide who may use a document', async () => {
  const story = await Story.begin()
  await story.enableAccessControl('secret')
  const [leader] = story.roles
  const rules = 'acl setuser ann on >pen ~own* +@json -json.del'
  assert.equal(await story.run(leader, 'auth root secret', rules), '+OK +OK')
  const asAnn = async (line: string): Promise<string> =>
    (await story.run(leader, 'auth ann pen', line)).slice('+OK '.length)
  assert.deepEqual(
    [await asAnn('json.set own $ 1'), await asAnn('json.mget own own2 $')],
    ['+OK', '*2 [1] $-1'],
  )
  for (const line of [
    'json.del own',
    'get own',
    'json.mget own k $',
    'json.mset own $ 2 k $ 2',
    'json.debug memory k',
  ])
    assert.match(await asAnn(line), /^-NOPERM/, line)
})

test('the always-writable database refuses documents, and says where they work', async () => {
  const cluster = new WiredCluster(1, ['--redis-mode=always-writable'])
  await cluster.startAll()
  const [, , payload] = await cluster.run(cluster.node(0), 'select 1', 'json.set k $ 1', 'dump k')
  const connection = await cluster.scheduler.complete(cluster.connect(cluster.node(0)))
  for (const args of [
    ['json.set', 'k', '$', '1'],
    ['json.get', 'k'],
    ['restore', 'k', '0', `${payload}`],
  ]) {
    const reply = await cluster.scheduler.complete(connection.call(args, 10_000))
    assert.match(lineOf([reply]), /need a consistent database/)
  }
})
