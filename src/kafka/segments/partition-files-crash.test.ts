import assert from 'node:assert/strict'
import test from 'node:test'
import { EventLogLife } from '../../../test/support/broker/event-log-life.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { silentLogger } from '../../base/io/index.ts'
import { isQuorateError, SeededRandom } from '../../base/util/index.ts'
import { createSimulatedDisk, type SimulatedDisk } from '../../testing/simulator/environment/disk.ts'
import { PartitionFiles } from './partition-files.ts'

const seed = Number(process.env.SEED ?? 20261223)
const runs = isThorough ? 40 : 4

/** One process: it restores the files, applies the rest of the log, works, and checks every byte. */
async function live(disk: SimulatedDisk, model: EventLogLife, commits: number): Promise<'done' | 'halted'> {
  const files = new PartitionFiles({ disk: disk.mount(), logger: silentLogger, directory: '/events' })
  const untilItFits = async (commit: () => Promise<void>): Promise<void> => {
    while (!(await fits(commit()))) disk.clearFaults()
  }
  const { random } = model
  const life = async (): Promise<'done'> => {
    await model.restart(files, untilItFits)
    await model.checkAll(files)
    for (let count = 0; count < commits; count++) {
      model.work()
      if (random.chance(0.1)) disk.setFaults({ bytesMax: disk.usedBytes + random.between(0, 3000) })
      const early = model.checkOne(files)
      const committing = model.commit(files, untilItFits)
      model.work()
      await Promise.all([early, model.checkOne(files), committing])
      if (random.chance(0.3)) model.takeSnapshot()
    }
    await model.commit(files, untilItFits)
    await model.checkAll(files)
    await files.close()
    return 'done'
  }
  return Promise.race([life(), disk.halted])
}

/** Returns false if the disk was full. */
async function fits(committing: Promise<void>): Promise<boolean> {
  try {
    await committing
    return true
  } catch (error) {
    if (isQuorateError(error, 'disk-full')) return false
    throw error
  }
}

test(`after power cuts, kills and full disks at any point the files have every byte (seed ${seed})`, async () => {
  const random = new SeededRandom(seed)
  let halts = 0
  for (let run = 0; run < runs; run++) {
    const disk = createSimulatedDisk({ random: random.fork() })
    const model = new EventLogLife(random.fork(), run % 4 === 0 ? 30_000 : 400)
    for (let life = 0; life < 8; life++) {
      // Every third end comes soon after the start.
      disk.haltAt(disk.operationCount + random.between(1, life % 3 === 2 ? 40 : 400))
      const outcome = await live(disk, model, 20).catch((error: unknown) => {
        throw new Error(`run ${run}, life ${life}`, { cause: error })
      })
      if (outcome === 'halted') halts++
      disk.clearFaults()
      if (random.chance(0.7)) disk.crash()
      else disk.kill()
    }
    assert.equal(await live(disk, model, 1), 'done')
    assert.deepEqual(disk.misuse, [])
  }
  assert.ok(halts > runs * 4, `only ${halts} ends`)
})
