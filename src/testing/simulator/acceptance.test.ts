// Acceptance tests of test/patterns.md that need a whole cluster.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import {
  keyValue,
  pairsOf,
  rangeOf,
  revisionOf,
  roomy,
  runCall,
  untilAnswered,
} from '../../../test/support/simulator/requests.ts'
import { electionMs, Story } from '../../../test/support/simulator/story.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present, SeededRandom } from '../../base/util/index.ts'
import type { ModelPair, ModelRequest } from './checkers/kv-model.ts'
import type { CallResult } from './cluster/client-paths.ts'
import type { ClusterNode } from './cluster/cluster-node.ts'
import { type ServerRequest, type ServerWatchMessage, watchAlone } from './cluster/server-interface.ts'

test('MQ-1: five nodes serve with two down, reject linearizable calls with three down, and recover with one back', async () => {
  const story = new Story(101, { nodes: 5 })
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'all')
  const [first, second, third, last] = story.others(leader)
  assert.ok(first && second && third && last)
  story.cluster.crash(first)
  story.cluster.crash(second)
  await story.putUntilAnswered([leader], 'two down')
  story.cluster.crash(third)
  const startedAt = story.scheduler.now
  const [write, read] = await story.scheduler.complete(
    Promise.all([story.beginPut(last, 'three down'), story.beginGet(last)]),
  )
  assert.notEqual(write.kind, 'answered')
  assert.notEqual(read.kind, 'answered')
  assert.ok(story.scheduler.now - startedAt < 4_000 + electionMs, `${story.scheduler.now - startedAt} ms`)
  assert.equal(await story.get(last, true), 'two down', 'serializable reads need no majority')
  story.cluster.start(first)
  await story.putUntilAnswered([leader, last], 'one back')
  assert.equal(await story.get(last), 'one back')
  story.assertSound()
})

test('MQ-2: when five nodes are split, only the majority acknowledges, and one history remains after healing', async () => {
  const story = new Story(102, { nodes: 5 })
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'together')
  const others = story.others(leader)
  const few = [leader, ...others.slice(0, 1)]
  const many = others.slice(1)
  story.cluster.network.partition(
    few.map(({ name }) => name),
    many.map(({ name }) => name),
    'both',
  )
  const lost = Promise.all(few.map((node) => story.beginPut(node, `lost at ${node.name}`)))
  await story.putUntilAnswered(many, 'of the three')
  for (const { kind } of await story.scheduler.complete(lost)) assert.notEqual(kind, 'answered')
  for (const node of few)
    assert.equal(await story.get(node, true), 'together', 'the minority has no write of its own')
  story.cluster.network.heal()
  await story.putUntilAnswered(few, 'healed')
  for (const node of story.cluster.nodes) assert.equal(await story.get(node), 'healed')
  await story.until(() => story.isAgreed())
  story.assertSound()
})

test('RD-3: a read-only load does not grow the log', async () => {
  const story = new Story(103, { tuning: roomy })
  const leader = await story.leader()
  await story.putUntilAnswered(story.cluster.nodes, 'v')
  await story.scheduler.run(5_000)
  const commitIndex = (): number => present(leader.life?.server, 'it runs').status().commitIndex
  const before = commitIndex()
  for (let round = 0; round < 200; round++) {
    const reads = story.cluster.nodes.flatMap((node) => [
      story.beginGet(node),
      story.begin(node, keyValue(rangeOf('k'), { isSerializable: true })),
    ])
    for (const result of await story.scheduler.complete(Promise.all(reads))) {
      assert.equal(pairsOf(result)[0]?.value, 'v')
    }
  }
  assert.equal(story.cluster.leader, leader)
  assert.equal(commitIndex(), before)
  await story.putUntilAnswered([leader], 'w')
  assert.equal(commitIndex(), before + 1, 'a write is one entry')
  story.assertSound()
})

