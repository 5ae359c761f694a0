import assert from 'node:assert/strict'
import { test } from 'node:test'
import { allocateView, bytesFromLatin1, SeededRandom, Span, SpanSource } from '../../base/util/index.ts'
import { type Cell, CellIndex, Cells, costOf, noCell } from './index.ts'
import { ItemReader, isTextAt, putNumber, putText, sizeOfNumber, sizeOfText } from './items.ts'

function contentOf(cells: Cells, cell: Cell): Buffer {
  const { buffer } = cells.pageOf(cell).bytes
  return Buffer.from(buffer, cells.offsetOf(cell), cells.sizeOf(cell))
}

function tidy(cells: Cells): void {
  while (cells.tidySome());
}

test('cells keep their content while they are resized, exchanged and moved, and while sizes shift', () => {
  const random = new SeededRandom(1)
  const cells = new Cells({ isPoisoned: true })
  const model: { cell: Cell; content: Buffer }[] = []
  for (const [phase, sizeMax] of [20, 300, 40, 5_000, 140_000, 20].entries()) {
    const stepCount = sizeMax > 5_000 ? 100 : 4_000
    for (let step = 0; step < stepCount; step++) {
      const added = Buffer.alloc(random.between(0, sizeMax), `${phase}:${step},`)
      const at = random.between(0, Math.max(1, model.length))
      const one = model[at]
      if (one === undefined || random.chance(step < stepCount / 2 ? 0.6 : 0.05)) {
        const cell = cells.take(added.length)
        contentOf(cells, cell).set(added)
        model.push({ cell, content: added })
        continue
      }
      assert(contentOf(cells, one.cell).equals(one.content))
      if (random.chance(0.6)) {
        cells.free(one.cell)
        model.splice(at, 1)
      } else if (random.chance(0.3)) {
        const other = random.pick(model)
        cells.exchange(one.cell, other.cell)
        ;[one.content, other.content] = [other.content, one.content]
      } else {
        const first = random.between(0, one.content.length + 1)
        const end = random.between(first, one.content.length + 1)
        cells.splice(one.cell, first, end - first, added.length)
        contentOf(cells, one.cell).set(added, first)
        one.content = Buffer.concat([one.content.subarray(0, first), added, one.content.subarray(end)])
      }
      if (random.chance(0.2)) cells.tidySome()
    }
    for (const { cell, content } of model) assert(contentOf(cells, cell).equals(content))
    assert.equal(cells.count, model.length)
  }
})

test('a freed cell cannot be read or freed again', () => {
  const cells = new Cells()
  const cell = cells.take(10)
  cells.free(cell)
  assert.throws(() => cells.pageOf(cell), /after it was freed/)
  assert.throws(() => cells.free(cell), /after it was freed/)
})

test('the memory of cells returns when most of them are freed, wherever those are', () => {
  const cells = new Cells()
  const taken = Array.from({ length: 50_000 }, () => cells.take(400))
  assert(cells.heldBytes < 1.07 * 50_000 * costOf(400))
  for (const [at, cell] of taken.entries()) if (at % 50 !== 0) cells.free(cell)
  tidy(cells)
  assert(cells.heldBytes < 2.5 * 1_000 * costOf(400), `${cells.heldBytes} bytes`)
})

test('the memory of a size returns when its records have moved on to other sizes', () => {
  const cells = new Cells()
  for (let size = 100; size < 4_096; size += 100) {
    for (const cell of Array.from({ length: 1_000 }, () => cells.take(size))) cells.free(cell)
    tidy(cells)
  }
  assert(cells.heldBytes < 100_000, `${cells.heldBytes} bytes`)
})

test('a few steps return only a few megabytes, because the kernel takes long for that', () => {
  const cells = new Cells()
  for (const cell of Array.from({ length: 1_000 }, () => cells.take(60_000))) cells.free(cell)
  for (let step = 0; step < 32; step++) cells.tidySome()
  assert(cells.heldBytes > 45e6, `${cells.heldBytes} bytes`)
  tidy(cells)
  assert(cells.heldBytes < 1e6, `${cells.heldBytes} bytes`)
})

