// One Redis database goes from the files of a backup into whole nodes in virtual time. The checker reads it by commands.
import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { temporaryDirectory } from '../../../../test/processes/harness.ts'
import { FaultyCalls, Killed } from '../../../../test/support/part-restores/faulty-calls.ts'
import { portFlag } from '../../../../test/support/redis-shards.ts'
import { isLeftOut } from '../../../../test/support/slow.ts'
import { WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { present, QuorateError } from '../../../base/util/index.ts'
import type { Reply } from '../../../redis/codec/index.ts'
import { redisPort } from '../../../testing/simulator/index.ts'
import type { BackupMessage } from '../../redis/index.ts'
import { type Manifest, partPaths, saveRedis } from '../files/index.ts'
import type { PlanOptions, RedisDatabase } from '../part-plans/index.ts'
import { readSavedRedis, type SavedState } from '../restore/index.ts'
import { type ConnectRedis, type PartRestore, prepareDatabase, RedisCalls } from './index.ts'
import { persistently } from './part-restore.ts'
import type { Command } from './redis-calls.ts'

const clusterPort = 7_000
const later = 4_000_000_000_000
const numbers = Array.from({ length: 300 }, (_, at) => at)
const mergeable = [
  `SET text hello PXAT ${later}`,
  'SET brief x PX 2000',
  'INCRBY counter 7',
  'SET deleted x',
  'DEL deleted',
  'HSET hash a 1 b 2',
  `SADD set ${numbers.join(' ')}`,
  `PEXPIREAT set ${later + 1}`,
  `ZADD scores ${numbers.map((at) => `${at / 4} m${at}`).join(' ')}`,
  ...numbers.slice(0, 20).map((at) => `SET key:${at} ${'v'.repeat(3_000)}`),
]
const allTypes = [
  ...mergeable,
  `RPUSH list ${numbers.join(' ')}`,
  `HSET fields ${numbers.map((at) => `f${at} ${at}`).join(' ')}`,
  `HPEXPIREAT fields ${later + 2} FIELDS 1 f7`,
  ...['short', 'long'].flatMap((key) => [
    ...numbers.slice(1, key === 'long' ? 80 : 4).map((at) => `XADD ${key} ${at}-0 n ${at}`),
    `XGROUP CREATE ${key} workers 0`,
    `XREADGROUP GROUP workers ann COUNT 2 STREAMS ${key} >`,
    `XDEL ${key} 1-0`,
  ]),
]
/** Three batches. */
const jobs = numbers.slice(0, 180).map((at) => `job:{${at % 5}}${at}`)
const jobLines = jobs.map((key) => `SET ${key} ${'v'.repeat(3_000)}`)
const readers: Readonly<Record<string, readonly string[]>> = {
  string: ['GET KEY'],
  list: ['LRANGE KEY 0 -1'],
  set: ['SCARD KEY', 'SMISMEMBER KEY 0 150 299'],
  zset: ['ZRANGE KEY 0 -1 WITHSCORES'],
  hash: ['HLEN KEY', 'HMGET KEY a b f0 f299'],
  'ReJSON-RL': ['JSON.GET KEY'],
  stream: ['XRANGE KEY - +', 'DUMP KEY'],
}

class Story {
  readonly cluster: WiredCluster
  readonly calls: FaultyCalls
  refusesRenames = false
  /** As for a user without that permission. */
  refusesScripts = false
  /** Likewise. */
  refusesConditions = false
  /** The places of the nodes that clients connect to. Default: all. */
  endpoints: readonly number[] | undefined
  /** Runs before the command gets the replies, and may throw. */
  afterReplies: (commands: readonly Command[]) => Promise<void> | void = () => undefined
  readonly warnings: string[] = []
  readonly #t: TestContext

  static async start(t: TestContext, voters: number, seed = 1): Promise<Story> {
    const story = new Story(t, voters, seed)
    await story.cluster.startAll()
    return story
  }

  constructor(t: TestContext, voters: number, seed: number) {
    this.#t = t
    this.cluster = new WiredCluster(voters, [], seed)
    for (const node of this.cluster.nodes) node.flags = ['--redis-mode=always-writable', portFlag(node.name)]
    this.calls = new FaultyCalls(this.cluster, seed)
  }

  /** Without faults. */
  async run(database: RedisDatabase, ...lines: readonly string[]): Promise<readonly unknown[]> {
    const commands = lines.map((line) => line.split(' '))
    const replies = await this.cluster.scheduler.complete(this.send(database, commands))
    assert.deepEqual(
      replies.filter((reply) => reply instanceof Error),
      [],
    )
    return replies
  }

  /** While the scheduler runs. */
  send(database: RedisDatabase, commands: readonly Command[]): Promise<readonly unknown[]> {
    const calls = new RedisCalls(
      this.#connector(database, (send) => send()),
      database,
    )
    const isRouted = (command: Command): boolean => command[0] !== 'KEYS' && command[0] !== 'FLUSHDB'
    const send = async (): Promise<readonly unknown[]> =>
      commands.every(isRouted) ? await calls.send(commands) : (await calls.sendToEach(commands)).flat(2)
    return persistently(this.calls.time, send).finally(() => calls.close())
  }

  /** A client deletes all jobs that have arrived. */
  async takeJobs(database: RedisDatabase): Promise<readonly string[]> {
    const keys = (await this.send(database, [['KEYS', 'job*']])).map(String)
    await this.send(
      database,
      keys.map((key) => ['DEL', key]),
    )
    return keys
  }

  /** Runs the command until the replies to its first saved keys arrive. */
  async interrupt(prepare: () => Promise<PartRestore>): Promise<void> {
    this.afterReplies = (commands) => {
      if (hasSavedKeys(commands)) throw new Killed()
    }
    assert.equal(await this.calls.once(prepare), 'killed')
    this.afterReplies = () => undefined
  }

  async content(database: RedisDatabase): Promise<Record<string, unknown>> {
    const keys = (await this.run(database, 'KEYS *')).map(String).sort()
    const types = await this.run(database, ...keys.map((key) => `TYPE ${key}`))
    const lines = keys.flatMap((key, at) =>
      [
        'PEXPIRETIME KEY',
        ...(readers[String(types[at])] ?? []),
        ...(key === 'fields' ? ['HPEXPIRETIME KEY FIELDS 2 f6 f7'] : []),
      ].map((line) => line.replace('KEY', key)),
    )
    const replies = await this.run(database, ...lines)
    return Object.fromEntries(lines.map((line, at) => [line, replies[at]]))
  }

  async save(): Promise<SavedState> {
    await this.cluster.scheduler.run(1_000)
    const messages: BackupMessage[] = []
    const receive = async (): Promise<void> => {
      for await (const message of present(this.cluster.node(0).wired, 'it runs').backUpRedis(true))
        messages.push(message)
    }
    await this.cluster.scheduler.complete(receive())
    const [disk, directory] = [createNodeDisk(), temporaryDirectory(this.#t)]
    const parts = await saveRedis(messages, disk, partPaths(directory, 1))
    await this.cluster.scheduler.run(2_000)
    return { manifest: { number: 1, savedAt: 'noon', parts } as Manifest, directory, disk }
  }

  /** Small limits give many buckets, and collections in pieces. */
  async read(state: SavedState, database: RedisDatabase) {
    const part = await readSavedRedis(state, database, temporaryDirectory(this.#t), 20_000)
    return (
      target: RedisDatabase,
      onConflict: PlanOptions['onConflict'] = 'refuse',
    ): Promise<PartRestore> => {
      const calls = new RedisCalls(
        this.#connector(target, async (send, commands) => {
          const replies = await this.calls.attempt(send)
          await this.afterReplies(commands)
          return replies
        }),
        target,
      )
      return prepareDatabase({
        ...part,
        calls,
        target,
        onConflict,
        time: this.calls.time,
        warn: (text) => this.warnings.push(text),
        wholeBytesMax: 4_000,
      })
    }
  }

  #connector(
    database: RedisDatabase,
    attempt: (send: () => Promise<unknown[]>, commands: readonly Command[]) => Promise<unknown[]>,
  ): ConnectRedis {
    let place = 0
    return async (node) => {
      const nodes = this.endpoints?.map((at) => this.cluster.node(at)) ?? this.cluster.nodes
      const at = present(
        nodes.find(({ name }) => name === node?.host) ?? nodes[place++ % nodes.length],
        'it is a node',
      )
      const connection = await this.cluster
        .connect(at, database === 'cluster' ? clusterPort : redisPort)
        .catch(() => {
          throw new QuorateError('connection-lost', 'the node is down')
        })
      const call = (command: readonly string[]): Promise<Reply> | Reply =>
        (this.refusesRenames && command.includes('RENAMENX')) ||
        (this.refusesConditions && command[0] === 'DELIFEQ') ||
        (this.refusesScripts && command[0] === 'EVAL')
          ? { error: 'ERR too much' }
          : connection.call(command, 30_000)
      const send = async (commands: readonly (readonly string[])[]): Promise<unknown[]> =>
        (await Promise.all(commands.map(call))).map(answerOf)
      return {
        send: (commands) => attempt(() => send(commands), commands),
        close: () => connection.close('the restore ends'),
      }
    }
  }
}

function hasSavedKeys(commands: readonly Command[]): boolean {
  return commands.some(
    (command) => command.includes('RESTORE') && command.some((text) => text.startsWith('job')),
  )
}

function answerOf(reply: Reply): unknown {
  if (Array.isArray(reply)) return reply.map(answerOf)
  if (typeof reply !== 'object' || reply === null) return reply
  return 'error' in reply ? new Error(reply.error) : 'status' in reply ? reply.status : reply
}

test('a database has all types, TTLs and stream groups, also after a swap and a flush, and under another number', async (t) => {
  const story = await Story.start(t, 1)
  await story.run(2, 'SET flushed x')
  await story.run(2, 'FLUSHDB')
  await story.run(2, ...allTypes, 'SWAPDB 1 2', 'SET other x')
  const state = await story.save()
  const expected = await story.content(1)
  assert.equal(expected['PEXPIRETIME set'], later + 1)
  const prepare = await story.read(state, 1)
  for (const target of [5, 'cluster'] as const) {
    assert.equal(await story.calls.once(() => prepare(target)), undefined)
    assert.deepEqual(await story.content(target), expected)
  }
  assert.match((await story.calls.once(() => prepare(0))) ?? '', /database 0 takes no TTLs of fields/)
  assert.deepEqual(await story.run(2, 'KEYS *'), ['other'])
  await assert.rejects(
    story.read(state, 3),
    /database 3 has no keys in the backup as of noon.*--redis-db 1, 2$/,
  )
})

test('documents of any size come back with their changes and TTLs, but not into an always-writable database', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start(t, 1)
  const large = `{"list":[${numbers}],"text":"${'x'.repeat(1_100_000)}"}`
  await story.run(
    1,
    'JSON.SET small $ [1]',
    `JSON.SET large $ ${large}`,
    'JSON.ARRPOP large $.list 7',
    `PEXPIREAT large ${later}`,
  )
  const [prepare, expected] = [await story.read(await story.save(), 1), await story.content(1)]
  assert.equal(expected['JSON.GET large'], large.replace(',7,', ','))
  assert.equal(await story.calls.once(() => prepare(5)), undefined)
  assert.deepEqual(await story.content(5), expected)
  assert.match((await story.calls.once(() => prepare(0))) ?? '', /database 0 takes no JSON documents/)
})

test('a database comes back with its search indexes and their aliases, or with a warning if the target takes none', async (t) => {
  if (isLeftOut(t)) return
  const story = await Story.start(t, 1)
  await story.run(1, 'HSET a n 1', 'FT.CREATE i SCHEMA n NUMERIC', 'FT.ALIASADD alias i')
  await story.run(2, 'SET b 1', 'FT.CREATE other SCHEMA n TAG')
  const prepare = await story.read(await story.save(), 1)
  assert.equal(await story.calls.once(() => prepare(2, 'replace')), undefined)
  assert.deepEqual(await story.run(2, 'FT._LIST', 'FT.SEARCH alias * NOCONTENT'), [['i'], [1, 'a']])
  assert.equal(await story.calls.once(() => prepare(0)), undefined)
  assert.match(story.warnings.join(), /index or alias "?i"? is not restored: .* consistent database/)
})

test('keys in the target need a flag, which keeps or deletes them, and a database above maxmemory is refused', async (t) => {
  const story = await Story.start(t, 1)
  const { calls } = story
  await story.run(1, 'SET a saved', 'SET b saved', `SET large ${'x'.repeat(50_000)}`)
  const prepare = await story.read(await story.save(), 1)
  await story.run(2, 'SET b new', 'SET c new')
  assert.match((await calls.once(() => prepare(2))) ?? '', /database 2 has 2 keys\. Give --keep/)
  const values = (): Promise<unknown> => story.run(2, 'MGET a b c', 'DBSIZE')
  assert.deepEqual(await values(), [[null, 'new', 'new'], 2])
  await calls.once(() => prepare(2, 'keep'))
  assert.deepEqual(await values(), [['saved', 'new', 'new'], 4])
  await calls.once(() => prepare(2, 'replace'))
  assert.deepEqual(await values(), [['saved', 'saved', null], 3])
  const [information] = await story.run(2, 'INFO memory')
  await story.run(
    2,
    `CONFIG SET maxmemory ${Number(/used_memory:(\d+)/.exec(String(information))?.[1]) + 20_000}`,
  )
  assert.match(
    (await calls.once(() => prepare(3))) ?? '',
    /need about 50\.\d kB, and there is memory for 20\.0 kB/,
  )
})

for (const [database, lines] of [
  [1, allTypes],
  [0, mergeable],
  ['cluster', allTypes.filter((line) => !/^X(GROUP|READGROUP)/.test(line))],
] as const) {
  test(`kills, lost replies and crashes leave exactly the saved database ${database}`, async (t) => {
    const story = await Story.start(t, 3)
    const { calls } = story
    await story.run(database, ...lines)
    const prepare = await story.read(await story.save(), database)
    const expected = await story.content(database)
    await story.run(database, 'SET newer x', 'SET text newer', 'SADD set 1000')
    await story.cluster.scheduler.run(1_000)
    calls.faults = { killed: 0.03, lostReply: 0.05, crash: 0.1 }
    assert.equal(await calls.repeat(() => prepare(database, 'replace')), undefined)
    assert.ok(
      calls.met.killed > 0 && calls.met.lostReply > 0 && calls.met.crash > 0,
      JSON.stringify(calls.met),
    )
    assert.deepEqual(await story.content(database), expected)
  })
}

test('after a kill at any step, the same command without a flag completes the database', async (t) => {
  const story = await Story.start(t, 1)
  const { calls } = story
  await story.run(1, 'SET a 1', `RPUSH list ${numbers.join(' ')}`, `PEXPIREAT list ${later}`)
  const prepare = await story.read(await story.save(), 1)
  const expected = await story.content(1)
  for (const refusesRenames of [false, true]) {
    story.refusesRenames = refusesRenames
    let step = 1
    for (; ; step++) {
      await story.run(2, 'FLUSHDB')
      calls.killAfter(step)
      if ((await calls.once(() => prepare(2))) !== 'killed') break
      assert.equal(await calls.once(() => prepare(2)), undefined)
      assert.deepEqual(await story.content(2), expected)
    }
    assert.ok(step > 10)
  }
})

test('no client sees half of a large key, and one that a client writes first stays', async (t) => {
  const story = await Story.start(t, 1)
  const { calls } = story
  await story.run(1, `RPUSH list ${numbers.join(' ')}`, `PEXPIREAT list ${later}`)
  const prepare = await story.read(await story.save(), 1)
  for (let step = 1; ; step++) {
    await story.run(2, 'FLUSHDB')
    calls.killAfter(step)
    assert.equal(await calls.once(() => prepare(2)), 'killed')
    const found = await story.run(2, 'LLEN list', 'PEXPIRETIME list')
    if (found[0] !== 0) return assert.deepEqual(found, [numbers.length, later])
    if ((await story.run(2, 'DBSIZE'))[0] !== 2) continue
    await story.run(2, 'RPUSH list own')
    assert.equal(await calls.once(() => prepare(2)), undefined)
    assert.deepEqual(await story.run(2, 'DBSIZE', 'LRANGE list 0 -1'), [1, ['own']])
  }
})

for (const [key, write, read, written] of [
  ['list', 'RPUSH list job', 'LINDEX list -1', 'job'],
  ['fields', 'HSET fields f7 newer', 'HGET fields f7', 'newer'],
] as const) {
  test(`a second run keeps what a client has written to the incomplete large key ${key}`, async (t) => {
    const story = await Story.start(t, 1)
    const { calls } = story
    story.refusesRenames = true
    const [list, fields] = [
      `RPUSH list ${numbers.join(' ')}`,
      `HSET fields ${numbers.map((at) => `f${at} ${at}`).join(' ')}`,
    ]
    await story.run(1, key === 'list' ? list : fields)
    const prepare = await story.read(await story.save(), 1)
    for (let step = 1; (await story.run(2, `EXISTS ${key}`))[0] === 0; step++) {
      await story.run(2, 'FLUSHDB')
      calls.killAfter(step)
      assert.equal(await calls.once(() => prepare(2)), 'killed')
    }
    await story.run(2, key === 'list' ? 'LTRIM list 0 99' : 'HDEL fields f299', write)
    const second = calls.once(() => prepare(2))
    if (key === 'list') await assert.rejects(second, /the large key list was changed by a client/)
    else assert.deepEqual([await second, await story.run(2, 'HLEN fields')], [undefined, [300]])
    assert.deepEqual(await story.run(2, read), [written])
    assert.match(story.warnings.join(), new RegExp(`the large key ${key} was incomplete`))
  })
}

for (const target of [2, 'cluster', 0] as const) {
  test(`after a kill at any step, no job comes back that a client has taken from database ${target}`, async (t) => {
    if (target !== 2 && isLeftOut(t)) return
    const story = await Story.start(t, 1)
    const { calls, cluster } = story
    const large =
      target === 0
        ? {}
        : {
            'job:list': `RPUSH job:list ${numbers.join(' ')}`,
            'job:text': `SET job:text ${'v'.repeat(5_000)}`,
          }
    // Each large key ends a batch too.
    const count = target === 0 ? 90 : 4
    await story.run(1, ...jobLines.slice(0, count), ...Object.values(large))
    const prepare = await story.read(await story.save(), 1)
    const all = [...jobs.slice(0, count), ...Object.keys(large)].sort()
    for (let step = 4; ; step++) {
      const onConflict = (['refuse', 'keep', 'replace'] as const)[step % 3]
      await story.run(target, 'FLUSHDB')
      calls.killAfter(step)
      if ((await calls.once(() => prepare(target, onConflict))) !== 'killed') return assert.ok(step > 10)
      const taken = await cluster.scheduler.complete(story.takeJobs(target))
      assert.equal(await calls.once(() => prepare(target, onConflict)), undefined)
      assert.deepEqual([...taken, ...(await story.run(target, 'KEYS *'))].sort(), all)
      assert.deepEqual(story.warnings, [])
    }
  })
}

for (const target of [2, 'cluster'] as const) {
  test(`neither a retry nor a late request brings a taken job back to database ${target}`, async (t) => {
    const story = await Story.start(t, 1)
    await story.run(1, ...jobLines)
    const prepare = await story.read(await story.save(), 1)
    const taken: string[] = []
    const sent: Command[] = []
    story.afterReplies = async (commands) => {
      if (!hasSavedKeys(commands)) return
      taken.push(...(await story.takeJobs(target)))
      sent.push(...commands)
      await story.send(target, sent)
      if (taken.length <= jobs.length) throw new QuorateError('connection-lost', 'the reply is lost')
    }
    assert.equal(await story.calls.once(() => prepare(target)), undefined)
    await story.cluster.scheduler.complete(story.send(target, sent))
    assert.deepEqual([taken.sort(), await story.run(target, 'KEYS *')], [jobs.toSorted(), []])
  })
}

for (const [voters, target, cause] of [
  [3, 0, 'is always writable'],
  [1, 2, 'refuses EVAL'],
] as const) {
  test(`if the target ${cause}, only the jobs of the last batch come back, and they are named`, async (t) => {
    const story = await Story.start(t, voters)
    const { calls, cluster } = story
    story.refusesScripts = target !== 0
    await story.run(1, ...jobLines)
    const prepare = await story.read(await story.save(), 1)
    assert.match((await cluster.scheduler.complete(prepare(target))).plan.warnings.join(), new RegExp(cause))
    const batches: (readonly string[])[] = []
    story.afterReplies = async (commands) => {
      if (!hasSavedKeys(commands) || batches.length === 2) return
      await new Promise<void>((resolve) => cluster.scheduler.after(100, resolve))
      if (batches.push(await story.takeJobs(target)) === 2) throw new Killed()
    }
    assert.equal(await calls.once(() => prepare(target)), 'killed')
    await cluster.scheduler.run(1_000)
    assert.equal(await calls.once(() => prepare(target)), undefined)
    const [first = [], second = []] = batches
    assert.deepEqual([...first, ...(await story.run(target, 'KEYS *'))].sort(), jobs.toSorted())
    assert.deepEqual(
      story.warnings.map((text) => text.split('deleted them: ')[1]?.split(', ').sort()),
      [second.toSorted()],
    )
  })
}

test('an always-writable node that has missed a restore does not begin it anew', async (t) => {
  const story = await Story.start(t, 3)
  const { calls, cluster } = story
  await story.run(1, ...jobLines)
  const prepare = await story.read(await story.save(), 1)
  cluster.network.partition(['n3'], ['n1', 'n2'], 'both')
  story.endpoints = [0]
  let batchCount = 0
  let taken: readonly string[] = []
  story.afterReplies = async (commands) => {
    if (!hasSavedKeys(commands)) return
    if (++batchCount === 1) taken = await story.takeJobs(0)
    if (batchCount === 2) throw new Killed()
  }
  assert.equal(await calls.once(() => prepare(0)), 'killed')
  story.endpoints = [2, 1]
  assert.equal(await calls.once(() => prepare(0)), undefined)
  cluster.network.heal()
  await cluster.scheduler.run(20_000)
  assert.deepEqual([...taken, ...(await story.run(0, 'KEYS *'))].sort(), jobs.toSorted())
  assert.deepEqual(story.warnings, [])
})

test('a batch is not lost with an always-writable node that was cut off when it took it', async (t) => {
  const story = await Story.start(t, 3)
  const { calls, cluster } = story
  await story.run(1, ...jobLines)
  const prepare = await story.read(await story.save(), 1)
  let waitCount = 0
  story.afterReplies = (commands) => {
    if (commands[0]?.[0] === 'WAIT' && ++waitCount === 1)
      cluster.network.partition(['n1'], ['n2', 'n3'], 'both')
  }
  assert.equal(await calls.once(() => prepare(0)), undefined)
  story.endpoints = [1]
  assert.deepEqual((await story.run(0, 'KEYS *')).toSorted(), jobs.toSorted())
})

test('without a majority, a restore of always-writable data goes on and says what can happen', async (t) => {
  const story = await Story.start(t, 3)
  const { calls, cluster } = story
  await story.run(1, ...jobLines)
  const prepare = await story.read(await story.save(), 1)
  const warningsOfRestore = async (): Promise<string> => {
    assert.equal(await calls.once(() => prepare(0, 'replace')), undefined)
    assert.deepEqual((await story.run(0, 'KEYS *')).toSorted(), jobs.toSorted())
    return story.warnings.splice(0).join('\n')
  }
  story.refusesConditions = true
  assert.match(await warningsOfRestore(), /^no majority keeps the progress .*ERR too much.*$/)
  story.refusesConditions = false
  for (const node of cluster.nodes.slice(1)) cluster.crash(node)
  assert.match(await warningsOfRestore(), /^no majority .*too few nodes.*\nno second node has confirmed.*$/)
})

test('keys that expire between two runs do not shift the progress', async (t) => {
  const story = await Story.start(t, 1)
  await story.run(1, ...jobLines, ...numbers.slice(0, 20).map((at) => `SET brief:${at} x PX 30000`))
  const state = await story.save()
  const prepare = await story.read(state, 1)
  await story.interrupt(() => prepare(2))
  await story.cluster.scheduler.run(30_000)
  assert.equal(await story.calls.once(() => prepare(2)), undefined)
  assert.deepEqual((await story.run(2, 'KEYS *')).toSorted(), jobs.toSorted())
})

test('the marker of another time is refused also with --keep, and --replace begins anew', async (t) => {
  const story = await Story.start(t, 1)
  const { calls, cluster } = story
  await story.run(1, ...jobLines)
  const earlier = await story.read(await story.save(), 1)
  await story.run(1, 'SET newer x')
  const newer = await story.read(await story.save(), 1)
  for (const [prepare, count] of [
    [newer, jobs.length + 1],
    [earlier, jobs.length],
  ] as const) {
    await story.run(2, 'FLUSHDB')
    await story.interrupt(() => earlier(2))
    await cluster.scheduler.complete(story.takeJobs(2))
    for (const onConflict of ['refuse', 'keep'] as const)
      assert.match(
        (await calls.once(() => newer(2, onConflict))) ?? '',
        /unfinished restore of another part or time/,
      )
    assert.match((await cluster.scheduler.complete(prepare(2, 'replace'))).plan.warnings.join(), /gives up/)
    assert.equal(await calls.once(() => prepare(2, 'replace')), undefined)
    assert.deepEqual(await story.run(2, 'DBSIZE'), [count])
  }
})

test('a restore stops if the progress of a slot is lost', async (t) => {
  const story = await Story.start(t, 1)
  await story.run(1, ...jobLines)
  const prepare = await story.read(await story.save(), 1)
  await story.interrupt(() => prepare('cluster'))
  await story.run('cluster', `DEL ${(await story.run('cluster', 'KEYS quorate-restore:slot:*'))[0]}`)
  await assert.rejects(
    story.calls.once(() => prepare('cluster')),
    /the progress of the restore is lost/,
  )
})

test('when the memory ends, the error says to make room, and the next run continues', async (t) => {
  const story = await Story.start(t, 1)
  const { calls, cluster } = story
  await story.run(1, ...jobLines)
  const prepare = await story.read(await story.save(), 1)
  story.afterReplies = async (commands) => {
    if (hasSavedKeys(commands)) await story.send(2, [['CONFIG', 'SET', 'maxmemory', '1000']])
  }
  await assert.rejects(
    calls.once(() => prepare(2)),
    /OOM .*'maxmemory'\. Make room first/,
  )
  story.afterReplies = () => undefined
  await story.run(2, 'CONFIG SET maxmemory 0')
  const taken = await cluster.scheduler.complete(story.takeJobs(2))
  assert.equal(await calls.once(() => prepare(2)), undefined)
  assert.deepEqual([...taken, ...(await story.run(2, 'KEYS *'))].sort(), jobs.toSorted())
})