test('GEN-2: the term of each node only grows, also when all nodes restart', async () => {
  const story = new Story(104)
  const known = new Map<ClusterNode, number>()
  for (let life = 1; life <= 4; life++) {
    await story.leader()
    await story.putUntilAnswered(story.cluster.nodes, `life ${life}`)
    await story.until(() => story.isAgreed())
    for (const node of story.cluster.nodes) {
      const { term } = present(node.life?.server, 'it runs').status()
      assert.ok(term > (known.get(node) ?? 0), `${node.name}: term ${term} after ${known.get(node)}`)
      known.set(node, term)
    }
    for (const node of story.cluster.nodes) story.cluster.crash(node)
    story.cluster.startAll()
    await story.until(() => story.cluster.serving.length === 3)
    for (const node of story.cluster.nodes) {
      const { term } = present(node.life?.server, 'it runs').status()
      assert.ok(
        term >= (known.get(node) ?? 0),
        `${node.name} woke up in term ${term}, not ${known.get(node)}`,
      )
    }
  }
  story.assertSound()
})

test('LWMS-1: with compaction, overwriting one key keeps files and restart time within a bound', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(105, { nodes: 1, tuning: { segmentBytesMax: 16_384, snapshotEntries: 100 } })
  const node = await story.leader()
  const { disk } = node.machine
  const recoveryMs: number[] = []
  const mostBytes: number[] = []
  for (let round = 1; round <= 16; round++) {
    let last: CallResult | undefined
    let most = 0
    for (let i = 0; i < 500; i += 10) {
      const puts = Array.from({ length: 10 }, () => story.beginPut(node, `${round} ${'x'.repeat(100)}`))
      last = (await story.scheduler.complete(Promise.all(puts))).at(-1)
      most = Math.max(most, disk.usedBytes)
    }
    const revision = revisionOf(present(last, 'there was a put'))
    assert.ok(revision > 500 * round - 10, `revision ${revision}`)
    const compacted = await story.scheduler.complete(story.begin(node, { kind: 'compact', revision }))
    assert.equal(compacted.kind, 'answered')
    story.cluster.kill(node)
    const startedAt = story.scheduler.now
    story.cluster.start(node)
    await story.until(() => node.life?.server !== undefined)
    mostBytes.push(most)
    recoveryMs.push(story.scheduler.now - startedAt)
    await story.leader()
  }
  // 8,000 entries of about 230 bytes take 1.8 MB. A few snapshots and the log after them are smaller.
  assert.ok(Math.max(...mostBytes) < 800_000, `bytes: ${mostBytes.join(', ')}`)
  const [early, late] = [recoveryMs.slice(0, 4), recoveryMs.slice(-4)].map((some) => Math.max(...some))
  assert.ok((late ?? 0) <= 3 * (early ?? 0), `starts took ${recoveryMs.map(Math.round).join(', ')} ms`)
  assert.ok(story.mark('log-released') > 12, `released ${story.mark('log-released')} times`)
  story.assertSound()
})

test('LWMS-1: without compaction the log is released too, and never exceeds the size of two snapshots', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(106, { nodes: 1, tuning: { segmentBytesMax: 4_096, snapshotEntries: 50 } })
  const node = await story.leader()
  for (let i = 0; i < 3_000; i += 10) {
    const puts = Array.from({ length: 10 }, (_, j) =>
      story.begin(node, keyValue({ kind: 'put', key: `key ${i + j}`, value: 'small', lease: 0n })),
    )
    for (const { kind } of await story.scheduler.complete(Promise.all(puts))) assert.equal(kind, 'answered')
  }
  const { disk } = node.machine
  const sizeBelow = (directory: string): number =>
    disk
      .paths('cached')
      .filter((path) => path.startsWith(`/data/${directory}/`))
      .reduce((sum, path) => sum + (disk.cachedBytes(path)?.length ?? 0), 0)
  assert.ok(story.mark('log-released') >= 4, `released ${story.mark('log-released')} times`)
  const bound = sizeBelow('snapshots') + 4 * 4_096
  assert.ok(sizeBelow('wal') <= bound, `${sizeBelow('wal')} of ${bound} bytes`)
  // In total, the snapshots cost a small multiple of the written bytes.
  assert.ok(story.mark('snapshot-saved') < 12, `saved ${story.mark('snapshot-saved')} times`)
  story.assertSound()
})