test('a dropped owner frees its cells in steps', () => {
  const cells = new Cells()
  const owned = Array.from({ length: 3 }, () => cells.take(1))
  cells.drop({
    freeSome() {
      cells.free(owned.pop() as Cell)
      return owned.length > 0
    },
  })
  assert.equal(cells.count, 2)
  tidy(cells)
  assert.equal(cells.count, 0)
})

test('the index finds all cells of a hash, also where a run of entries passes the end of its table', () => {
  const random = new SeededRandom(1)
  const index = new CellIndex(1)
  const hashes = [0, 1, 2, 0xfffd, 0xfffe, 0xffff]
  const model = new Map<Cell, number>()
  for (let step = 0; step < 2_000; step++) {
    const cell = random.between(0, 24)
    const known = model.get(cell)
    if (known === undefined) {
      model.set(cell, random.pick(hashes))
      index.add(0, model.get(cell) as number, cell)
    } else {
      model.delete(cell)
      index.remove(0, known, cell)
    }
    const found = new Map<Cell, number>()
    for (const hash of hashes) {
      for (let at = index.find(0, hash); at !== noCell; at = index.find(0, hash, at)) found.set(at, hash)
    }
    assert.deepEqual(found, model)
  }
})

test('the index keeps its cells while a table grows and shrinks', () => {
  const index = new CellIndex(1)
  const hashOf = (cell: Cell): number => Math.imul(cell, 0x9e3779b1)
  let count = 0
  for (const wanted of [1_000, 3, 200, 0]) {
    for (; count < wanted; count++) index.add(0, hashOf(count), count)
    for (; count > wanted; count--) index.remove(0, hashOf(count - 1), count - 1)
    const found = Array.from({ length: 1_000 }, (_, cell) => index.find(0, hashOf(cell)))
    assert.deepEqual(
      found,
      found.map((_, cell) => (cell < wanted ? cell : noCell)),
    )
    assert.equal(index.countOf(0), wanted)
  }
})

test('packed numbers and texts are read as they were written, and have the announced size', () => {
  const memory = allocateView(20_000)
  const { bytes } = memory
  const reader = new ItemReader()
  for (const size of [0, 1, 31, 32, 4_096, 2 ** 26 - 1, 2 ** 26, 2 ** 53, 0.5, Number.POSITIVE_INFINITY]) {
    for (const number of [size, -size]) {
      const end = putNumber(bytes, 3, number)
      assert.deepEqual(
        [reader.moveTo(bytes, 3).number(), reader.at, 3 + sizeOfNumber(number)],
        [number, end, end],
      )
      reader.moveTo(bytes, 3).skipNumber()
      assert.equal(reader.at, end)
    }
  }
  for (const size of [0, 1, 127, 128, 16_383, 16_384]) {
    const text = '\xff'.repeat(size)
    const end = putText(memory, 3, text)
    assert.deepEqual([reader.moveTo(bytes, 3).text(), reader.at, 3 + sizeOfText(text)], [text, end, end])
    for (const other of [text, `${text}a`, `a${text.slice(1)}`]) {
      assert.equal(reader.moveTo(bytes, 3).isText(other), other === text)
      assert.equal(
        Math.sign(reader.moveTo(bytes, 3).compareText(other)),
        Number(text > other) - Number(text < other),
      )
    }
  }
})

test('a span equals only the packed text with its bytes, and sorts as its string does', () => {
  const [memory, reader] = [allocateView(200), new ItemReader()]
  for (const size of [0, 1, 3, 4, 5, 8, 14, 127, 128]) {
    const text = 'm'.repeat(size)
    putText(memory, 3, text)
    const changed = Array.from(text, (_, at) => [...text].with(at, at % 2 === 0 ? 'a' : '\xff').join(''))
    for (const other of [text, `${text}m`, text.slice(1), ...changed]) {
      const span = new Span(
        new SpanSource(bytesFromLatin1(`x${other}x`), 0, other.length + 2),
        1,
        other.length,
      )
      const item = (): ItemReader => reader.moveTo(memory.bytes, 3)
      assert.deepEqual(
        [isTextAt(memory, 3, span), item().isText(span), Math.sign(item().compareText(span))],
        [other === text, other === text, Number(text > other) - Number(text < other)],
        other,
      )
    }
  }
})
