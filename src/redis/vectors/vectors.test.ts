// Exact results: each query is compared with a plain computation over all vectors.
import assert from 'node:assert/strict'
import test from 'node:test'
import { isLeftOut, isThorough } from '../../../test/support/slow.ts'
import { finish, latin1FromBytes, SeededRandom } from '../../base/util/index.ts'
import { Codes } from './codes.ts'
import { allocateElements } from './elements.ts'
import { IdList } from './id-list.ts'
import {
  createVectorIndex,
  type ElementType,
  elementTypes,
  hnswDefaults,
  type Metric,
  metrics,
  problemWithOptions,
  problemWithQuery,
  type Vector,
  vectorFromBlob,
  vectorFromNumbers,
  vectorLimits,
} from './index.ts'

function vectorOf(numbers: readonly number[], type: ElementType = 'FLOAT32'): Vector {
  const vector = vectorFromNumbers({ type, dimensions: numbers.length }, numbers)
  assert.ok(typeof vector !== 'string', `${vector}`)
  return vector
}

function plainDistance(metric: string, one: readonly number[], other: readonly number[]): number {
  const dot = (a: readonly number[], b: readonly number[]) =>
    a.reduce((sum, x, i) => sum + x * (b[i] as number), 0)
  if (metric === 'L2') return one.reduce((sum, x, i) => sum + (x - (other[i] as number)) ** 2, 0)
  const lengths = metric === 'IP' ? 1 : Math.sqrt(dot(one, one) * dot(other, other))
  return lengths === 0 ? 1 : 1 - dot(one, other) / lengths
}

test('a FLAT index equals a plain scan for each type and metric, with ties, zero vectors and documents of two vectors', () => {
  const random = new SeededRandom(1)
  for (const [n, type] of elementTypes.entries()) {
    for (const metric of isThorough ? metrics : [metrics[n % 3] as Metric]) {
      // All but the last of these sizes get codes. Each type holds these integers exactly.
      const dimensions = [33, 17, 25, 27, 19, 3][n] as number
      const draw = () =>
        Array.from({ length: dimensions }, () => random.between(type === 'UINT8' ? 0 : -9, 10))
      const rows = Array.from({ length: 1_200 }, (_, i) => (i % 300 === 7 ? draw().fill(0) : draw()))
      const index = createVectorIndex({ type, dimensions, metric })
      for (const [i, row] of rows.entries()) index.add(i >> 1, vectorOf(row, type))
      for (let id = 0; id < 600; id += 7) index.remove(id)
      const query = draw()
      const distanceOf = (id: number) =>
        Math.min(...rows.slice(2 * id, 2 * id + 2).map((row) => plainDistance(metric, row, query)))
      const expected = Array.from({ length: 600 }, (_, id) => [id, distanceOf(id)] as const)
        .filter(([id]) => id % 7 !== 0 && id % 3 !== 1)
        .sort((one, other) => one[1] - other[1])
      const accepts = (id: number) => id % 3 !== 1
      const radius = expected[40]?.[1] as number
      const vector = vectorOf(query, type)
      for (const [steps, pairs] of [
        [index.nearest(vector, 25, { accepts }), expected.slice(0, 25)],
        [index.nearest(vector, 9_000, { accepts }), expected],
        [index.nearest(vector, 0), []],
        [index.within(vector, radius, { accepts }), expected.filter((pair) => pair[1] <= radius)],
        [
          index.nearest(vector, 2, { accepts, candidates: [0, 1, 2, 3, 3, 5, 700] }),
          expected.filter(([id]) => id < 6).slice(0, 2),
        ],
      ] as const) {
        const { ids, distances } = finish(steps)
        assert.deepEqual(
          Array.from(ids, (id, i) => [id, distances[i]]),
          pairs,
          `${type} ${metric}`,
        )
      }
    }
  }
})

test('the bounds of the codes rule out no neighbor, whatever the magnitudes are', () => {
  const random = new SeededRandom(2)
  for (const metric of metrics) {
    for (const [scale, offset] of [
      [1e-160, 0],
      [1e-6, 1],
      [1e140, 0],
      [1, 0],
    ] as const) {
      // One large element makes the codes of the others coarse.
      const draw = () =>
        vectorOf(
          Array.from(
            { length: 16 },
            (_, i) => offset + scale * (i === 0 ? random.pick([-20, 20]) : random.unit() - 0.5),
          ),
          'FLOAT64',
        )
      const index = createVectorIndex({ type: 'FLOAT64', dimensions: 16, metric })
      for (let id = 0; id < 600; id++) index.add(id, draw())
      for (const query of [draw(), draw(), draw()]) {
        const all = finish(index.within(query, Infinity))
        assert.equal(all.distances.filter(Number.isFinite).length, 600)
        assert.deepEqual(finish(index.nearest(query, 20)).ids, all.ids.slice(0, 20), `${metric} ${scale}`)
      }
    }
  }
})

