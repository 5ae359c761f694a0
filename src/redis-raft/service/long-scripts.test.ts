import assert from 'node:assert/strict'
import test from 'node:test'
import { lineOf, Story } from '../../../test/support/consistent-story.ts'
import { Replica } from '../../../test/support/redis-replica.ts'
import type { StoryNode } from '../../../test/support/wired-cluster.ts'
import { present } from '../../base/util/index.ts'
import type { RedisGroup } from './redis-group.ts'

/** Moves 1 from `from` to `to` for each of `ARGV[1]` passes, and takes 75 ms for it. V8 does not build the repeated string. */
const transfer = `for i = 1, ARGV[1] do
  redis.call('decr', 'from')
  for j = 1, 10 do local s = ('x'):rep(3e7) end
  redis.call('incr', 'to')
end
redis.call('publish', 'news', 'done')
return redis.call('get', 'to')`

/** Sends one request now. The result is its reply in one line. */
async function clientAt(story: Story, node: StoryNode): Promise<(...args: string[]) => Promise<string>> {
  const connection = await story.end(story.cluster.connect(node))
  return async (...args) => lineOf([await connection.call(args, 100_000)])
}

function routesOf({ wired }: StoryNode): RedisGroup {
  return present(wired?.redis, 'it serves').consistent.routes
}

test('a script outlasts every timeout, through a follower, and nobody sees a part of it', async () => {
  const story = await Story.begin()
  const [leader, follower, other] = story.roles
  const { term } = routesOf(leader).location
  const [send, reader, stale] = [
    await clientAt(story, follower),
    await story.clientAt(leader),
    await story.clientAt(other),
  ]
  assert.equal(await story.end(stale('config set busy-reply-threshold 100000', 'readonly')), '+OK +OK')
  const done = send('eval', transfer, '0', '200')
  await story.pass(1_000)
  const read = reader('mget from to')
  assert.equal(await story.end(stale('mget from to')), '*2 $-1 $-1')
  assert.deepEqual(await story.end(Promise.all([done, read])), ['200', '*2 -200 200'])
  assert.ok(story.cluster.scheduler.now > 15_000)
  assert.equal(routesOf(follower).location.term, term)
  assert.match(await story.run(leader, 'info commandstats'), /cmdstat_decr:calls=200,/)
})

test('a write that shares its commit unit with a long script gets its reply', async () => {
  const story = await Story.begin()
  const connection = await story.end(story.cluster.connect(story.roles[0]))
  const writer = await clientAt(story, story.roles[0])
  const { dataset } = routesOf(story.roles[0])
  // A slow disk keeps the first unit in flight, while the second write and the script join the next.
  for (const { machine } of story.roles) machine.disk.setLatency(() => 100)
  const first = (await clientAt(story, story.roles[0]))('set', 'first', '1')
  await story.pass(20)
  const second = writer('set', 'second', '2')
  await story.pass(20)
  assert.equal(dataset?.isDirty, true)
  const script = connection.call(['eval', transfer, '0', '200'], 100_000)
  assert.deepEqual(await story.end(Promise.all([first, second, script])), ['+OK', '+OK', '200'])
})

test('other clients get BUSY after the threshold, and a kill through any node undoes the script at any time', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  for (const [node, afterMs] of [
    [leader, 500],
    [follower, 500],
    [leader, 6_000],
    [follower, 6_000],
  ] as const) {
    const [send, operator] = [await clientAt(story, follower), await story.clientAt(node)]
    const killed = send('eval', transfer, '0', '1e9')
    await story.pass(afterMs)
    if (afterMs > 5_000) assert.match(await story.end(operator('ttl to')), /^-BUSY /)
    if (afterMs > 5_000 && node === follower) assert.equal(await story.end(operator('get to')), '$-1')
    assert.equal(await story.end(operator('script kill')), '+OK')
    assert.match(await story.end(killed), /^-ERR Script killed by user with SCRIPT KILL/)
    assert.equal(await story.end(operator('dbsize')), ':0')
  }
})

test('a script that loses its permission in a pause is undone', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  const script = (await clientAt(story, leader))('eval', transfer, '0', '200')
  await story.pass(1_000)
  await story.enableAccessControl('secret')
  assert.match(await story.end(script), /^-NOAUTH /)
  assert.equal(await story.run(leader, 'auth root secret', 'dbsize'), '+OK :0')
})

test('a request that waits behind a script has the limits of its login', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  await story.enableAccessControl('secret')
  const [send, stranger, newcomer] = [
    await clientAt(story, leader),
    await clientAt(story, leader),
    await story.clientAt(leader),
  ]
  assert.equal(await story.end(send('auth', 'root', 'secret')), '+OK')
  const script = send('eval', transfer, '0', '20')
  await story.pass(500)
  const keys = [...'abcdefghijk']
  const replies = [
    stranger('exists', ...keys),
    newcomer('auth root secret', `exists ${keys.join(' ')}`),
    script,
  ]
  assert.deepEqual(await story.end(Promise.all(replies)), [
    '-ERR Protocol error: invalid multibulk length',
    '+OK :0',
    '20',
  ])
})

