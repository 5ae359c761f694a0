import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, Story } from '../../../test/support/consistent-story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { peerUrlOf, type StoryNode, WiredCluster } from '../../../test/support/wired-cluster.ts'
import { present, QuorateError } from '../../base/util/index.ts'
import { PipelineRun, WatchedKeys } from '../../redis/server/index.ts'

test('a follower forwards a pipeline with a transaction and a script as one call', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  const { forwarder } = present(follower.wired?.redis, 'it serves').consistent.routes
  const before = forwarder.count
  const send = await story.clientAt(follower)
  // The requests behind a blocked one arrive before it ends.
  const script = "eval return(redis.call('llen','a')) 0"
  const replies = send('blpop none 0.5', 'rpush a 1 2', 'multi', 'lpop a', 'incr b', 'exec', script)
  assert.equal(await story.end(replies), '$-1 :2 +OK +QUEUED +QUEUED *2 1 :1 :1')
  assert.equal(forwarder.count - before, 2)
})

test('a transaction can change the database and the connection, on the leader and on a follower', async () => {
  const story = await Story.begin()
  for (const node of story.roles.slice(0, 2)) {
    const commands = ['multi', 'set a zero', 'select 2', 'client setname me', 'set a two', 'exec']
    const replies = await story.run(node, ...commands, 'get a', 'client getname', 'select 0', 'get a')
    assert.equal(replies, `+OK ${'+QUEUED '.repeat(4)}*4 +OK +OK +OK +OK two me +OK zero`)
  }
})

test('each request of a pipeline serves blocked clients and meets the memory limit by itself', async (t) => {
  const story = await Story.begin()
  const [leader] = story.roles
  const { mock } = t.mock.method(PipelineRun.prototype, 'start')
  const [send, worker] = [await story.clientAt(leader), await story.clientAt(leader)]
  // The requests behind a blocked one arrive before it ends, and so form one pipeline.
  const pipeline = async (...commands: readonly string[]): Promise<string> =>
    (await story.end(send('blpop none 0.5', ...commands))).slice('$-1 '.length)
  const replies = await pipeline('set a 1', 'incr a', 'hget a f', 'zadd z nx 1 m', 'get a')
  assert.match(replies, /^\+OK :2 -WRONGTYPE .* :1 2$/)
  assert.equal(await pipeline('set a 2', 'type a', 'get a'), '+OK +string 2')
  assert.ok(Array.isArray(mock.calls.at(-1)?.result), 'short requests need neither steps nor a promise')

  const job = worker('blpop jobs 0')
  assert.equal(await pipeline('rpush jobs first', 'rpush jobs second'), ':1 :1')
  assert.equal(await story.end(job), '*2 jobs first')

  assert.equal(await story.end(send('config set maxmemory 140000')), '+OK')
  assert.match(await pipeline(`set b ${'x'.repeat(10_000)}`, 'set c 1', 'get a'), /^\+OK -OOM .* 2$/)
})

test('a write in flight at the death of the leader is retried, and runs once', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await story.clientAt(follower)
  story.isolate(leader)
  const reply = send('incr count')
  await story.pass(100)
  story.cluster.crash(leader)
  assert.equal(await story.end(reply), ':1')
})

test('a deposed leader does not pass its effects to the next one', async (t) => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const group = present(leader.wired?.redis?.consistent.group, 'it has a replica')
  const propose = group.propose.bind(group)
  const { mock } = t.mock.method(group, 'propose')
  assert.equal(await story.run(leader, 'incr count'), ':1')
  story.isolate(leader)
  assert.equal(await story.run(follower, 'incr count'), ':2')
  story.cluster.network.heal()
  assert.equal(await story.run(leader, 'incr count'), ':3')
  const late = propose(...present(mock.calls[0], 'it has proposed').arguments)
  await story.end(assert.rejects(late, { code: 'not-leader' }))
})

test('a job that the old leader has popped reaches its worker through the log', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const [worker, producer] = [await story.clientAt(follower), await story.clientAt(leader)]
  const job = worker('brpop jobs 0')
  await story.pass(100)
  // The leader hears the response to its roll call, but not that its entry is stored.
  for (const { machine } of [follower, other]) machine.disk.hang()
  producer('lpush jobs first').catch(() => undefined)
  await story.pass(50)
  story.isolate(leader, 'deaf')
  for (const { machine } of [follower, other]) machine.disk.resume()
  await story.pass(100)
  story.cluster.crash(leader)
  assert.equal(await story.end(job), '*2 jobs first')
  assert.equal(await story.run(other, 'llen jobs'), ':0')
})

