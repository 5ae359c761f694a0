// Programs compete for a lock while they are paused, cut off, or die. A store beside them checks fencing tokens.
import assert from 'node:assert/strict'
import test from 'node:test'
import {
  disturb,
  type SimulatedProgram,
  SimulatedStore,
} from '../../../test/support/coordination/simulated-store.ts'
import { isThorough } from '../../../test/support/slow.ts'
import { isQuorateError } from '../../base/util/index.ts'
import type { Lock } from './lock.ts'
import { createCoordination } from './recipes.ts'

const durationMs = 300_000

/** Accepts a write only from the newest owner that it knows. */
class GuardedStore {
  highestToken = 0
  refusedCount = 0

  write(token: number): void {
    if (token < this.highestToken) this.refusedCount++
    else this.highestToken = token
  }
}

interface Run {
  readonly server: SimulatedStore
  readonly guarded: GuardedStore
  readonly holds: { readonly program: SimulatedProgram; readonly lock: Lock }[]
}

async function compete({ server, guarded, holds }: Run, program: SimulatedProgram): Promise<void> {
  const { scheduler, random } = server
  const { lock } = createCoordination(program.environment)
  /** Lets virtual time pass as the program sees it: not at all while it is paused. */
  const work = (): Promise<void> =>
    new Promise((resolve) => program.machine.process.after(200 * random.unit(), resolve))
  while (scheduler.now < durationMs) {
    try {
      const held = await lock('jobs', { ttlSeconds: random.between(2, 5), waitMs: 20_000 * random.unit() })
      const previous = holds.at(-1)
      assert.ok(held.fencingToken > (previous?.lock.fencingToken ?? 0), 'tokens grow with each owner')
      for (const { program: other, lock: earlier } of holds)
        assert.ok(
          earlier.signal.aborted || other.machine.isPaused,
          'a signal fires before the next owner comes',
        )
      holds.push({ program, lock: held })
      for (let steps = random.between(1, 100); steps > 0 && !held.signal.aborted; steps--) {
        await work()
        // The program does not look at the lock, so the store must.
        guarded.write(held.fencingToken)
        if (held.isHeld) assert.equal(holds.at(-1)?.lock, held, 'who holds the lock is its newest owner')
      }
      await held.release()
    } catch (error) {
      if (!isQuorateError(error, 'timeout', 'lease-not-found')) throw error
    }
    await work()
  }
}

test('whoever loses a lock learns it before the next owner comes, or is refused by its token', async () => {
  for (let seed = 1; seed <= (isThorough ? 50 : 1); seed++) {
    const server = new SimulatedStore(seed)
    const run: Run = { server, guarded: new GuardedStore(), holds: [] }
    const programs = ['a', 'b', 'c', 'd'].map((name) => server.open(name))
    for (const program of programs) program.lossRate = 0.05
    const work = Promise.all([
      ...programs.map((program) => compete(run, program)),
      disturb(server, programs, durationMs, () => run.holds.at(-1)?.program),
    ])
    await server.scheduler.complete(work, 2 * durationMs)
    assert.ok(run.holds.length > 20, `seed ${seed}: only ${run.holds.length} owners`)
    assert.ok(run.guarded.refusedCount > 0, `seed ${seed}: no owner was late`)
    assert.equal(new Set(run.holds.map(({ program }) => program)).size, programs.length)
    await server.scheduler.run(10_000)
    assert.equal(server.core.leaseIds().length, 0, `seed ${seed}: nothing is left`)
  }
})
