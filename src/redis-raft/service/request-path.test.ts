// The same random requests take each way to the leader. Replies, effects and statistics must not depend on the way.
import assert from 'node:assert/strict'
import test from 'node:test'
import { type Send, Story } from '../../../test/support/consistent-story.ts'
import { present, SeededRandom } from '../../base/util/index.ts'

/** Returns the replies in one line. */
type Way = (send: Send, requests: readonly string[]) => Promise<string>

const keys = ['a', 'b', 'c', 'd', 'e', 'f']
/** K is a key, and N a small number. The types of the keys clash often. */
const quickRequests = [
  'get K',
  'set K N',
  'set K N nx',
  'set K N nx xx',
  'setex K 100000 textN',
  'incr K',
  'decrby K N',
  'exists K K',
  'hset K N N',
  'hget K N',
  'hincrby K N N',
  'sadd K N N',
  'sismember K N',
  'zadd K N N',
  'zscore K N',
  'rpush K N N',
]
const otherRequests = [
  'del K K',
  'del K',
  'mget K K',
  'lpop K',
  'lrange K 0 -1',
  'hgetall K',
  'smembers K',
  'zrange K 0 -1 withscores',
  'rename K K',
  'sinterstore K K K',
  'xadd K N-N f N',
  'xread count N streams K 0',
]
const contentReads = ['get K', 'hmget K 0 1 2', 'smismember K 0 1 2', 'zmscore K 0 1 2', 'lrange K 0 -1']

/** The requests behind a blocked one arrive before it ends, and so form one pipeline. */
const inPipeline: Way = async (send, requests) =>
  (await send('blpop none 0.05', ...requests)).slice('$-1 '.length)

const oneByOne: Way = async (send, requests) => {
  const replies: string[] = []
  for (const request of requests) replies.push(await send(request))
  return replies.join(' ')
}

const afterLongCommand: Way = async (send, requests) =>
  (await inPipeline(send, ['keys none', ...requests])).slice('*0 '.length)

const inTransaction: Way = async (send, requests) =>
  (await send('multi', ...requests, 'exec')).replace(/^\+OK (\+QUEUED )+\*\d+ /, '')

const inScripts: Way = (send, requests) =>
  inPipeline(
    send,
    requests.map((request) => `eval return(redis.pcall(unpack(ARGV))) 0 ${request}`),
  )

for (const [seed, events] of [
  [1, ''],
  [2, 'KEA'],
] as const) {
  test(`each way to the leader has the same outcome, with seed ${seed} and the keyspace events "${events}"`, async () => {
    const story = await Story.begin()
    const [leader, follower, other] = story.roles
    const [local, forwarded] = [await story.clientAt(leader), await story.clientAt(follower)]
    const replica = await story.clientAt(other)
    assert.equal(await story.end(local(`config set notify-keyspace-events ${events}`)), '+OK')
    const pipelines = randomPipelines(new SeededRandom(seed))
    const outcomeOf = async (way: Way, send: Send): Promise<object> => {
      assert.equal(await local('flushall', 'config resetstat'), '+OK +OK')
      const replies: string[] = []
      for (const requests of pipelines) replies.push(await way(send, requests))
      // A pipeline that only reads runs at the follower.
      const [hitsAtLeader = 0, hitsAtFollower = 0] = [await hitsAt(local), await hitsAt(forwarded)]
      const statistics = [hitsAtLeader + hitsAtFollower, statisticsIn(await local('info commandstats'))]
      await local('set end 1')
      while ((await replica('readonly', 'get end')) !== '+OK 1');
      const data = await replica(...keys.flatMap((key) => contentReads.map((read) => read.replace('K', key))))
      return { replies, statistics, data }
    }
    const expected = await story.end(outcomeOf(oneByOne, local))
    for (const way of [inPipeline, afterLongCommand, inTransaction, inScripts])
      for (const send of [local, forwarded]) assert.deepEqual(await story.end(outcomeOf(way, send)), expected)
  })
}

/** The session looks for these once for each pipeline, and otherwise lets its requests pass. */
test('a pipeline heeds a skipped reply, a pause and permissions', async () => {
  const story = await Story.begin()
  const [leader] = story.roles
  const [operator, client] = [await story.clientAt(leader), await story.clientAt(leader)]
  // Each reply goes to the oldest call, so the last two calls get none.
  const skipping = await story.clientAt(leader)
  const calls = ['blpop none 0.05', 'client reply skip', 'incr n', 'incr n'].map((line) =>
    skipping(line).catch(String),
  )
  assert.deepEqual(await story.end(Promise.all(calls.slice(0, 2))), ['$-1', ':2'])

  assert.equal(await story.end(operator('client pause 100000 write')), '+OK')
  const paused = client('get n', 'incr n')
  await story.pass(200)
  assert.equal(await story.end(operator('get n', 'client unpause')), '2 +OK')
  assert.equal(await story.end(paused), '2 :3')

  await story.enableAccessControl('secret')
  assert.equal(await story.end(operator('auth root secret', 'acl setuser ann on nopass ~n +@all')), '+OK +OK')
  assert.match(
    await story.end(client('auth ann any', 'incr n', 'incr other', 'incr n')),
    /^\+OK :4 -NOPERM .* :5$/,
  )
})

test('SELECT lasts to the end of a script, and beyond a transaction', async () => {
  const story = await Story.begin()
  for (const node of story.roles.slice(0, 2)) {
    const send = await story.clientAt(node)
    const script = "eval redis.call('select',2);return(redis.call('incr','n')) 0"
    assert.equal(await story.end(send('flushall', script, 'get n', script)), '+OK :1 $-1 :2')
    assert.equal(
      await story.end(send('multi', script, 'get n', 'select 2', 'get n', 'exec', 'get n')),
      `+OK ${'+QUEUED '.repeat(4)}*4 :3 $-1 +OK 3 3`,
    )
  }
})

test('a script that has run is missing after SCRIPT FLUSH at another node', async () => {
  const story = await Story.begin()
  const [leader, follower] = story.roles
  const sha = await story.run(leader, 'script load return(1)')
  assert.equal(await story.run(leader, `evalsha ${sha} 0`, `evalsha ${sha} 0`), ':1 :1')
  assert.equal(await story.run(follower, 'script flush'), '+OK')
  assert.match(await story.run(leader, `evalsha ${sha} 0`), /^-NOSCRIPT/)
})

/** Every other one has only quick requests. */
function randomPipelines(random: SeededRandom): readonly (readonly string[])[] {
  const fill = (request: string): string =>
    request.replace(/K/g, () => random.pick(keys)).replace(/N/g, () => `${random.between(0, 3)}`)
  return Array.from({ length: 12 }, (_, at) => {
    const requests = at % 2 === 0 ? quickRequests : [...quickRequests, ...otherRequests, ...otherRequests]
    return Array.from({ length: random.between(1, 40) }, () => fill(random.pick(requests)))
  })
}

async function hitsAt(send: Send): Promise<number> {
  return Number(present(/keyspace_hits:(\d+)/.exec(await send('info stats')), 'INFO has the hits')[1])
}

/** Without durations, and without the commands that only some ways use. */
function statisticsIn(information: string): readonly string[] {
  const names = [...quickRequests, ...otherRequests].map((request) => request.split(' ')[0])
  const lines = information.match(new RegExp(`cmdstat_(${names.join('|')}):\\S+`, 'g')) ?? []
  assert.ok(lines.length > 10, information)
  return lines.map((line) => line.replace(/usec\w*=[\d.]+,/g, '')).sort()
}