test('a deposed leader replies to what was committed, and retries what was lost', async () => {
  for (const how of ['deaf', 'both'] as const) {
    const story = await Story.begin()
    const [leader, follower] = story.roles
    const send = await story.clientAt(leader)
    story.isolate(leader, how)
    const reply = send('incr count')
    await story.pass(5_000)
    // This shows that the client was not cut off too.
    void send('ping')
    assert.equal(await story.run(follower, 'incrby count 10'), how === 'deaf' ? ':11' : ':10')
    story.cluster.network.heal()
    assert.equal(await story.end(reply), how === 'deaf' ? ':1' : ':11')
    assert.equal(await story.run(leader, 'READONLY', 'wait 2 1000', 'get count'), '+OK :2 11')
  }
})

test('a leader without a majority shows neither old nor uncommitted data, and its errors say what has happened', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  const [reader, writer] = [await story.clientAt(leader), await story.clientAt(leader)]
  story.isolate(leader)
  const replies = await story.end(
    Promise.all([reader('get a'), story.cluster.scheduler.wait(50).then(() => writer('set a 1'))]),
  )
  assert.match(replies.join('\n'), /^-CLUSTERDOWN .*\n-OUTCOMEUNKNOWN /)
  assert.match(await story.run(leader, 'READONLY', 'get a'), /^\+OK -CLUSTERDOWN /)
  assert.match(await story.run(leader, 'set b 1'), /^-CLUSTERDOWN .* Nothing was changed/)
})

test('a call runs once if its request or its response is lost, while the leader stays', async () => {
  for (const lost of ['request', 'response']) {
    const story = await Story.begin()
    const [leader, follower] = story.roles
    const { network } = story.cluster
    const send = await story.clientAt(follower)
    const [from, to] = lost === 'request' ? [follower, leader] : [leader, follower]
    network.partition([from.name], [to.name], 'one-way')
    const reply = send('incr count')
    await story.pass(100)
    network.cutConnections(leader.name, follower.name)
    network.heal()
    assert.equal(await story.end(reply), ':1', lost)
    assert.equal(story.roles[0], leader)
  }
})

test('a blocked client outlasts polls and a failover, and its timeout holds', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const worker = await story.clientAt(follower)
  const { scheduler } = story.cluster
  const startMs = scheduler.now
  assert.equal(await story.end(worker('blpop jobs 12')), '$-1')
  assert.ok(Math.abs(scheduler.now - startMs - 12_000) < 500)
  const job = worker('blpop jobs 0')
  await story.pass(15_000)
  story.cluster.crash(leader)
  assert.equal(await story.run(other, 'rpush jobs late'), ':1')
  assert.equal(await story.end(job), '*2 jobs late')
})

test('the leader pops nothing for a client that has gone, or whose node has', async () => {
  for (const how of ['client', 'killed', 'cut off']) {
    const story = await Story.begin()
    const [leader, follower] = story.roles
    const connection = await story.end(story.cluster.connect(follower))
    connection.call(['blpop', 'jobs', '0'], 100_000).catch(() => undefined)
    await story.pass(100)
    if (how === 'client') connection.close('the worker ends')
    else if (how === 'killed') follower.machine.kill()
    else story.isolate(follower)
    await story.pass(how === 'cut off' ? 3_500 : 100)
    assert.equal(await story.run(leader, 'rpush jobs a', 'llen jobs'), ':1 :1', how)
  }
})

test('nor for a client of the earlier process of a node that is back', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  const worker = await story.clientAt(follower)
  worker('blpop jobs 0').catch(() => undefined)
  await story.pass(100)
  story.cluster.crash(follower)
  await story.cluster.startAll()
  assert.equal(await story.run(follower, 'rpush jobs a'), ':1')
  assert.equal(await story.run(follower, 'llen jobs'), ':1')
})

test('a watch sees writes through other nodes, and a failover aborts its transaction', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const send = await story.clientAt(follower)
  const transaction = (): Promise<string> => story.end(send('multi', 'incr a', 'exec'))
  await story.end(send('watch a'))
  assert.equal(await transaction(), '+OK +QUEUED *1 :1')
  await story.end(send('watch a'))
  await story.run(other, 'incr a')
  assert.equal(await transaction(), '+OK +QUEUED $-1')
  await story.end(send('watch a'))
  story.cluster.crash(leader)
  await story.run(other, 'incr a')
  await story.end(send('watch b'))
  assert.equal(await transaction(), '+OK +QUEUED $-1')
  assert.equal(await transaction(), '+OK +QUEUED *1 :4')
})