test('blobs and numbers give the same vectors, and invalid ones are refused', () => {
  const blobs = {
    FLOAT32: '0000c03f',
    FLOAT64: '000000000000f83f',
    FLOAT16: '003e',
    BFLOAT16: 'c03f',
    INT8: 'fe',
    UINT8: 'fe',
  }
  for (const type of elementTypes) {
    const shape = { type, dimensions: 1 }
    const blob = Uint8Array.fromHex(blobs[type])
    const expected = vectorOf([type === 'INT8' ? -2 : type === 'UINT8' ? 254 : 1.5], type)
    assert.deepEqual(vectorFromBlob(shape, blob), expected)
    assert.deepEqual(vectorFromBlob(shape, latin1FromBytes(blob)), expected)
    assert.match(`${vectorFromBlob(shape, '')}`, /has 0 bytes/)
    assert.match(`${vectorFromNumbers(shape, [1, 2])}`, /has 2 elements/)
    for (const wrong of [NaN, -Infinity, 1e151])
      assert.match(`${vectorFromNumbers(shape, [wrong])}`, /^element 0/)
  }
  assert.match(`${vectorFromNumbers({ type: 'INT8', dimensions: 2 }, [1, 128])}`, /^element 1/)
  assert.match(`${vectorFromBlob({ type: 'BFLOAT16', dimensions: 1 }, '\x80\x7f')}`, /^element 0/)
  assert.deepEqual([...vectorOf([1 + 2 ** -8, 1 + 3 * 2 ** -8], 'BFLOAT16').elements], [0x3f80, 0x3f82])
})

test('each limit is named', () => {
  const options = { type: 'INT8', dimensions: 32_768, metric: 'L2', hnsw: hnswDefaults } as const
  assert.equal(problemWithOptions(options), undefined)
  assert.equal(problemWithOptions({ ...options, dimensions: 0 }), 'DIM must be an integer from 1 to 32768')
  assert.equal(
    problemWithOptions({ ...options, hnsw: { ...hnswDefaults, m: 65 } }),
    'M must be an integer from 2 to 64',
  )
  assert.equal(problemWithQuery({ k: 1e7 }), 'K must be an integer from 0 to 1000000')
  assert.match(`${problemWithQuery({ epsilon: -1 })}`, /^EPSILON/)
  const index = createVectorIndex({ type: 'FLOAT32', dimensions: 1, metric: 'L2' })
  for (let i = 0; i < vectorLimits.vectorsPerDocumentMax; i++)
    assert.equal(index.add(1, vectorOf([i])), undefined)
  assert.match(`${index.add(1, vectorOf([-1]))}`, /at most 16384 vectors/)
  index.remove(1)
  assert.deepEqual([index.has(1), index.statistics().usedBytes], [false, 0])
})

test('the largest vectors do not overflow the kernels', () => {
  const { dimensionsMax: dimensions } = vectorLimits
  const index = createVectorIndex({ type: 'INT8', dimensions, metric: 'L2' })
  const filled = (value: number): Vector => ({
    type: 'INT8',
    elements: allocateElements('INT8', dimensions).fill(value),
  })
  for (const [id, value] of [-128, 127, 3, -7, 100, 126].entries()) index.add(id, filled(value))
  assert.deepEqual(
    [...finish(index.nearest(filled(127), 3)).distances],
    [0, dimensions, 27 ** 2 * dimensions],
  )
})

test('more small indexes work than a process can have WebAssembly memories', (t) => {
  if (isLeftOut(t)) return
  const vector = vectorOf(Array<number>(16).fill(1))
  const indexes = Array.from({ length: 17_000 }, () =>
    createVectorIndex({ type: 'FLOAT32', dimensions: 16, metric: 'L2' }),
  )
  for (const [id, index] of indexes.entries()) index.add(id, vector)
  assert.ok(indexes.every((index) => index.statistics().allocatedBytes < 1_000))
  assert.deepEqual([...(finish(indexes.at(-1)?.nearest(vector, 1))?.ids ?? [])], [16_999])
})

test('an index stays exact when its WebAssembly memory cannot grow', (t) => {
  const { Memory } = Reflect.get(globalThis, 'WebAssembly') as { Memory: { prototype: { grow(): number } } }
  const grow = t.mock.method(Memory.prototype, 'grow', () => {
    throw new RangeError('no memory')
  })
  const index = createVectorIndex({ type: 'FLOAT32', dimensions: 16, metric: 'L2' })
  const at = (place: number) => vectorOf(Array<number>(16).fill(place))
  for (let id = 0; id < 1_100; id++) index.add(id, at(id))
  assert.equal(grow.mock.callCount(), 1)
  for (const id of [5, 1_090])
    assert.deepEqual([...finish(index.nearest(at(id), 3)).ids], [id, id - 1, id + 1])
})

test('codes work up to the end of 4 GiB, and later nodes have no estimate', (t) => {
  if (isLeftOut(t)) return
  const codes = new Codes('L2', new Float64Array(384))
  const nodes = Int32Array.of(0, codes.nodeEnd - 1, codes.nodeEnd)
  for (const [i, node] of nodes.entries()) codes.encode(node, new Float64Array(384).fill(127 * (i + 1)))
  const distances = new Float64Array(3)
  codes.estimate(0, nodes, 3, distances)
  assert.deepEqual([...distances], [NaN, 384 * 127 ** 2, NaN])
})

test('a list of ids stays sorted across its chunks', () => {
  const random = new SeededRandom(3)
  const list = new IdList(9_000)
  const model = new Set([9_000])
  for (let round = 0; round < 12_000; round++) {
    const id = round < 9_000 ? random.between(0, 6_000) : round - 9_000
    if (model.delete(id)) list.remove(id)
    else if (round < 9_000 && model.add(id)) list.add(id)
  }
  const ids: number[] = []
  for (let id = list.after(-1); id >= 0; id = list.after(id)) ids.push(id)
  assert.deepEqual(
    ids,
    [...model].sort((one, other) => one - other),
  )
})
