import assert from 'node:assert/strict'
import test from 'node:test'
import { isThorough } from '../../../test/support/slow.ts'
import { createDisk, open } from '../../../test/support/storage/harness.ts'
import { LogModel } from '../../../test/support/storage/model.ts'
import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import type { DiskOperation, SimulatedDisk } from '../../testing/simulator/environment/disk.ts'

const seed = Number(process.env.SEED ?? 20260801)
const options = { segmentBytesMax: 2048 }
/** The quick tests cut only at every fifth operation. */
const step = isThorough ? 1 : 5

/** Opens the log, works and closes it. Returns 'done' if the power lasted. */
async function live(disk: SimulatedDisk, model: LogModel, operations: number): Promise<'done' | 'halted'> {
  const mounted = disk.mount()
  const life = async (): Promise<'done'> => {
    const log = await open(mounted, options)
    model.recover(log.recovered)
    await model.checkEntries(log)
    await model.work(log, operations)
    await log.close()
    return 'done'
  }
  return Promise.race([life(), disk.halted])
}

test(`a power cut at any disk operation loses no acknowledged write (seed ${seed})`, async () => {
  let cuts = 0
  for (let k = 1; ; k += step) {
    const disk = createDisk(seed + k)
    const model = new LogModel(new SeededRandom(seed), [0, 1, 5])
    disk.haltAt(k)
    const outcome = await live(disk, model, 30)
    disk.crash()
    await live(disk, model, 4).catch((error: unknown) => {
      throw new Error(`power cut at operation ${k}`, { cause: error })
    })
    assert.deepEqual(disk.misuse, [])
    if (outcome === 'done') break
    cuts += step
  }
  assert.ok(cuts > 100, `only ${cuts} operations to cut at`)
})

test(`repeated power cuts, also during recovery, lose no acknowledged write (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  for (let run = 0; run < 40 / step; run++) {
    const disk = createDisk(random.nextU32())
    const model = new LogModel(random.fork(), run % 2 === 0 ? [0] : [0, 1, 5])
    for (let life = 0; life < 8; life++) {
      // Every third power cut comes during the open.
      disk.haltAt(disk.operationCount + random.between(1, life % 3 === 2 ? 30 : 150))
      await live(disk, model, 30).catch((error: unknown) => {
        throw new Error(`run ${run}, life ${life}`, { cause: error })
      })
      disk.crash()
    }
    await live(disk, model, 0)
    assert.deepEqual(disk.misuse, [])
  }
})

/** The disk operations that the log depends on. A failed `remove` only costs space. */
const failingOperations: readonly DiskOperation[] = [
  'makeDirectory',
  'list',
  'open',
  'size',
  'read',
  'write',
  'preallocate',
  'rename',
  'syncDirectory',
  'close',
]

test(`an error of any disk operation ends the log and loses no acknowledged write (seed ${seed})`, async () => {
  let errors = 0
  for (const operation of failingOperations) {
    for (let nth = 1; ; nth += step) {
      const disk = createDisk(seed + nth)
      const model = new LogModel(new SeededRandom(seed), [0, 1, 5])
      disk.failNext({ operation, nth })
      // The log may also not notice the error, if nothing depends on the operation.
      await live(disk, model, 30).catch((error: unknown) => {
        assert.ok(isQuorateError(error, 'disk-failed'), `${operation} ${nth}: ${error}`)
      })
      if (disk.countOf(operation) < nth) break
      errors += step
      assert.deepEqual(disk.misuse, [], `${operation} ${nth}`)
      disk.clearFaults()
      disk.crash('nothing')
      await live(disk, model, 4).catch((error: unknown) => {
        throw new Error(`after an error of ${operation} ${nth}`, { cause: error })
      })
    }
  }
  assert.ok(errors > 80, `only ${errors} operations to fail`)
})
