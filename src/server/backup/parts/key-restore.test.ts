// A prefix of keys goes into whole nodes in virtual time. The checker reads the keys, and counts their versions.
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import test from 'node:test'
import { FaultyCalls } from '../../../../test/support/part-restores/faulty-calls.ts'
import { WiredCluster } from '../../../../test/support/wired-cluster.ts'
import { emptyBytes, latin1FromBytes, utf8Encode } from '../../../base/util/index.ts'
import * as codec from '../../../etcd/codec/index.ts'
import type { StateItem } from '../../../etcd/mvcc/index.ts'
import { missingKeysText, type PlanOptions } from '../part-plans/index.ts'
import { type PartRestore, prepareKeys, savedKeysIn } from './index.ts'

type Saved = readonly (readonly [key: string, value: string | undefined, lease?: bigint])[]

const digest = (value: Uint8Array): string => hash('sha256', value, 'base64')
const [session, token, oldToken] = [1n, 2n ** 63n + 2n, 3n]

class Story {
  readonly cluster: WiredCluster
  readonly calls: FaultyCalls
  readonly #items: StateItem[]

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
    this.#items = [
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
    const saved = savedKeysIn(this.#items, 'app/', digest)
    return prepareKeys(this.calls, {
      saved,
      prefix: 'app/',
      target,
      onConflict,
      digest,
      withItems: (use) => use(this.#items),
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