test('LS-4: of two clients that grant the same lease at once, one wins, and a retry of the other fails again', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(107, { tuning: roomy })
  const leader = await story.leader()
  await story.putUntilAnswered(story.cluster.nodes, 'up')
  // Both clients must have the same delay to the leader.
  const [one, other] = story.others(leader)
  assert.ok(one && other)
  const wins = new Map<string, number>()
  for (let i = 1; i <= 1_000; i++) {
    const grant: ServerRequest = { kind: 'leaseGrant', id: BigInt(i), ttlSeconds: 600 }
    const nodes: readonly ClusterNode[] = [one, other]
    const results: CallResult[] = await story.scheduler.complete(
      Promise.all(nodes.map((node) => story.begin(node, grant))),
    )
    const winner = results.findIndex(({ kind }) => kind === 'answered')
    const loser = 1 - winner
    assert.deepEqual(results[loser], { kind: 'failed', code: 'lease-exists' })
    const name = present(nodes[winner], 'one has won').name
    wins.set(name, (wins.get(name) ?? 0) + 1)
    const again = await story.scheduler.complete(story.begin(present(nodes[loser], 'one has lost'), grant))
    assert.deepEqual(again, results[loser])
  }
  assert.equal(wins.size, 2, 'each of the two wins now and then')
  story.assertSound()
})

test('IR-2: a numbered request sent on two connections at once has one effect and equal answers', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(108, { tuning: roomy })
  await story.leader()
  await story.putUntilAnswered(story.cluster.nodes, 'up')
  const [one, other] = story.cluster.nodes
  assert.ok(one && other)
  const session = 5n
  await runCall(story, { kind: 'leaseGrant', id: session, ttlSeconds: 600 })
  for (let i = 1; i <= 1_000; i++) {
    const put = { kind: 'put', key: 'once', value: `${i}`, lease: 0n } as const
    const wire = { ...keyValue(put), stamp: { session, request: i, answeredBelow: i } }
    const results: CallResult[] = await story.scheduler.complete(
      Promise.all([one, other].map((node) => story.begin(node, wire))),
    )
    assert.equal(results[0]?.kind, 'answered')
    assert.deepEqual(results[0], results[1])
  }
  const [pair] = pairsOf(await story.scheduler.complete(story.begin(one, keyValue(rangeOf('once')))))
  assert.equal(pair?.version, 1_000)
  story.assertSound()
})

test('SUQ-1, RB-2: 1,000 concurrent increments by ten clients lose no update, and only conflicting ones fail', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(109, { tuning: roomy })
  await story.leader()
  await story.putUntilAnswered(story.cluster.nodes, 'up')
  let conflicts = 0
  const client = async (number: number): Promise<void> => {
    const node = present(story.cluster.nodes[number % 3], 'there are three')
    for (let done = 0; done < 100;) {
      const [pair] = pairsOf(await story.begin(node, keyValue(rangeOf('counter'))))
      const compare = { key: 'counter', end: '', target: 'mod', result: 'equal' } as const
      const result = await story.begin(
        node,
        keyValue({
          kind: 'transaction',
          compare: [{ ...compare, operand: pair?.modRevision ?? 0 }],
          success: [{ kind: 'put', key: 'counter', value: `${Number(pair?.value ?? 0) + 1}`, lease: 0n }],
          failure: [],
        }),
      )
      assert.equal(result.kind, 'answered')
      const answer = result.kind === 'answered' ? result.answer.result : undefined
      if (answer?.kind === 'transaction' && answer.succeeded) done++
      else conflicts++
    }
  }
  await story.scheduler.complete(Promise.all(Array.from({ length: 10 }, (_, i) => client(i))), 600_000)
  for (const node of story.cluster.nodes) {
    const [pair] = pairsOf(await story.scheduler.complete(story.begin(node, keyValue(rangeOf('counter')))))
    assert.deepEqual([pair?.value, pair?.version], ['1000', 1_000])
  }
  assert.ok(conflicts > 100, `${conflicts} conflicts`)
  story.assertSound()
})