test('the leader drops a watch whose connection ended while it was on its way', async (t) => {
  const story = await Story.begin()
  const [, follower] = story.roles
  const [watcher, operator] = [await story.clientAt(follower), await story.clientAt(follower)]
  const id = (await story.end(watcher('client id'))).slice(1)
  const watches = t.mock.method(WatchedKeys.prototype, 'add').mock
  story.isolate(follower, 'deaf')
  const lost = assert.rejects(watcher('watch w'), { code: 'connection-lost' })
  const isWatched = (): boolean => watches.calls.some((call) => (call.this as WatchedKeys).requestCount > 0)
  while (!isWatched()) await story.pass(1)
  assert.equal(await story.end(operator(`client kill id ${id}`)), ':1')
  story.cluster.network.heal()
  await story.end(lost)
  await story.pass(2_000)
  assert.equal(isWatched(), false)
})

test('after READONLY a follower reads its replica without the leader, and still forwards writes', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  assert.equal(await story.run(follower, 'READONLY', 'set a 1', 'wait 2 1000'), '+OK +OK :2')
  await story.pass(500)
  story.isolate(follower)
  assert.match(
    await story.run(follower, 'READONLY', 'get a', 'READWRITE', 'get a'),
    /^\+OK 1 \+OK -CLUSTERDOWN/,
  )
})

test('a follower that has not caught up since its start serves no READONLY reads', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  await story.pass(1_000)
  story.cluster.crash(follower)
  assert.equal(await story.run(leader, 'set a 1'), '+OK')
  story.isolate(follower)
  await story.cluster.startAll()
  assert.match(await story.run(follower, 'READONLY', 'get a'), /^\+OK -CLUSTERDOWN/)
})

test('a new leader whose clock is ahead does not end a lock early', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  for (const { machine } of [follower, other]) machine.clock.jumpWall(400)
  assert.equal(await story.run(leader, 'set lock first nx px 5000'), '+OK')
  const takenMs = story.cluster.scheduler.now
  await story.pass(50)
  story.cluster.crash(leader)
  await story.pass(4_000)
  while ((await story.run(follower, 'set lock second nx')) !== '+OK') await story.pass(10)
  assert.ok(story.cluster.scheduler.now - takenMs >= 4_950)
})

test('neither does it if it applies the last entry of the old leader only after the election', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  for (const { machine } of [follower, other]) machine.clock.jumpWall(400)
  assert.equal(await story.run(leader, 'set lock first nx px 5000'), '+OK')
  const takenMs = story.cluster.scheduler.now
  const send = await story.clientAt(leader)
  story.isolate(leader, 'deaf')
  void send('set last 1').catch(() => undefined)
  await story.pass(50)
  story.isolate(leader)
  await story.pass(4_000)
  assert.equal(await story.run(follower, 'get last'), '1')
  while ((await story.run(follower, 'set lock second nx')) !== '+OK') await story.pass(10)
  assert.ok(story.cluster.scheduler.now - takenMs >= 4_950)
})

test('nor does a restart of all nodes, which forget by how much the time lagged', async () => {
  const story = await Story.begin()
  const { cluster, roles } = story
  const [leader, follower, other] = roles
  for (const { machine } of [follower, other]) machine.clock.jumpWall(400)
  assert.equal(await story.run(leader, 'set a 1'), '+OK')
  await story.pass(50)
  cluster.crash(leader)
  leader.machine.clock.jumpWall(400)
  assert.equal(await story.run(follower, 'get a'), '1')
  assert.equal(await story.run(follower, 'set lock first nx px 8000'), '+OK')
  const takenMs = cluster.scheduler.now
  for (const node of [follower, other]) cluster.crash(node)
  await story.pass(2_000)
  await cluster.startAll()
  while ((await story.run(follower, 'set lock second nx')) !== '+OK') await story.pass(10)
  assert.ok(cluster.scheduler.now - takenMs >= 7_950)
})

test('a TTL that begins while the time catches up lasts as long as it says', async () => {
  for (const ttlMs of [4_000, 20_000]) {
    const story = await Story.begin()
    const { cluster } = story
    assert.equal(await story.run(story.roles[0], 'set a 1'), '+OK')
    for (const node of story.roles) cluster.crash(node)
    await story.pass(2_000)
    await cluster.startAll()
    assert.equal(await story.run(present(cluster.nodes[0], 'there are nodes'), 'get a'), '1')
    const send = await story.clientAt(story.roles[0])
    const calledMs = cluster.scheduler.now
    const shown = send('multi', `set lock first px ${ttlMs}`, 'pttl lock', 'exec')
    assert.match(await story.end(shown), new RegExp(`\\b${ttlMs}\\b`))
    await story.pass(ttlMs - 200)
    while ((await story.end(send('exists lock'))) === ':1') await story.pass(1)
    const livedMs = cluster.scheduler.now - calledMs
    assert.ok(livedMs >= ttlMs && livedMs < ttlMs + 20, `${livedMs} ms`)
  }
})

