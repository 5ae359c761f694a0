// A prefix of keys goes into whole nodes in virtual time. The checker reads the keys, and counts their versions.
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import test from 'node:test'
import { FaultyCalls, Killed } from '../../../../test/support/part-restores/faulty-calls.ts'
import { WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { emptyBytes, latin1FromBytes, QuorateError, utf8Encode } from '../../../base/util/index.ts'
import * as codec from '../../../etcd/codec/index.ts'
import type { StateItem } from '../../../etcd/mvcc/index.ts'
import { missingKeysText, type PlanOptions } from '../part-plans/index.ts'
import { type PartRestore, prepareKeys, savedKeysIn } from './index.ts'

type Saved = readonly (readonly [key: string, value: string | undefined, lease?: bigint])[]

const digest = (value: Uint8Array): string => hash('sha256', value, 'base64')
const [session, token, oldToken] = [1n, 2n ** 63n + 2n, 3n]

/** Three batches, which are not in the order of their names. */
const jobs = Array.from({ length: 250 }, (_, at) => `app/job${999 - at}`)
const savedJobs: Saved = jobs.map((key) => [key, 'payload'])
const hasJobs = (request: Uint8Array): boolean => latin1FromBytes(request).includes('payload')

class Story {
  readonly cluster: WiredCluster
  readonly calls: FaultyCalls
  readonly items: StateItem[]

  static async start(saved: Saved, voters = 1, seed = 1): Promise<Story> {
    const story = new Story(saved, voters, seed)
    await story.cluster.startAll()
    return story
  }

  constructor(saved: Saved, voters: number, seed: number) {
    this.cluster = new WiredCluster(voters, [], seed)
    this.calls = new FaultyCalls(this.cluster, seed)
    const nowMs = this.calls.time.wallMs()
    const times = { ttlSeconds: 3_600, remainingSeconds: 0 }
    this.items = [
      { kind: 'lease', lease: { id: session, ...times } },
      { kind: 'lease', lease: { id: token, ...times, deadlineMs: nowMs + 60_000 } },
      { kind: 'lease', lease: { id: oldToken, ...times, deadlineMs: nowMs - 1 } },
      ...saved.map(([key, value, lease = 0n], at): StateItem => {
        const pair = {
          key: utf8Encode(key),
          value: utf8Encode(value ?? ''),
          createRevision: 1,
          version: 1,
          lease,
        }
        return { kind: 'change', revision: at + 1, sub: 0, record: { isPut: value !== undefined, ...pair } }
      }),
    ]
  }

  readonly prepare = (
    onConflict: PlanOptions['onConflict'] = 'refuse',
    target = 'app/',
  ): Promise<PartRestore> => {
    const saved = savedKeysIn(this.items, 'app/', digest)
    return prepareKeys(this.calls, {
      saved,
      savedAt: 'noon',
      prefix: 'app/',
      target,
      onConflict,
      digest,
      withItems: (use) => use(this.items),
    })
  }

  call(method: string, request: Uint8Array): Promise<Uint8Array> {
    return this.cluster.scheduler.complete(this.calls.send(`/etcdserverpb.${method}`, request))
  }

  async put(key: string, value: string, lease = 0n): Promise<void> {
    if (lease !== 0n)
      await this.call('Lease/LeaseGrant', codec.encodeLeaseGrantRequest({ id: lease, ttl: 3_600 }))
    const put = { key: utf8Encode(key), value: utf8Encode(value), lease }
    await this.call(
      'KV/Put',
      codec.encodePutRequest({ ...put, prevKv: false, ignoreValue: false, ignoreLease: false }),
    )
  }

  /** A client deletes keys, by default all jobs. Returns their names. */
  async take(key = 'app/j', end = 'app/k'): Promise<string[]> {
    const request = codec.encodeDeleteRangeRequest({
      key: utf8Encode(key),
      rangeEnd: utf8Encode(end),
      prevKv: true,
    })
    const response = await this.calls.send('/etcdserverpb.KV/DeleteRange', request)
    return codec.decodeDeleteRangeResponse(response).prevKvs.map((pair) => latin1FromBytes(pair.key))
  }

  /** Runs the command until its first batch is written. */
  async interrupt(prepare: () => Promise<PartRestore>): Promise<void> {
    const { before } = this.calls
    let count = 0
    this.calls.before = (path, request) => {
      if (hasJobs(request) && ++count > 1) throw new Killed()
      return before(path, request)
    }
    assert.equal(await this.calls.once(prepare), 'killed')
    this.calls.before = before
  }

  async names(): Promise<string[]> {
    return (await this.keys()).map((line) => line.slice(0, line.indexOf('=')))
  }

  /** Each with its value and its version. */
  async keys(): Promise<string[]> {
    const all = { ...codec.plainRangeRequest, key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }
    const { kvs } = codec.decodeRangeResponse(await this.call('KV/Range', codec.encodeRangeRequest(all)))
    return kvs.map(
      ({ key, value = emptyBytes, version }) =>
        `${latin1FromBytes(key)}=${latin1FromBytes(value)} ${version}`,
    )
  }
}

const saved: Saved = [
  ['app/a', 'old'],
  ['app/gone', 'x'],
  ['app/b', '2'],
  ['app/c', '3'],
  ['app/a', '1'],
  ['app/gone', undefined],
  ['apple', 'other'],
]

test('other keys in the target need a flag, which keeps or replaces them, and a held lock stays', async () => {
  const story = await Story.start(saved)
  const { calls, prepare } = story
  for (const [key = '', value = ''] of [
    ['app/b', '2'],
    ['app/c', 'new'],
    ['app/d', 'new'],
    ['app0', 'outside'],
  ])
    await story.put(key, value)
  await story.put('app/lock', 'me', 9n)
  const before = await story.keys()
  assert.match((await calls.once(prepare)) ?? '', /has 2 keys .*: app\/c, app\/d\. Give --keep/)
  assert.deepEqual(await story.keys(), before)
  await calls.once(() => prepare('keep'))
  assert.deepEqual(await story.keys(), ['app/a=1 1', ...before])
  await calls.once(() => prepare('replace'))
  const exact = ['app/a=1 1', 'app/b=2 1', 'app/c=3 2', 'app/lock=me 1', 'app0=outside 1']
  assert.deepEqual(await story.keys(), exact)
  await calls.once(() => prepare('refuse', 'copy/'))
  assert.deepEqual(await story.keys(), [...exact, 'copy/a=1 1', 'copy/b=2 1', 'copy/c=3 1'])
})

test('a key that a client writes after the plan keeps its value', async () => {
  const story = await Story.start(saved)
  await story.put('app/d', 'planned')
  const planned = await story.cluster.scheduler.complete(story.prepare('replace'))
  await story.put('app/b', 'later')
  await story.put('app/d', 'later')
  assert.match(
    await story.cluster.scheduler.complete(planned.run()),
    /restored 2 keys; 2 keys that clients have changed/,
  )
  await story.cluster.scheduler.complete(planned.removeMarker?.() ?? Promise.resolve())
  assert.deepEqual(await story.keys(), ['app/a=1 1', 'app/b=later 1', 'app/c=3 1', 'app/d=later 2'])
})

test('a key with a TTL ends at its saved time, and one with an ordinary lease is left out', async () => {
  const story = await Story.start([
    ['app/lock', 'owner', session],
    ['app/token', 't', token],
    ['app/old', 't', oldToken],
  ])
  const { cluster, calls, prepare } = story
  await cluster.scheduler.run(20_000)
  const { plan } = await cluster.scheduler.complete(prepare())
  assert.match(plan.lines.join('\n'), /omits +1 saved key with an ordinary lease, and 1 after their TTL/)
  await calls.once(prepare)
  await calls.once(() => prepare('refuse', 'copy/'))
  assert.equal((await cluster.scheduler.complete(prepare())).plan.isDone, true)
  // An ordinary lease would begin anew here.
  await cluster.scheduler.run(30_000)
  cluster.crash(cluster.node(0))
  await cluster.startAll()
  assert.deepEqual(await story.keys(), ['app/token=t 1', 'copy/token=t 1'])
  await cluster.scheduler.run(13_000)
  assert.deepEqual(await story.keys(), [])
})

test('kills, lost replies, late requests and crashes leave the exact keys, each put once', async () => {
  const many = Array.from({ length: 1_500 }, (_, at) => [`app/${1_000 + at}`, `${at}`] as const)
  const story = await Story.start(many, 3)
  const { calls } = story
  calls.faults = { killed: 0.1, lostReply: 0.25, repeated: 0.25, crash: 0.15 }
  assert.equal(await calls.repeat(story.prepare), undefined)
  assert.ok(
    Object.values(calls.met).every((count) => count > 0),
    JSON.stringify(calls.met),
  )
  assert.deepEqual(
    await story.keys(),
    many.map(([key, value]) => `${key}=${value} 1`),
  )
})

test('keys beyond the quota are refused before the first is written', async () => {
  const story = await Story.start(saved)
  story.calls.rooms = { ...story.calls.rooms, keys: { copies: 1, nodes: [{ name: 'n1', freeBytes: 700 }] } }
  assert.match(
    (await story.calls.once(story.prepare)) ?? '',
    /needs 786 bytes, and n1 has room for 700 bytes.*quota/,
  )
  assert.deepEqual(await story.keys(), [])
})

test('for a missing prefix, the error names its neighbours', () => {
  const state = {
    savedAt: 'noon',
    names: ['/app/users/1', '/app/users/2', '/app/mode', '/jobs/1'],
    lastSeen: undefined,
  }
  assert.match(missingKeysText('/app/user/', state), /as of noon\. It has \/app\/mode, \/app\/users\/$/)
  assert.match(missingKeysText('/ap/users/', state), /It has \/app\/, \/jobs\/$/)
})

test('after a kill at any step, no key comes back that a client has deleted', async () => {
  const story = await Story.start(savedJobs)
  const { calls, cluster, prepare } = story
  for (let step = 1; ; step++) {
    const onConflict = (['refuse', 'keep', 'replace'] as const)[step % 3]
    calls.killAfter(step)
    if ((await calls.once(() => prepare(onConflict))) !== 'killed') return assert.ok(step > 6)
    const taken = await cluster.scheduler.complete(story.take())
    assert.equal(await calls.once(() => prepare(onConflict)), undefined)
    assert.deepEqual([...taken, ...(await story.names())].sort(), jobs.toSorted())
    await cluster.scheduler.complete(story.take())
  }
})

test('neither a retry nor a late request brings a deleted key back', async () => {
  const story = await Story.start(savedJobs)
  const { calls, cluster } = story
  const taken: string[] = []
  const sent: Uint8Array[] = []
  const sendAll = async (): Promise<void> => {
    for (const request of sent) await calls.send('/etcdserverpb.KV/Txn', request)
  }
  // The command sends the request a second time, as after a lost reply.
  calls.before = async (_, request) => {
    if (!hasJobs(request)) return
    sent.push(request)
    await sendAll()
    taken.push(...(await story.take()))
  }
  assert.equal(await calls.once(story.prepare), undefined)
  await cluster.scheduler.complete(sendAll())
  assert.deepEqual([taken.sort(), await story.names()], [jobs.toSorted(), []])
})

for (const [onConflict, isCompacted] of [
  ['refuse', false],
  ['replace', false],
  ['replace', true],
] as const) {
  const history = isCompacted ? 'without' : 'with'
  test(`a second run (${onConflict}) keeps what clients have done since, ${history} the history`, async () => {
    const story = await Story.start(savedJobs)
    const { calls, cluster } = story
    const prepare = (): Promise<PartRestore> => story.prepare(onConflict)
    await story.put('app/job750', 'payload')
    await story.interrupt(prepare)
    for (const key of ['app/job999', 'app/job751', 'app/new']) await story.put(key, 'own')
    for (const key of ['app/job998', 'app/job750']) await cluster.scheduler.complete(story.take(key, ''))
    if (isCompacted) {
      const range = codec.encodeRangeRequest({ ...codec.plainRangeRequest, key: utf8Encode('any') })
      const revision = codec.decodeRangeResponse(await story.call('KV/Range', range)).header?.revision ?? 0
      await story.call('KV/Compact', codec.encodeCompactionRequest({ revision, physical: false }))
    }
    const { plan } = await cluster.scheduler.complete(prepare())
    assert.match(plan.lines.join(), /continues the restore that began 0 minutes ago/)
    assert.equal(/is compacted/.test(plan.warnings.join()), isCompacted)
    assert.equal(await calls.once(prepare), undefined)
    const keys = await story.keys()
    assert.deepEqual(
      keys.filter((line) => !line.endsWith('=payload 1')),
      ['app/job751=own 1', 'app/job999=own 2', 'app/new=own 1'],
    )
    const deleted = isCompacted ? ['app/job998'] : ['app/job998', 'app/job750']
    assert.deepEqual([...deleted, ...(await story.names())].sort(), [...jobs, 'app/new'].sort())
  })
}

test('the marker of other saved keys is refused also with --keep, and --replace begins anew', async () => {
  const story = await Story.start([...savedJobs, ['apple', 'x'], ['app/newer', 'x']])
  const { calls, cluster, prepare } = story
  await story.interrupt(prepare)
  await cluster.scheduler.complete(story.take())
  story.items.pop()
  assert.match((await calls.once(() => prepare('keep'))) ?? '', /unfinished restore of another part or time/)
  assert.equal(await calls.once(() => prepare('replace')), undefined)
  assert.deepEqual(await story.names(), jobs.toSorted())
})

for (const [marker, place] of [
  ['quorate-restore:unfinished:app/', 'outside the prefix'],
  ['app/quorate-restore:unfinished', 'within the prefix for a user who may write only that'],
]) {
  test(`the marker is ${place}`, async () => {
    const story = await Story.start(savedJobs)
    const { calls, cluster, prepare } = story
    calls.before = (path, request) => {
      const isOutside = path.endsWith('Txn') && latin1FromBytes(request).includes('unfinished:app/')
      if (isOutside && marker?.startsWith('app/'))
        throw new QuorateError('invalid-argument', 'etcdserver: permission denied')
    }
    await story.interrupt(() => prepare('replace'))
    const taken = await cluster.scheduler.complete(story.take())
    assert.deepEqual(await story.names(), [marker])
    assert.equal(await calls.once(() => prepare('replace')), undefined)
    assert.deepEqual([...taken, ...(await story.names())].sort(), jobs.toSorted())
  })
}
