// Measures work without a clock, and without counters in the sources.
import assert from 'node:assert/strict'
import { Session } from 'node:inspector'
import { GCProfiler, getHeapStatistics } from 'node:v8'

export interface Work {
  /** How often blocks of the sources have run. */
  readonly blocks: number
  /** The items that native methods have moved or searched in place. */
  readonly nativeItems: number
  /** The new memory, on the heap and in buffers, so each copy by native code. Only this varies a little between runs. */
  readonly allocatedBytes: number
}

type Method = (this: ArrayLike<unknown>, ...args: never[]) => unknown
type ItemCount = (self: ArrayLike<unknown>, args: readonly number[], result: unknown) => number

const typedArrays: object = Object.getPrototypeOf(Uint8Array.prototype)
const all: ItemCount = ({ length }) => length
const inRange: ItemCount = ({ length }, [, first = 0, end = length]) =>
  Math.max(0, Math.min(end, length) - first)
const untilFound: ItemCount = ({ length }, _, at) => (typeof at === 'number' && at >= 0 ? at : length)
const inPlace = {
  indexOf: untilFound,
  includes: all,
  reverse: all,
  sort: all,
  fill: inRange,
  copyWithin: inRange,
}
const countedMethods: readonly (readonly [object, Readonly<Record<string, ItemCount>>])[] = [
  [
    Array.prototype,
    { ...inPlace, shift: all, unshift: all, splice: ({ length }, [at = 0]) => Math.max(0, length - at) },
  ],
  [typedArrays, { ...inPlace, set: (_, [source]) => (source as unknown as ArrayLike<number>).length }],
]

/**
 * It changes the built-in prototypes, so it needs a thread of its own. V8 counts the blocks of only those functions that it
 * compiles afterwards, so load the sources later.
 */
export class WorkMeter {
  readonly #session = new Session()
  #nativeItems = 0

  constructor() {
    this.#session.connect()
    this.#session.post('Profiler.enable')
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
    for (const [prototype, counts] of countedMethods)
      for (const [name, countOf] of Object.entries(counts)) this.#countCalls(prototype, name, countOf)
  }

  /** The blocks are those since the last measurement: reading them takes longer than most commands. */
  measure(run: () => void): Work {
    const collections = new GCProfiler()
    collections.start()
    const before = getHeapStatistics()
    this.#nativeItems = 0
    run()
    const [nativeItems, after] = [this.#nativeItems, getHeapStatistics()]
    let allocatedBytes =
      after.used_heap_size + after.external_memory - before.used_heap_size - before.external_memory
    for (const { beforeGC, afterGC } of collections.stop().statistics) {
      const [one, other] = [beforeGC.heapStatistics, afterGC.heapStatistics]
      allocatedBytes += one.usedHeapSize + one.externalMemory - other.usedHeapSize - other.externalMemory
    }
    return { blocks: this.#takeBlocks(), nativeItems, allocatedBytes: Math.max(0, allocatedBytes) }
  }

  #takeBlocks(): number {
    let count = 0
    // It calls back at once.
    this.#session.post('Profiler.takePreciseCoverage', (error, coverage) => {
      assert.ifError(error)
      for (const { url, functions } of coverage.result) {
        if (!url.includes('/src/')) continue
        for (const { ranges } of functions) for (const range of ranges) count += range.count
      }
    })
    return count
  }

  #countCalls(prototype: object, name: string, countOf: ItemCount): void {
    const method: Method = Reflect.get(prototype, name)
    const add = (count: number): void => {
      this.#nativeItems += count
    }
    Reflect.set(prototype, name, function (this: ArrayLike<unknown>, ...args: never[]) {
      const result = method.apply(this, args)
      add(countOf(this, args, result))
      return result
    })
  }
}