test('a data member forwards to the leader, also after a failover', async () => {
  const story = await Story.begin()
  const { cluster } = story
  const [leader, follower] = story.roles
  const member = cluster.plan('d1', [`--join=${peerUrlOf(follower.name)}`])
  await cluster.startAll()
  assert.equal(await story.run(member, 'rpush jobs a b'), ':2')
  leader.machine.kill()
  await story.pass(100)
  assert.equal(await story.run(member, 'blpop jobs 1', 'llen jobs'), '*2 jobs a :1')
})

test('a full disk refuses writes without losing or showing one, and they go on when there is space', async () => {
  const cluster = new WiredCluster(1, ['--redis-mode=consistent'])
  await cluster.startAll()
  const node = cluster.node(0)
  const run = async (...commands: readonly string[]): Promise<string> =>
    lineOf(await cluster.run(node, ...commands))
  assert.equal(await run('set a 1'), '+OK')
  node.machine.disk.setFaults({ bytesMax: 0 })
  assert.match(await run(`set b ${'x'.repeat(200_000)}`), /^-(OUTCOMEUNKNOWN|MISCONF) /)
  assert.match(await run('get a', 'set c 1'), /^1 -MISCONF /)
  assert.match(await run('get a', 'multi', 'get a', 'set c 1', 'exec'), /^1 \+OK (\+QUEUED ){2}-MISCONF /)
  node.machine.disk.clearFaults()
  await cluster.scheduler.run(5_000)
  assert.equal(await run('exists c', 'incr a'), ':0 :2')
})

test('a client with a watch has the permissions of its latest login at the leader', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  await story.enableAccessControl('secret', ['ann'])
  await story.pass(200)
  const script = "eval return(redis.pcall('get','a')) 0"
  const replies = await story.run(
    follower,
    'auth root secret',
    'set a 1',
    'watch b',
    'auth ann secret',
    script,
  )
  assert.match(replies, /^(\+OK ){4}-NOPERM /)
})

test('a reply that is too large for a follower is not built, and its error says that the writes have run', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  await story.run(follower, `set long ${'x'.repeat(100_000)}`)
  const replies = await story.run(
    follower,
    'multi',
    'ping',
    'incr a',
    `mget${' long'.repeat(1_100)}`,
    'exec',
    'get a',
  )
  assert.match(replies, /QUEUED -ERR The request has run, .* 1$/)
})

test('an exception in a forwarded command stops no node, and the call is not repeated', async (t) => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const { scripts } = present(leader.wired?.redis?.consistent.routes.leadership(), 'it leads').server
  t.mock.method(scripts, 'evaluate', () => assert.fail('a bug'))
  const events: string[] = []
  story.cluster.logged = (_, event) => events.push(event)
  const replies = await story.run(follower, 'multi', 'incr a', 'eval return 0', 'exec')
  assert.match(replies, /QUEUED -OUTCOMEUNKNOWN /)
  assert.equal(await story.run(follower, 'get a'), '1')
  assert.ok(events.includes('redis-command-failed'))
})

test('a reader that waits for new entries of a stream misses none in a failover', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  await story.run(other, 'xadd s 1-1 a old')
  const readers = [await story.clientAt(follower), await story.clientAt(other)]
  const entries = Promise.all(readers.map((send) => send('xread block 20000 streams s $')))
  const writers = [await story.clientAt(follower), await story.clientAt(other)]
  await story.pass(100)
  story.isolate(leader)
  // One of the two nodes leads next, and retries its write before the read of the other one arrives.
  const writes = writers.map((send, at) => send(`xadd s 2-* a ${at}`))
  await story.end(Promise.all(writes))
  for (const reply of await story.end(entries)) assert.match(reply, /^\*1 \*2 s \*\d \*2 2-0 /)
})

test('the leader forgets the WAIT of a client that has gone', async (t) => {
  const story = await Story.begin()
  const { group } = present(story.roles[0].wired?.redis, 'it serves').consistent
  for (const node of story.roles.slice(0, 2)) {
    const connection = await story.end(story.cluster.connect(node))
    connection.call(['wait', '5', '0'], 100_000).catch(() => undefined)
    await story.pass(100)
    connection.close('the client ends')
  }
  await story.pass(100)
  const polls = t.mock.method(present(group, 'it runs'), 'status')
  await story.pass(1_000)
  assert.ok(polls.mock.callCount() < 20, `${polls.mock.callCount()}`)
})

