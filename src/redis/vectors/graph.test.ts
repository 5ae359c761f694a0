// HNSW: each query is compared with the exact scan, which vectors.test.ts checks.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { ByteWriter, crc32c, finish, SeededRandom, type Steps } from '../../base/util/index.ts'
import { hashOf } from './elements.ts'
import {
  createVectorIndex,
  type Metric,
  type Vector,
  type VectorIndex,
  type VectorOptions,
  vectorFromNumbers,
} from './index.ts'
import { checksumSeedOf } from './saved-graph.ts'

const dimensions = 16
const hnsw = { m: 6, efConstruction: 24, efRuntime: 20, epsilon: 0.01 }
const options: VectorOptions = { type: 'FLOAT32', dimensions, metric: 'L2', hnsw }

/** An index with its documents. The vectors have six degrees of freedom, so that a small graph serves them well. */
class Sample {
  readonly index: VectorIndex
  readonly vectors = new Map<number, Vector>()
  readonly random = new SeededRandom(7)
  nextId = 0
  readonly #move: (value: number, cluster: number) => number

  constructor(count: number, metric: Metric = 'L2', move = (value: number, _cluster: number) => value) {
    this.index = createVectorIndex({ ...options, metric })
    this.#move = move
    while (this.nextId < count) this.add()
    finish(this.index.maintain())
  }

  draw(cluster = this.random.between(0, 2)): Vector {
    const free = Array.from({ length: 6 }, () => this.random.unit() - 0.5)
    const numbers = Array.from({ length: dimensions }, (_, i) =>
      this.#move((free[i % 6] as number) * (i % 4 < 2 ? 1 : -1), cluster),
    )
    return vectorFromNumbers(options, numbers) as Vector
  }

  add(vector = this.draw()): void {
    this.vectors.set(this.nextId, vector)
    this.index.add(this.nextId++, vector)
  }

  remove(id: number): void {
    this.vectors.delete(id)
    this.index.remove(id)
  }

  /** Checks the recall, and that the graph answered: a scan asks about other ids than a traversal. */
  assertRecall(recallMin: number, what: string, index = this.index, cluster?: number): void {
    let [found, scanned] = [0, 0]
    for (let i = 0; i < 30; i++) {
      const query = this.draw(cluster)
      const asked: number[][] = [[], []]
      const [near, exact] = [0, 1].map((n) =>
        finish(
          index.nearest(query, 10, {
            isExact: n === 1,
            accepts: (id) => asked[n]?.push(id) !== undefined,
          }),
        ),
      )
      found += near?.distances.filter((distance) => distance <= (exact?.distances[9] as number)).length ?? 0
      scanned += Number(`${asked[0]}` === `${asked[1]}`)
    }
    assert.ok(found / 300 >= recallMin && scanned < 10, `${what}: recall ${found / 300}, ${scanned} scans`)
  }

  /** Returns a restored index, to which the vectors were added in reverse order under other ids. */
  restored(chunks: Iterable<Uint8Array>): VectorIndex {
    const index = createVectorIndex(options)
    finish(index.restore(chunks))
    for (const [i, vector] of [...this.vectors.values()].reverse().entries()) index.add(i, vector)
    index.endRestore()
    return index
  }
}

function countSteps(steps: Steps<unknown>): number {
  return [...steps].length
}

test('the graph finds the neighbors for each metric, and at any scale and offset', () => {
  new Sample(800, 'IP').assertRecall(0.95, 'IP')
  new Sample(800, 'COSINE', (value) => 1e-20 * (value + 50)).assertRecall(0.95, 'COSINE')
  const clusters = new Sample(800, 'L2', (value, cluster) => value + 1_000 * cluster)
  clusters.assertRecall(0.95, 'tight clusters')
  clusters.assertRecall(0.95, 'far from the clusters', clusters.index, 2)
})

