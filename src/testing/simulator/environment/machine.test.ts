import assert from 'node:assert/strict'
import test from 'node:test'
import { sleep } from '../../../base/io/index.ts'
import { SeededRandom } from '../../../base/util/index.ts'
import { SimulatedMachine } from './machine.ts'
import { SimulatedNetwork } from './network.ts'
import { Scheduler } from './scheduler.ts'

function createMachine() {
  const scheduler = new Scheduler()
  const random = new SeededRandom(1)
  const network = new SimulatedNetwork({ scheduler, random })
  return { scheduler, machine: new SimulatedMachine({ name: 'a', scheduler, network, random }) }
}

test('a timer fires once, after its delay by the local clock, unless it is cancelled', async () => {
  const { scheduler, machine } = createMachine()
  machine.clock.setRate(2)
  const { time } = machine.boot()
  const start = time.monotonicMs()
  const seen: number[] = []
  time.startTimer(100, () => seen.push(time.monotonicMs() - start))
  time.startTimer(50, () => seen.push(-1)).cancel()
  await scheduler.run(49)
  assert.deepEqual(seen, [])
  await scheduler.run(2)
  assert.equal(seen.length, 1)
  assert.ok((seen[0] ?? 0) >= 100 && (seen[0] ?? 0) < 102, String(seen[0]))
})

test('timers do not fire early when the clock slows down', async () => {
  const { scheduler, machine } = createMachine()
  const { time } = machine.boot()
  const start = time.monotonicMs()
  let firedAfter = 0
  time.startTimer(100, () => {
    firedAfter = time.monotonicMs() - start
  })
  machine.clock.setRate(0.5)
  await scheduler.run(300)
  assert.ok(firedAfter >= 100, String(firedAfter))
})

test('only the wall clock jumps, and both clocks continue after a restart', async () => {
  const { scheduler, machine } = createMachine()
  const before = machine.boot().time
  const [monotonic, wall] = [before.monotonicMs(), before.wallMs()]
  machine.clock.jumpWall(-5000)
  machine.kill()
  await scheduler.run(10)
  const after = machine.boot().time
  assert.equal(after.monotonicMs(), monotonic + 10)
  assert.equal(after.wallMs(), Math.floor(wall - 4990))
})

test('a paused program receives everything in order when it resumes, and a dead one receives nothing', async () => {
  const { scheduler, machine } = createMachine()
  const { time, disk } = machine.boot()
  const seen: string[] = []
  const work = async (): Promise<void> => {
    await sleep(time, 10)
    seen.push('timer')
    await disk.makeDirectory('/d')
    seen.push('disk')
    await time.yieldTurn()
    seen.push('turn')
    await sleep(time, 10)
    seen.push('never')
  }
  void work()
  time.startTimer(5, () => seen.push('early'))
  machine.pause()
  await scheduler.run(100)
  assert.deepEqual(seen, [])
  machine.resume()
  await scheduler.run(3)
  assert.deepEqual(seen, ['early', 'timer', 'disk', 'turn'])
  machine.crash()
  await scheduler.run(100)
  assert.deepEqual(seen, ['early', 'timer', 'disk', 'turn'])
})

test('a program counts as active after a delivery, and a paused one after it resumes', async () => {
  const { scheduler, machine } = createMachine()
  assert.equal(machine.takeActivity(), false)
  const { time } = machine.boot()
  const asked = [machine.takeActivity(), machine.takeActivity()]
  time.startTimer(1, () => undefined)
  await scheduler.run(2)
  asked.push(machine.takeActivity(), machine.takeActivity())
  time.startTimer(1, () => undefined)
  machine.pause()
  await scheduler.run(2)
  asked.push(machine.takeActivity())
  machine.resume()
  await scheduler.run(1)
  asked.push(machine.takeActivity())
  assert.deepEqual(asked, [true, false, true, false, false, true])
})

test('callbacks that arrive while a program catches up keep their order', async () => {
  const { scheduler, machine } = createMachine()
  machine.boot()
  const { process } = machine
  const seen: string[] = []
  machine.pause()
  for (const name of ['first', 'second']) process.deliver(() => seen.push(name))
  machine.resume()
  process.after(0, () => seen.push('third'))
  await scheduler.run(1)
  assert.deepEqual(seen, ['first', 'second', 'third'])
})

test('entropy depends on the seed only', () => {
  const draw = (): number[] => {
    const bytes = new Uint8Array(8)
    createMachine().machine.boot().entropy.fill(bytes)
    return [...bytes]
  }
  assert.deepEqual(draw(), draw())
  assert.notDeepEqual(draw(), [0, 0, 0, 0, 0, 0, 0, 0])
})
