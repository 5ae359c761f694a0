import assert from 'node:assert/strict'
import test from 'node:test'
import { MemoryAccess } from '../../../../test/support/kafka/memory-access.ts'
import { time } from '../../../../test/support/local-store.ts'
import { serveRedis } from '../../../../test/support/redis-lines.ts'
import { utf8Encode } from '../../../base/util/index.ts'

const tooLarge = "redis.call('set', 'large', ('x'):rep(17 * 2 ^ 20))"

test('no client sees a write or a message of an aborted script, and the rest of its transaction stays', async (t) => {
  const open = await serveRedis(t)
  const [client, subscriber, waiter] = [await open(), await open(), await open()]
  subscriber.send('SUBSCRIBE news\r\n')
  await subscriber.read(':1\r\n')
  waiter.send('BLPOP jobs 0\r\n')
  const effects =
    "redis.call('set', 'from', 1) redis.call('rpush', 'jobs', 'lost') redis.call('publish', 'news', 'lost')"
  const script = `${effects} ${tooLarge}`
  const replies = await client.run('MULTI', 'SET a 1', `EVAL "${script}" 0`, 'SET b 2', 'EXEC')
  assert.match(replies, /\*3 \+OK -ERR A value .* Nothing was changed\. \+OK$/)
  assert.equal(await client.run('MGET a from b'), '*3 $1 1 $-1 $1 2')
  await client.run(
    `EVAL "redis.call('rpush', 'jobs', 'kept') redis.call('publish', 'news', 'kept') error('own')" 0`,
  )
  assert.equal(await subscriber.read('kept\r\n'), '*3 $7 message $4 news $4 kept')
  assert.equal(await waiter.read('kept\r\n'), '*2 $4 jobs $4 kept')
})

test('a script that is aborted in the middle of a long command leaves its keys whole', async (t) => {
  const client = await (await serveRedis(t, { time: { ...time, monotonicMs: () => 0 } }))()
  await client.run(`EVAL "for i = 1, 500 do redis.call('hset', 'h', i, i) end" 0`)
  // The clock stands still, so only steps count. With each size, they end in another place.
  const useSteps = "for i = 1, 53 do local s = ('x'):rep(3e7) end local s = ('x'):rep(ARGV[1])"
  const round =
    "redis.call('copy', 'h', 'c', 'replace') redis.call('set', 'h', 1) redis.call('rename', 'c', 'h')"
  const script = `${useSteps} while true do ${round} end`
  for (let size = 0; size < 3e6; size += 3e5) {
    assert.match(await client.run(`EVAL "${script}" 0 ${size}`), /ran too long/)
    assert.equal(await client.run('SET other 1', 'HLEN h', 'DBSIZE'), '+OK :500 :2')
  }
})

test('a script has the permissions that its caller has now, and only root empties the cache or manages libraries', async (t) => {
  const access = new MemoryAccess(time)
  const key = { key: utf8Encode('mine'), rangeEnd: new Uint8Array(0) }
  access.request({ kind: 'addRole', role: 'app' })
  access.request({ kind: 'grantPermission', role: 'app', permission: { type: 'read', ...key } })
  await access.addUser('ann', 'pencil', ['app'])
  await access.addUser('root', 'secret', ['root'])
  access.request({ kind: 'enable' })
  const open = await serveRedis(t, { access: { control: access.users, authenticator: access.authenticator } })
  const [ann, root] = [await open(), await open()]
  await ann.run('AUTH ann pencil')
  await root.run('AUTH root secret')
  const script =
    "return {redis.acl_check_cmd('get', 'mine'), redis.acl_check_cmd('set', 'mine', 1), redis.pcall('exists', 'mine')}"
  const sha = (await root.run(`SCRIPT LOAD "${script}"`)).slice(-40)
  assert.equal(await root.run(`EVALSHA ${sha} 0`), '*3 :1 :1 :0')
  assert.equal(await ann.run(`EVALSHA ${sha} 0`), '*3 :1 $-1 :0')
  assert.match(await ann.run('SCRIPT FLUSH'), /^-NOPERM /)
  for (const line of ['LOAD code', 'DELETE name', 'FLUSH', 'RESTORE payload', 'DUMP', 'LIST WITHCODE']) {
    assert.match(await ann.run(`FUNCTION ${line}`), /^-NOPERM /)
    assert.doesNotMatch(await root.run(`FUNCTION ${line}`), /^-NOPERM /)
  }
  access.request({ kind: 'revokePermission', role: 'app', interval: key })
  assert.match(await ann.run(`EVALSHA ${sha} 0`), /^\*3 \$-1 \$-1 -NOPERM /)
  assert.equal(await root.run('SCRIPT FLUSH', `SCRIPT EXISTS ${sha}`), '+OK *1 :0')
})

test('a script gets the members of a set in order from SORT BY a constant', async (t) => {
  const client = await (await serveRedis(t))()
  await client.run('SADD letters c a b')
  assert.equal(
    await client.run(`EVAL "return redis.call('sort', 'letters', 'by', '_')" 0`),
    '*3 $1 a $1 b $1 c',
  )
})

test('scripts have the name server for redis, the version, and of os only the clock', async (t) => {
  const client = await (await serveRedis(t))()
  const values =
    'server == redis, redis.REDIS_VERSION_NUM == 0x070204, os.clock() >= 0, next(os, [[clock]]) == nil'
  assert.equal(await client.run(`EVAL "return {${values}}" 0`), '*4 :1 :1 :1 :1')
  assert.match(await client.run('EVAL "os.clock = 1" 0'), /readonly table/)
})

test('a script counts subscribers with PUBSUB', async (t) => {
  const open = await serveRedis(t)
  const [client, subscriber] = [await open(), await open()]
  subscriber.send('SUBSCRIBE room\r\n')
  await subscriber.read(':1\r\n')
  const call = (args: string): Promise<string> =>
    client.run(`EVAL_RO "return redis.pcall('pubsub', ${args})" 0`)
  assert.equal(await call("'numsub', 'room'"), '*2 $4 room :1')
  assert.equal(await call("'channels'"), '*1 $4 room')
  assert.equal(await call("'nothing'"), '-ERR Unknown Redis command called from script')
  assert.equal(await call("'numpat', 1"), '-ERR Wrong number of args calling Redis command from script')
})

test('the commands of a script are counted, also those with steps and those that fail', async (t) => {
  const client = await (await serveRedis(t))()
  const fill = "local t = {} for i = 1, 99 do t[i] = i end redis.call('sadd', 's', unpack(t))"
  await client.run(`EVAL "${fill} redis.call('del', 'a', 'b') redis.pcall('get', 's')" 0`)
  const statistics = await client.run('INFO commandstats')
  for (const line of [
    /cmdstat_sadd:calls=1,/,
    /cmdstat_del:calls=1,/,
    /cmdstat_get:calls=1,\S*failed_calls=1/,
  ])
    assert.match(statistics, line)
})

test('INFO shows the memory as a share of its peak', async (t) => {
  const client = await (await serveRedis(t))()
  await client.run(`EVAL "redis.call('set', 'a', ('x'):rep(1e6))" 0`)
  assert.match(await client.run('INFO memory'), /used_memory_peak_perc:100\.00%/)
  assert.match(await client.run('DEL a', 'INFO memory'), /used_memory_peak_perc:[0-9]{1,2}\.[0-9]{2}%/)
})