test('filters, ranges and documents with several vectors get whole results with exact distances', () => {
  const sample = new Sample(1_200)
  const { index } = sample
  for (let id = 0; id < 300; id++) index.add(id % 100, sample.draw())
  finish(index.maintain())
  let [found, expected] = [0, 0]
  for (const modulus of [1, 2, 10, 250, 1_000]) {
    const query = sample.draw()
    const accepts = (id: number) => id % modulus === 0
    const exact = finish(index.within(query, Infinity, { accepts }))
    const near = finish(index.nearest(query, 10, { accepts }))
    assert.equal(near.ids.length, Math.min(10, exact.ids.length))
    const count = Math.min(60, exact.ids.length)
    const inRange = finish(index.within(query, exact.distances[count - 1] as number, { accepts }))
    for (const { ids, distances } of [near, inRange]) {
      assert.deepEqual(
        distances,
        ids.map((id) => exact.distances[exact.ids.indexOf(id)] as number),
      )
    }
    found += inRange.ids.length
    expected += count
  }
  assert.ok(found >= 0.98 * expected && found <= expected, `${found} of ${expected}`)
})

test('a document has the distance of its nearest vector, even if a poor graph hides that one', () => {
  const sample = new Sample(0)
  const index = createVectorIndex({ ...options, hnsw: { ...hnsw, m: 2, efConstruction: 2, efRuntime: 1 } })
  for (let i = 0; i < 400; i++) index.add(i % 20, sample.draw())
  finish(index.maintain())
  for (let i = 0; i < 20; i++) {
    const query = sample.draw()
    const near = finish(index.nearest(query, 4))
    assert.deepEqual(near, finish(index.nearest(query, 4, { candidates: near.ids })))
  }
})

test('a vector is found before it is linked, and equal vectors share a node', () => {
  const sample = new Sample(800)
  const { index } = sample
  for (const [id, vector] of [...sample.vectors]) {
    sample.add(vector)
    sample.remove(id)
  }
  assert.equal(index.needsMaintenance(), false)
  const [vector, first] = [sample.draw(), sample.nextId]
  for (let i = 0; i < 10_000; i++) sample.add(vector)
  assert.equal(index.statistics().unlinkedCount, 1)
  assert.deepEqual([...finish(index.nearest(vector, 3)).ids], [first, first + 1, first + 2])
  finish(index.maintain())
  const last = first + 9_999
  assert.deepEqual([...finish(index.nearest(vector, 1, { accepts: (id) => id === last })).ids], [last])
  assert.ok(countSteps(index.within(vector, 0)) > 3)
})

test('a paused query sees its documents while others come and go', () => {
  const sample = new Sample(800)
  const { index, random } = sample
  const accepts = (id: number) => id < 800 && id % 3 === 0
  let open: [Steps<{ readonly ids: Float64Array }>, Float64Array][] = []
  let [found, total, pauses] = [0, 0, 0]
  while (pauses < 30 || open.length > 0) {
    const query = sample.draw()
    const exact = finish(index.nearest(query, 10, { accepts, isExact: true })).ids
    if (pauses < 30) open.push([index.nearest(query, 10, { accepts }), exact])
    open = open.filter(([steps, expected]) => {
      const step = steps.next()
      if (step.done !== true) return ++pauses > 0
      assert.equal(step.value.ids.filter(accepts).length, 10)
      found += step.value.ids.filter((id) => expected.includes(id)).length
      total += 10
      return false
    })
    const id = random.between(0, sample.nextId)
    if (!accepts(id)) sample.remove(id)
    sample.add()
    if (random.chance(0.1)) index.maintain().next()
  }
  assert.ok(found >= 0.97 * total, `${found} of ${total}`)
})

function churn(size: number, turnovers: number): void {
  const sample = new Sample(size)
  const { index, random } = sample
  const { allocatedBytes } = index.statistics()
  const ids = [...sample.vectors.keys()]
  const popular = sample.draw()
  for (let round = 1; round <= turnovers * size; round++) {
    const position = random.between(0, size)
    sample.remove(ids[position] as number)
    ids[position] = sample.nextId
    sample.add(random.chance(0.1) ? popular : undefined)
    if (round % 20 === 0) finish(index.maintain())
    if (round % size !== 0) continue
    sample.assertRecall(0.95, `after ${round} changes`)
    assert.ok(
      index.statistics().allocatedBytes < 1.2 * allocatedBytes && index.statistics().deletedCount < size / 15,
    )
  }
}

test('recall and memory stay steady under churn', () => churn(900, 1))

test('recall and memory stay steady under long churn', (t) => {
  if (isLeftOut(t)) return
  churn(3_000, 30)
})