test('VV-1: with transfers of a constant sum, all replicas return the same state at every revision', async () => {
  const story = new Story(110, { tuning: roomy })
  const accounts = ['a0', 'a1', 'a2', 'a3']
  const span = { key: 'a', end: 'b' }
  const leader = await story.leader()
  const opening = accounts.map((key) => ({ kind: 'put', key, value: '100', lease: 0n }) as const)
  await runCall(story, keyValue({ kind: 'transaction', compare: [], success: opening, failure: [] }))
  const transfer = async (i: number): Promise<void> => {
    const [from, to] = [present(accounts[i % 4], 'it is'), present(accounts[(i + 1 + (i % 3)) % 4], 'it is')]
    const pairs = pairsOf(await untilAnswered(story, keyValue(rangeOf(span.key, span.end))))
    const balance = (key: string): ModelPair =>
      present(
        pairs.find((pair) => pair.key === key),
        'it is open',
      )
    const move = (key: string, amount: number) =>
      ({ kind: 'put', key, value: `${Number(balance(key).value) + amount}`, lease: 0n }) as const
    const compare = [from, to].map((key) => {
      const { modRevision } = balance(key)
      return { key, end: '', target: 'mod', result: 'equal', operand: modRevision } as const
    })
    const success = [move(from, -7), move(to, 7)]
    const life = story.paths.pickServer()
    if (life !== undefined)
      await story.paths.call(life, keyValue({ kind: 'transaction', compare, success, failure: [] }))
  }
  const transfers = (first: number): Promise<unknown> =>
    Promise.all(Array.from({ length: 10 }, (_, i) => transfer(first + i)))
  for (let round = 0; round < 12; round++) await story.scheduler.complete(transfers(10 * round))
  const during = transfers(120)
  story.cluster.crash(leader)
  await story.scheduler.complete(during)
  story.cluster.start(leader)
  await story.putUntilAnswered(story.cluster.nodes, 'after the failover')
  await story.until(() => story.isAgreed())
  await story.scheduler.complete(transfer(0))
  const newest = revisionOf(await runCall(story, keyValue(rangeOf(span.key, span.end))))
  let checked = 0
  const first = pairsOf(await runCall(story, keyValue(rangeOf(span.key, span.end))))[0]?.createRevision ?? 0
  for (let revision = first; revision <= newest; revision++) {
    const wire = { ...keyValue(rangeOf(span.key, span.end), { isSerializable: true }), atRevision: revision }
    const views = await story.scheduler.complete(
      Promise.all(story.cluster.nodes.map((node) => story.begin(node, wire))),
    )
    const [pairs = [], ...others] = views.map(pairsOf)
    assert.equal(
      pairs.reduce((sum, pair) => sum + Number(pair.value), 0),
      400,
      `revision ${revision}`,
    )
    for (const other of others) assert.deepEqual(other, pairs)
    assert.ok(
      pairs.every((pair) => pair.modRevision <= revision),
      `nothing newer than ${revision}`,
    )
    checked++
  }
  assert.ok(checked > 25, `${checked} revisions`)
  story.assertSound()
})

test('FR-2: an isolated follower fails a read with a minimum revision before its deadline', async () => {
  const story = new Story(111, { tuning: roomy })
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'before')
  const [away] = story.others(leader)
  assert.ok(away)
  await story.until(() => story.isAgreed())
  const rest = story.cluster.nodes.filter((node) => node !== away).map(({ name }) => name)
  story.cluster.network.partition([away.name], rest, 'both')
  const written = await story.put(leader, 'after')
  const least = { isSerializable: true, leastRevision: revisionOf(written) }
  const startedAt = story.scheduler.now
  const read = await story.scheduler.complete(story.begin(away, keyValue(rangeOf('k'), least)))
  assert.deepEqual(
    [read.kind, read.kind === 'answered' ? '' : read.code],
    ['failed', 'revision-wait-timeout'],
  )
  // The request has a timeout of four seconds.
  assert.ok(story.scheduler.now - startedAt < 4_500, `${story.scheduler.now - startedAt} ms`)
  assert.equal(
    await story.get(away, true),
    'before',
    'a read without a minimum returns the state of the follower',
  )
  story.cluster.network.heal()
  const again = await runCall(story, keyValue(rangeOf('k'), least))
  assert.equal(pairsOf(again)[0]?.value, 'after')
  story.assertSound()
})

