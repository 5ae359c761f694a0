import assert from 'node:assert/strict'
import test from 'node:test'
import { Story } from '../../../test/support/consistent-story.ts'
import { serveRedis } from '../../../test/support/redis-lines.ts'
import { ShardCluster } from '../../../test/support/redis-shards.ts'
import { needsOf } from './access/needs.ts'
import { Request } from './requests/request.ts'
import { withTimeLeft } from './requests/time-left.ts'

const pendingJob = ['XADD jobs 1 f v', 'XGROUP CREATE jobs g 0', 'XREADGROUP GROUP g ann STREAMS jobs >']

test('a follower serves compare-and-set, field TTLs, WAITAOF and a library written for Valkey', async () => {
  const story = await Story.begin()
  const [, follower, other] = story.roles
  const send = await story.clientAt(follower)
  const writes = [
    'MSETEX 2 a 1 b 2 NX',
    'SET a 3 IFEQ 1',
    'DELIFEQ b 2',
    'INCREX a',
    'HSETEX h PX 900 FIELDS 1 f v',
  ]
  assert.equal(await story.end(send(...writes, 'WAITAOF 1 2 0')), ':1 +OK :1 *2 :4 :1 :1 *2 :1 :2')
  assert.equal(await story.run(other, 'MGET a b', 'HLEN h'), '*2 4 $-1 :1')
  const library = "#!lua\tname=a\nserver.register_function('get',function()return(server.call('GET','a'))end)"
  assert.equal(await story.end(send(`FUNCTION LOAD ${library}`, 'FCALL get 0')), 'a 4')
  story.isolate(other)
  assert.equal(await story.end(send('DELEX a', 'WAITAOF 0 2 1000', 'HLEN h')), ':1 *2 :1 :1 :0')
  assert.match(await story.end(send('WAITAOF 2 0 0', 'WAITAOF 0 -1 0')), /0 and 1 -ERR .* must be positive$/)
})

test('a resumed WAITAOF has the rest of its timeout', () => {
  const request = withTimeLeft(new Request(['WAITAOF', '1', '2', '500']), 0)
  assert.deepEqual(withTimeLeft(request, 200).args, ['WAITAOF', '1', '2', '300'])
})

test('a blocked consumer claims an entry once it is idle, also behind one that claims nothing', async () => {
  const story = await Story.begin()
  const [, follower] = story.roles
  const [bob, eve, reader] = [
    await story.clientAt(follower),
    await story.clientAt(follower),
    await story.clientAt(follower),
  ]
  await story.run(follower, ...pendingJob)
  const plain = bob('XREADGROUP GROUP g bob BLOCK 5000 STREAMS jobs >')
  const last = reader('XREAD BLOCK 0 STREAMS news +')
  await story.pass(100)
  const claimed = await story.end(eve('XREADGROUP GROUP g eve BLOCK 3000 CLAIM 1000 STREAMS jobs >'))
  assert.match(claimed, /1-0 \*2 f v :1[0-4][0-9]{2} :1$/)
  assert.equal(await story.end(plain), '$-1')
  assert.match(await story.run(follower, 'XADD news 7 f v', 'XPENDING jobs g'), /eve 1$/)
  assert.match(await story.end(last), /7-0/)
})

test('a blocked consumer of the always-writable database claims an entry too', async (t) => {
  const client = await (await serveRedis(t))()
  const replies = await client.run(
    ...pendingJob,
    'XREADGROUP GROUP g bob BLOCK 20000 CLAIM 200 STREAMS jobs >',
  )
  assert.match(replies, /v :[0-9]+ :1$/)
})

test('the keys of MSETEX decide its permissions and its shard', async () => {
  const needs = needsOf(new Request('MSETEX 2 a 1 b 2 EX 5'.split(' ')))
  assert(typeof needs === 'object')
  assert.deepEqual(
    Array.from(needs, ({ kinds, name }) => `${kinds} ${name}`),
    ['read,write a', 'read,write b'],
  )
  const cluster = await ShardCluster.started(1)
  const at = async (line: string): Promise<string> => `${await cluster.at(cluster.node(0), line)}`
  assert.match(await at('MSETEX 2 a 1 b 2'), /CROSSSLOT/)
  assert.equal(await at('MSETEX 2 {a}1 1 {a}2 2 EX 5'), ':1')
})

test('what is left out gets an error with the reason, and COMMAND does not have it', async (t) => {
  const client = await (await serveRedis(t))()
  const errors = {
    'bf.add a 1': /^-ERR unknown command 'bf.add': .* modules/,
    'VADD a VALUES 1 1 b': /vector sets/,
    'ARSET a 0 b': /arrays/,
    'COMMANDLOG LEN slow': /SLOWLOG/,
    'CLIENT CAPA redirect': /^-ERR unknown subcommand 'CAPA': every node/,
    'EVAL "return redis.call(unpack(ARGV))" 0 BF.ADD a 1': /from script: .* modules/,
  }
  for (const [line, error] of Object.entries(errors)) assert.match(await client.run(line), error)
  assert.equal(await client.run('COMMAND INFO vadd', 'DBSIZE'), '*1 $-1 :0')
})
