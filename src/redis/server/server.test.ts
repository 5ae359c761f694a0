import assert from 'node:assert/strict'
import test from 'node:test'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { QuorateError } from '../../base/util/index.ts'

test('pipelined requests get their replies in order', async (t) => {
  const client = await (await serveRedis(t))()
  assert.equal(
    await client.run('SET a 1', 'INCR a', 'GET a', 'SADD s x', 'NONE', 'PING'),
    ['+OK :2 $1 2 :1', "-ERR unknown command 'NONE', with args beginning with:  +PONG"].join(' '),
  )
})

test('the commands of a transaction run together, or not at all', async (t) => {
  const open = await serveRedis(t)
  const [one, other] = [await open(), await open()]
  one.send('MULTI\r\nSET a 1\r\n')
  assert.equal(await one.read('+QUEUED\r\n'), '+OK +QUEUED')
  assert.equal(await other.run('GET a'), '$-1')
  one.send('INCR a\r\nEXEC\r\n')
  assert.equal(await one.read(':2\r\n'), '+QUEUED *2 +OK :2')
  await one.run('WATCH a')
  await other.run('SET a 5')
  one.send('MULTI\r\nSET a 6\r\nEXEC\r\n')
  assert.equal(await one.read('*-1\r\n'), '+OK +QUEUED *-1')
  one.send('MULTI\r\nGET\r\nEXEC\r\n')
  assert.match(await one.read('errors.\r\n'), /^\+OK -ERR wrong number .* -EXECABORT /)
  assert.equal(await other.run('GET a'), '$1 5')
})

test('scripts run commands, also in a transaction', async (t) => {
  const client = await (await serveRedis(t))()
  const source =
    "redis.call('set', KEYS[1], ARGV[1]) return {redis.call('get', KEYS[1]), redis.call('time')[1]}"
  assert.match(await client.run(`EVAL "${source}" 1 a 5`), /^\*2 \$1 5 \$10 [0-9]+$/)
  assert.equal(
    await client.run('MULTI', `EVAL "return redis.call('incr', 'a')" 0`, 'EXEC'),
    '+OK +QUEUED *1 :6',
  )
  assert.equal(await client.run('EVALSHA abc 0'), '-NOSCRIPT No matching script. Please use EVAL.')
  assert.match(
    await client.run(`EVAL_RO "return redis.call('incr', 'a')" 0`),
    /^-ERR Write commands are not allowed/,
  )
  assert.match(
    await client.run(`EVAL "return redis.call('subscribe', 'a')" 0`),
    /^-ERR This Redis command is not/,
  )
})

test('a message leaves once, when a majority has decided about its request', async (t) => {
  let hasMajority = false
  const open = await serveRedis(t, {
    execute: async (batch, executor) => {
      const database = executor.engine.databaseOf(0)
      executor.dryRun(batch, database)
      const chosen = executor.dryRun(batch, database)
      if (!hasMajority) return [{ error: 'NOQUORUM' }]
      await chosen.publish()
      return chosen.replies
    },
  })
  const [reader, writer] = [await open(), await open()]
  hasMajority = true
  reader.send('SUBSCRIBE news\r\n')
  await reader.read(':1\r\n')
  hasMajority = false
  writer.send('PUBLISH news lost\r\n')
  await writer.read('NOQUORUM\r\n')
  hasMajority = true
  await writer.run(`EVAL "return redis.call('publish', 'news', 'one')" 0`, 'PUBLISH news two')
  assert.equal(await reader.read('two\r\n'), '*3 $7 message $4 news $3 one *3 $7 message $4 news $3 two')
})