test('CC-2: a failover ends none of 200 registrations under leases, and all nodes list the same ones', async (t) => {
  if (isLeftOut(t)) return
  // With this seed, a member returns just before an attempt of the new leader to reach it fails.
  const story = new Story(205, { tuning: { ...roomy, snapshotEntries: 100 } })
  await story.leader()
  const ids = Array.from({ length: 200 }, (_, i) => BigInt(i + 1))
  const register = async (id: bigint): Promise<void> => {
    await untilAnswered(story, { kind: 'leaseGrant', id, ttlSeconds: 3 })
    await untilAnswered(story, keyValue({ kind: 'put', key: `service ${id}`, value: 'up', lease: id }))
  }
  await story.scheduler.complete(Promise.all(ids.map(register)))
  let isOver = false
  const keepAlive = async (id: bigint): Promise<void> => {
    while (!isOver) {
      await untilAnswered(story, { kind: 'leaseRenew', id })
      await story.scheduler.wait(1_000 + 6 * Number(id))
    }
  }
  const keepers = Promise.all(ids.map(keepAlive))
  keepers.catch(assert.fail)
  for (let failover = 0; failover < 3; failover++) {
    const leader = await story.leader()
    story.cluster.crash(leader)
    await story.until(() => story.cluster.leader !== undefined)
    await story.scheduler.run(4_000)
    story.cluster.start(leader)
    await story.scheduler.run(4_000)
  }
  const lists = await story.scheduler.complete(
    Promise.all(
      story.cluster.nodes.map((node) => story.begin(node, keyValue(rangeOf('service', 'servicf')))),
    ),
  )
  for (const list of lists) assert.equal(pairsOf(list).length, 200)
  isOver = true
  await story.scheduler.complete(keepers)
  await story.scheduler.run(8_000)
  const left = await runCall(story, keyValue(rangeOf('service', 'servicf')))
  assert.equal(pairsOf(left).length, 0, 'unrenewed, each of them ends')
  story.assertSound()
})

/** A copy of the keys below `a` that one watcher keeps up to date from events. */
class Mirror {
  readonly pairs = new Map<string, ModelPair>()
  revision = 0
  /** The lowest revision that is not compacted, after a compaction ended the watch. */
  floor: number | undefined
  readonly #story: Story
  #stream: { cancel(): void } | undefined

  constructor(story: Story) {
    this.#story = story
  }

  watch(node: ClusterNode): void {
    const { server } = present(node.life, 'it runs')
    const filters = { previous: false, noPut: false, noDelete: false, fragment: false }
    const request = { key: 'a', end: 'b', startRevision: this.revision + 1, ...filters }
    this.#stream = watchAlone(present(server, 'it serves'), request, (message) => this.#take(message))
  }

  leave(): void {
    this.#stream?.cancel()
  }

  async list(): Promise<void> {
    const listed = await runCall(this.#story, keyValue(rangeOf('a', 'b')))
    this.pairs.clear()
    for (const pair of pairsOf(listed)) this.pairs.set(pair.key, pair)
    this.revision = revisionOf(listed)
    this.floor = undefined
  }

  #take(message: ServerWatchMessage): void {
    if (message.kind === 'compacted') this.floor = message.compactRevision
    if (message.kind !== 'events') return
    for (const { event, revision } of message.events) {
      assert.ok(revision > this.revision, `revision ${revision} followed revision ${this.revision}`)
      if (event.kind === 'put') this.pairs.set(event.pair.key, event.pair)
      else this.pairs.delete(event.key)
    }
    this.revision = message.events.at(-1)?.revision ?? this.revision
  }
}