test('a leader runs no call of a node that has learnt of the conversion before it', async () => {
  const cluster = new WiredCluster(2, ['--redis-mode=always-writable'])
  await cluster.startAll()
  for (const node of cluster.nodes) await cluster.run(node, 'select 1', 'exists a')
  const all = cluster.nodes.map(({ wired }) => present(wired?.served?.redis, 'it serves'))
  const follower = present(
    all.find(({ databases }) => databases.consistent.routes.leadership() === undefined),
    'one follows',
  )
  follower.servers.numbered.convert()
  const replies = follower.databases.consistent.run(
    0,
    [
      ['SELECT', '1'],
      ['SET', 'a', '1'],
    ],
    true,
  )
  assert.match(lineOf(await cluster.scheduler.complete(replies)), /^-CLUSTERDOWN /)
})

test('a blocking command on a data member ends when the former leader has no majority', async () => {
  const story = await Story.begin()
  const { cluster } = story
  const [leader, ...others] = story.roles
  const member = cluster.plan('d1', [`--join=${peerUrlOf(leader.name)}`])
  await cluster.startAll()
  await story.run(member, 'exists jobs')
  for (const node of others) cluster.crash(node)
  await story.pass(3_000)
  assert.match(await story.run(member, 'blpop jobs 1'), /^-CLUSTERDOWN /)
})

test('a pipeline whose call fails ends its connection, and does not run again', async (t) => {
  const cluster = new WiredCluster(1)
  await cluster.startAll()
  const node = cluster.node(0)
  const { consistent } = present(node.wired?.redis, 'it serves')
  t.mock.method(consistent.routes, 'whenChanged', () => Promise.reject(new QuorateError('stopped', '')), {
    times: 1,
  })
  await assert.rejects(cluster.run(node, 'select 1', 'incr a'))
  assert.equal(lineOf(await cluster.run(node, 'select 1', 'exists a')), '+OK :0')
})

test('a data member gets the reply to a write whose response was lost with the leader', async () => {
  const { story, member, reply } = await loseResponse()
  story.cluster.crash(story.roles[0])
  assert.equal(await story.end(reply), ':2')
  assert.equal(await story.run(member, 'get count'), '2')
})

test('a data member does not repeat a write if it has missed a part of the log', async (t) => {
  if (isLeftOut(t)) return
  const { story, member, reply } = await loseResponse()
  const [leader] = story.roles
  const send = await story.clientAt(leader)
  const subscriber = await story.clientAt(story.roles[1])
  await story.end(subscriber('subscribe news'))
  await story.end(send(`publish news ${'x'.repeat(17 * 1024 * 1024)}`))
  story.cluster.crash(leader)
  assert.match(await story.end(reply), /^-OUTCOMEUNKNOWN /)
  assert.equal(await story.run(member, 'get count'), '2')
})

async function loseResponse(): Promise<{ story: Story; member: StoryNode; reply: Promise<string> }> {
  const story = await Story.begin()
  const { cluster } = story
  const [leader, follower] = story.roles
  const member = cluster.plan('d1', [`--join=${peerUrlOf(follower.name)}`])
  await cluster.startAll()
  const send = await story.clientAt(member)
  assert.equal(await story.end(send('incr count')), ':1')
  cluster.network.partition([leader.name], [member.name], 'one-way')
  const reply = send('incr count')
  await story.pass(100)
  return { story, member, reply }
}

test('a read waits for the write that it shows, although a quorum has confirmed the leader', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  const [reader, writer] = [await story.clientAt(leader), await story.clientAt(leader)]
  for (const { machine } of story.cluster.nodes) machine.disk.hang()
  const written = writer('set a 1')
  await story.pass(50)
  const read = reader('get a')
  assert.equal(await story.end(Promise.race([read, story.cluster.scheduler.wait(200)])), undefined)
  for (const { machine } of story.cluster.nodes) machine.disk.resume()
  assert.deepEqual(await story.end(Promise.all([written, read])), ['+OK', '1'])
})

test('a script that exceeds its limit gets its error from a leader that is deposed meanwhile, and is not retried', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.begin()
  const [leader] = story.roles
  story.isolate(leader)
  // A script cannot pause in the callback of a library function.
  const script = 'table.sort({1,2},function()while(true)do\tend\tend)'
  assert.match(await story.run(leader, `eval ${script} 0`), /^-ERR The script was ended/)
})