test('an endless script ends after a minute, or before any BUSY if it calls no command', async () => {
  const story = await Story.begin()
  const { scheduler } = story.cluster
  const send = await clientAt(story, story.roles[0])
  const stuck = "redis.call('set', 'a', 1) while true do local s = ('x'):rep(3e7) end"
  for (const [source, fromMs, toMs] of [
    [stuck, 4_000, 5_000],
    [transfer, 60_000, 70_000],
  ] as const) {
    const beganMs = scheduler.now
    assert.match(await story.end(send('eval', source, '0', '1e9')), /ran too long/)
    assert.ok(
      scheduler.now - beganMs > fromMs - 50 && scheduler.now - beganMs < toMs,
      `${scheduler.now - beganMs} ms`,
    )
    assert.equal(await story.end(send('dbsize')), ':0')
  }
})

test('a leader that is deposed during a script undoes it, and the next one runs it once', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  // It cannot pause in a metamethod, so the next term begins before its next step.
  const slowly = "for j = 1, 50 do local s = ('x'):rep(3e7) end"
  const source = transfer.replace(
    /for j .*/,
    `local _ = setmetatable({}, {__index = function() ${slowly} end}).x`,
  )
  const done = (await clientAt(story, follower))('eval', source, '0', '8')
  await story.pass(500)
  assert.equal(routesOf(leader).dataset?.hasOpenChanges, true)
  const group = present(routesOf(leader).group, 'it has a replica')
  await story.end(group.transferLeadership(routesOf(follower).self, { timeoutMs: 5_000 }))
  assert.equal(await story.end(done), '8')
  await story.pass(1_000)
  for (const node of story.roles)
    assert.equal(await story.run(node, 'readonly', 'mget from to'), '+OK *2 -8 8')
})

test('an image waits for a script, and has nothing of one that is killed', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  assert.equal(await story.run(leader, 'set kept 1', 'config set busy-reply-threshold 100000'), '+OK +OK')
  const killed = (await clientAt(story, leader))('eval', transfer, '0', '1e9')
  await story.pass(500)
  const read = async (): Promise<Replica> => {
    const copy = new Replica()
    for await (const chunk of routesOf(leader).image()) copy.apply([chunk])
    return copy
  }
  const image = read()
  await story.pass(12_000)
  assert.equal(await story.run(leader, 'script kill'), '+OK')
  await story.end(killed)
  assert.equal((await story.end(image)).run('KEYS *'), '*1 $4 kept')
})

test('a function pauses too, and FUNCTION KILL ends it', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await clientAt(story, follower)
  const body = `calls = calls + 1 ${transfer.replace(/return .*$/, 'return calls')}`
  const code = `#!lua name=l\nlocal calls = 0 redis.register_function('f', function(_, ARGV) ${body} end)`
  assert.equal(await story.end(send('function', 'load', code)), 'l')
  for (const calls of [':1', ':2']) assert.equal(await story.end(send('fcall', 'f', '0', '30')), calls)
  const killed = send('fcall', 'f', '0', '1e9')
  await story.pass(500)
  assert.equal(await story.run(leader, 'function kill'), '+OK')
  assert.match(await story.end(killed), /killed by user with FUNCTION KILL/)
  assert.equal(await story.run(leader, 'get to', 'fcall f 0 0'), '60 :1')
})

test('FUNCTION STATS shows the function that runs, through any node', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const send = await clientAt(story, leader)
  const body = "while true do redis.call('time') local s = ('x'):rep(3e7) end"
  await story.end(
    send('function', 'load', `#!lua name=a\nredis.register_function('spin', function() ${body} end)`),
  )
  const operators = [await story.clientAt(leader), await story.clientAt(follower)]
  const killed = send('fcall', 'spin', '0', 'word')
  await story.pass(6_000)
  for (const operator of operators)
    assert.match(
      await story.end(operator('function stats')),
      /running_script \*6 name spin command \*4 fcall spin 0 word duration_ms :\d{4} /,
    )
  assert.equal(await story.run(follower, 'function kill'), '+OK')
  assert.match(await story.end(killed), /^-ERR Script killed/)
  assert.match(await story.run(follower, 'function stats'), /running_script \$-1 /)
})

test('a follower serves reads during a long script, also its first ones and those that the leader has got', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const { scheduler } = story.cluster
  await story.run(leader, 'set page text', 'config set busy-reply-threshold 100000')
  // A new term, in which the follower has not asked for the time of the leader.
  const successor = story.roles[2]
  await story.end(
    present(routesOf(leader).group, 'it leads').transferLeadership(routesOf(successor).self, {
      timeoutMs: 1_000,
    }),
  )
  await story.pass(500)
  const reader = await story.clientAt(follower)
  const script = (await clientAt(story, successor))('eval', transfer, '0', '100')
  await story.pass(500)
  const beganMs = scheduler.now
  for (let count = 0; count < 5; count++) assert.equal(await story.end(reader('mget page to')), '*2 text $-1')
  assert.ok(scheduler.now - beganMs < 2_000, `${scheduler.now - beganMs} ms`)
  assert.equal(await story.end(reader('watch page', 'multi', 'get to', 'exec')), '+OK +OK +QUEUED *1 100')
  assert.equal(await story.end(script), '100')
})