test('SW-2: a watcher that resumes below the compacted revision gets an error, and recovers by list and watch', async (t) => {
  if (isLeftOut(t)) return
  const story = new Story(118, { tuning: roomy })
  const random = new SeededRandom(118)
  await story.leader()
  await story.putUntilAnswered(story.cluster.nodes, 'up')
  const change = async (count: number): Promise<number> => {
    let revision = 0
    for (let i = 0; i < count; i++) {
      const key = `a${random.between(0, 12)}`
      const request: ModelRequest = random.chance(0.3)
        ? { kind: 'delete', key, end: '' }
        : { kind: 'put', key, value: `${i}`, lease: 0n }
      revision = revisionOf(await untilAnswered(story, keyValue(request)))
    }
    return revision
  }
  const equalsStore = async (mirror: Mirror): Promise<boolean> => {
    const stored = pairsOf(await runCall(story, keyValue(rangeOf('a', 'b'))))
    const mirrored = [...mirror.pairs.values()].sort((left, right) => (left.key < right.key ? -1 : 1))
    return isDeepStrictEqual(mirrored, stored)
  }
  const mirror = new Mirror(story)
  mirror.watch(random.pick(story.cluster.nodes))
  for (let round = 0; round < 10; round++) {
    await story.scheduler.complete(change(20))
    await story.scheduler.run(200)
    assert.ok(await equalsStore(mirror), 'the watcher has received all events')
    mirror.leave()
    const compacted = await story.scheduler.complete(change(20))
    await runCall(story, { kind: 'compact', revision: compacted })
    const during = change(20)
    const node = random.pick(story.cluster.nodes)
    await story.until(
      () => story.appliedIndex(node) >= story.appliedIndex(present(story.cluster.leader, 'one')),
    )
    const known = mirror.revision
    mirror.watch(node)
    await story.until(() => mirror.floor !== undefined)
    assert.deepEqual(
      [mirror.floor, mirror.revision],
      [compacted, known],
      'the error names the floor, and no event came',
    )
    await mirror.list()
    mirror.watch(random.pick(story.cluster.nodes))
    await story.scheduler.complete(during)
    await story.scheduler.run(200)
    assert.ok(await equalsStore(mirror), 'list and watch recovered it')
  }
  story.assertSound()
})

test('RP-1: with a round trip of 50 ms the throughput is one window, not one entry, for each round trip', async () => {
  const inflightMax = 8
  const roundTripMs = 50
  const story = new Story(119, { tuning: { ...roomy, inflightMax, appendBytesMax: 1 } })
  const leader = await story.leader()
  await story.putUntilAnswered([leader], 'up')
  // From now on all bytes take exactly half a round trip.
  story.cluster.network.setDelay({ least: 0, typical: 0 })
  for (const from of story.cluster.nodes)
    for (const to of story.others(from)) story.cluster.network.clog(from.name, to.name, roundTripMs / 2)
  await story.scheduler.run(1_000)
  let isOver = false
  let answers = 0
  const writer = async (): Promise<void> => {
    while (!isOver) {
      const { kind } = await story.begin(leader, keyValue({ kind: 'put', key: 'k', value: 'v', lease: 0n }))
      if (kind === 'answered') answers++
    }
  }
  const writers = Promise.all(Array.from({ length: 4 * inflightMax }, writer))
  await story.scheduler.run(1_000)
  const before = answers
  const durationMs = 4_000
  await story.scheduler.run(durationMs)
  const perWindow = (answers - before) / (durationMs / roundTripMs)
  isOver = true
  await story.scheduler.complete(writers)
  // More entries would mean that more than a window was in flight (Little's law). The disks cost a little time.
  assert.ok(perWindow > 0.8 * inflightMax && perWindow <= inflightMax, `${perWindow} entries a round trip`)
  assert.equal(story.cluster.leader, leader)
  story.assertSound()
})