test('the graph recovers from the removal of most nodes, and of all', () => {
  const [count, share] = isThorough ? [12_000, 15] : [2_400, 3]
  const sample = new Sample(count)
  for (let id = 0; id < count; id++) if (id % share !== 0) sample.remove(id)
  finish(sample.index.maintain())
  sample.assertRecall(0.95, 'a part is left')
  for (const id of sample.vectors.keys()) sample.remove(id)
  finish(sample.index.maintain())
  assert.equal(sample.index.statistics().deletedCount, 0)
  while (sample.vectors.size < 800) sample.add()
  finish(sample.index.maintain())
  sample.assertRecall(0.95, 'filled again')
})

test('a saved graph spares the linking, and loses the nodes that nobody claims', () => {
  const sample = new Sample(900)
  const chunks = [...sample.index.save()]
  const whole = sample.restored(chunks)
  assert.equal(whole.statistics().unlinkedCount, 0)
  assert.ok(countSteps(whole.maintain()) < 20)
  sample.assertRecall(0.95, 'whole', whole)
  for (let id = 0; id < 900; id += 9) sample.remove(id)
  const part = sample.restored(chunks)
  assert.equal(part.statistics().deletedCount, 100)
  finish(part.maintain())
  assert.equal(part.statistics().deletedCount, 0)
  sample.assertRecall(0.95, 'part', part)
  const [chunk] = chunks as [Uint8Array]
  for (const [metric, hint] of [
    ['IP', chunk],
    ['L2', chunk.with(9, ~(chunk[9] as number))],
  ] as const) {
    const index = createVectorIndex({ ...options, metric })
    finish(index.restore([hint]))
    assert.equal(index.statistics().deletedCount, 0)
  }
})

test('a graph that changed while it was saved is a good hint, and lost chunks only cost time', (t) => {
  if (isLeftOut(t)) return
  const sample = new Sample(5_000)
  const changing: Uint8Array[] = []
  for (const chunk of sample.index.save()) {
    changing.push(chunk)
    for (const id of [...sample.vectors.keys()].filter(() => sample.random.chance(0.07))) {
      sample.remove(id)
      sample.add()
    }
    finish(sample.index.maintain())
  }
  assert.ok(changing.length > 1)
  const [first, ...others] = changing as [Uint8Array, ...Uint8Array[]]
  const damaged = [
    first.with(99, ~(first[99] as number)),
    first.subarray(0, 500),
    new Uint8Array(3),
    ...others,
    ...others,
  ]
  for (const [hint, unlinkedMax] of [
    [changing, 1_200],
    [damaged, 4_900],
  ] as const) {
    const index = sample.restored(hint)
    assert.ok(index.statistics().unlinkedCount < unlinkedMax)
    const query = sample.draw()
    assert.deepEqual(
      finish(index.nearest(query, 5)).distances,
      finish(sample.index.nearest(query, 5, { isExact: true })).distances,
    )
    finish(index.maintain())
    assert.equal(index.statistics().deletedCount, 0)
    sample.assertRecall(0.95, `${hint.length} chunks`, index)
  }
})

test('chunks with a right checksum and wrong contents leave a working index', () => {
  const sample = new Sample(60)
  const [chunk] = [...sample.index.save()] as [Uint8Array]
  for (let round = 0; round < (isThorough ? 600 : 20); round++) {
    const body = chunk.slice(0, -4)
    body[sample.random.between(0, body.length)] = sample.random.between(0, round % 2 === 0 ? 4 : 256)
    const writer = new ByteWriter()
    writer.raw(body)
    writer.u32(crc32c(body, checksumSeedOf(options)))
    const index = sample.restored([writer.view()])
    for (let id = 0; id < 30; id++) index.remove(id)
    finish(index.maintain())
    assert.deepEqual(
      [index.statistics().deletedCount, finish(index.nearest(sample.draw(), 99)).ids.length],
      [0, 30],
    )
  }
})

test('version 1 of the format keeps its bytes', () => {
  const { index, vectors } = new Sample(2)
  assert.equal(hashOf(vectors.get(0) as Vector), 1390292796737230)
  assert.deepEqual(
    [...index.save()].map((chunk) => chunk.toHex()),
    ['017abd435300ce8648c476f0040000010101886a7b8e0f920c00000100154375d6'],
  )
})