test('subscribers get the messages of their channels', async (t) => {
  const open = await serveRedis(t)
  const [reader, writer] = [await open(), await open()]
  reader.send('SUBSCRIBE news\r\nPSUBSCRIBE n*\r\n')
  await reader.read(':2\r\n')
  assert.equal(await writer.run('PUBLISH news hello', 'PUBLISH other x'), ':2 :0')
  assert.equal(
    await reader.read('*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$5\r\nhello\r\n'),
    ['*3 $7 message $4 news $5 hello', '*4 $8 pmessage $2 n* $4 news $5 hello'].join(' '),
  )
  reader.send('GET a\r\n')
  assert.match(await reader.read('\r\n'), /^-ERR Can't execute 'get'/)
})

test('what is no client of Redis is refused, and writes nothing', async (t) => {
  const open = await serveRedis(t)
  const [browser, broken, good] = [await open(), await open(), await open()]
  browser.send('POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET a 1\r\n')
  assert.equal(await browser.closed(), '')
  broken.send('*1\r\n$99999999999\r\nSET a 1\r\n')
  assert.equal(await broken.closed(), '-ERR Protocol error: invalid bulk length\r\n')
  assert.equal(await good.run('GET a'), '$-1')
})

test('short requests that make very long strings wait for the disk', async (t) => {
  let [inTurn, most] = [0, 0]
  const open = await serveRedis(t, {
    change: (execute) => (args) => {
      if (inTurn === 0) setImmediate(() => (inTurn = 0))
      most = Math.max(most, ++inTurn)
      return execute(args)
    },
  })
  const client = await open()
  const replies = await client.run(...Array.from({ length: 20 }, () => 'SETRANGE a 1048575 x'))
  assert.equal(replies, Array.from({ length: 20 }, () => ':1048576').join(' '))
  assert.ok(most < 20, `${most} at once`)
})

test('a reply above the limit closes only its connection, also after a pending request', async (t) => {
  const open = await serveRedis(t)
  const [client, other] = [await open(), await open()]
  await client.run('SETRANGE a 1048575 x')
  client.send(`BLPOP none 0.001\r\nMGET${' a'.repeat(100)}\r\n`)
  assert.equal(await client.closed(), '*-1\r\n')
  assert.equal(await other.run('STRLEN a'), ':1048576')
})

test('while a request needs time, those after it wait, and other clients do not', async (t) => {
  const slow = Promise.withResolvers<void>()
  const open = await serveRedis(t, {
    execute: (batch, executor) => {
      if (!batch.requests.some(({ args }) => args[1] === 'slow')) return executor.execute(batch)
      return slow.promise.then(() => executor.client.server.turns.run(() => executor.execute(batch)))
    },
  })
  const [one, other] = [await open(), await open()]
  one.send('SET a 1\r\nGET slow\r\nINCR a\r\n')
  assert.equal(await one.read('\r\n'), '+OK')
  one.send('MULTI\r\nINCR a\r\nWAIT 1 0\r\nGET slow\r\nEXEC\r\nQUIT\r\n')
  // More than the connection keeps: it reads on when the request has its reply.
  one.send('PING\r\n'.repeat(500_000))
  assert.equal(await other.run('GET a'), '$1 1')
  await other.run('MSET other 1 slow late')
  slow.resolve()
  assert.equal(
    (await one.closed()).replaceAll('\r\n', ' '),
    '$4 late :2 +OK +QUEUED +QUEUED +QUEUED *3 :3 :0 $4 late +OK ',
  )
})

test('a request after QUIT gets no reply, also if it is malformed', async (t) => {
  const client = await (await serveRedis(t))()
  client.send('PING\r\nQUIT\r\n*x\r\n')
  assert.equal(await client.closed(), '+PONG\r\n+OK\r\n')
})

test('a client that half-closes gets all replies, up to a request that would have to wait', async (t) => {
  const open = await serveRedis(t)
  const client = await open()
  client.send('RPUSH list a\r\nBLPOP list 0\r\nGET none\r\nBLPOP list 0\r\nINCR a\r\n')
  client.end()
  assert.equal((await client.closed()).replaceAll('\r\n', ' '), ':1 *2 $4 list $1 a $-1 ')
  assert.equal(await (await open()).run('GET a'), '$-1')
})

test('a client may send a long pipeline before it reads the first reply, as far as memory is spare', async (t) => {
  // More than the kernel buffers in both directions.
  const count = 600
  const text = `$60000\r\n${'x'.repeat(60_000)}\r\n`
  const pipeline = `${`*2\r\n$4\r\nECHO\r\n${text}`.repeat(count)}QUIT\r\n`
  const openUnlimited = await serveRedis(t)
  const [client, pinger] = [await openUnlimited(), await openUnlimited()]
  let isSent = false
  void client.sendUnread(pipeline).then(() => {
    isSent = true
  })
  // The pings count the turns of the server, so a deadlock fails the test without a time limit.
  for (let turn = 0; turn < 10_000 && !isSent; turn++) await pinger.run('PING')
  assert.ok(isSent, 'the server has stopped reading')
  assert.equal((await client.closed()).length, count * text.length + '+OK\r\n'.length)

  const open = await serveRedis(t, { heldBytesMax: 12_000_000 })
  const [large, other] = [await open(), await open()]
  void large.sendUnread(pipeline)
  // Each turn could read two mebibytes.
  for (let turn = 0; turn < 300; turn++) await other.run('PING')
  assert.match(await other.run('INFO clients'), /connected_clients:2 /)
  large.close()
})

test('a request that fails later gets an error reply', async (t) => {
  const open = await serveRedis(t, {
    execute: async () => {
      throw new QuorateError('timeout', 'no member has answered')
    },
  })
  assert.equal(await (await open()).run('GET a'), '-ERR no member has answered')
})

test('clients that hold too much memory together lose the largest of them', async (t) => {
  const open = await serveRedis(t, { heldBytesMax: 100_000 })
  const [small, large] = [await open(), await open()]
  small.send('*2\r\n$4\r\nECHO\r\n$5\r\n')
  large.send(`*2\r\n$4\r\nECHO\r\n$200000\r\n${'x'.repeat(150_000)}`)
  assert.equal(await large.closed(), '')
  small.send('hello\r\n')
  assert.equal(await small.read('hello\r\n'), '$5 hello')
})

test('maxclients is 10,000, and CONFIG SET changes it for the next connections', async (t) => {
  const open = await serveRedis(t)
  const admin = await open()
  assert.equal(await admin.run('CONFIG GET maxclients'), '*2 $10 maxclients $5 10000')
  assert.equal(await admin.run('CONFIG SET maxclients 1'), '+OK')
  assert.equal(await (await open()).closed(), '-ERR max number of clients reached\r\n')
  assert.equal(await admin.run('CONFIG SET maxclients 20000'), '+OK')
  assert.match(await (await open()).run('INFO clients'), /connected_clients:2 maxclients:20000 /)
})

test('INFO and CLIENT tell the truth, and clients can be killed', async (t) => {
  const open = await serveRedis(t)
  const [one, other] = [await open(), await open()]
  assert.equal(
    await one.run('SET a 1', 'SET b 2', 'NONE'),
    "+OK +OK -ERR unknown command 'NONE', with args beginning with:",
  )
  const text = await one.run('INFO')
  for (const line of ['connected_clients:2', 'total_error_replies:1', 'db0:keys=2,', 'loading:0'])
    assert.ok(text.includes(line), `${line} in ${text}`)
  assert.match(
    await one.run('INFO keyspace'),
    /^\$\d+ # Keyspace db0:keys=2,expires=0,avg_ttl=0,subexpiry=0$/,
  )
  await other.run('CLIENT SETNAME worker')
  const [, id] = /id=(\d+) addr=\S+ laddr=\S+ fd=-1 name=worker/.exec(await one.run('CLIENT LIST')) ?? []
  assert.equal(await one.run(`CLIENT KILL ID ${id}`, 'CLIENT KILL TYPE'), ':1 -ERR No such client')
  assert.equal(await other.closed(), '')
})

test('settings can be set to what they are, and a client cannot stop the server', async (t) => {
  const client = await (await serveRedis(t))()
  assert.equal(await client.run('CONFIG SET save "" appendonly yes', 'CONFIG GET sav*'), '+OK *2 $4 save $0')
  assert.match(await client.run('CONFIG SET appendonly no'), /^-ERR CONFIG SET failed .*'appendonly'/)
  assert.match(await client.run('CONFIG SET none 1'), /^-ERR Unknown option/)
  assert.match(await client.run('SHUTDOWN NOSAVE'), /^-ERR SHUTDOWN is refused/)
})
