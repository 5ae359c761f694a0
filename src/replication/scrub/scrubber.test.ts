import assert from 'node:assert/strict'
import test from 'node:test'
import { silentLogger } from '../../base/io/index.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { Scheduler, SimulatedMachine, SimulatedNetwork } from '../../testing/simulator/index.ts'
import type { StoredPart } from '../wal/index.ts'
import { Scrubber } from './scrubber.ts'

const mebibyte = 1024 * 1024
const [minuteMs, hourMs] = [60_000, 3_600_000]

/** Two sections with five files of 30 MiB each, read at 1 MiB a second. */
async function createStory() {
  const scheduler = new Scheduler()
  const random = new SeededRandom(1)
  const network = new SimulatedNetwork({ scheduler, random })
  const machine = new SimulatedMachine({ name: 'n1', scheduler, network, random })
  await scheduler.complete(machine.disk.makeDirectory('/data'))
  const checked: string[] = []
  const damaged = new Set<string>()
  const part = (name: string): StoredPart => ({
    name,
    async check(pace) {
      for (let count = 0; count < 30; count++) await pace(mebibyte)
      checked.push(name)
      return damaged.has(name) ? 'damaged' : 'intact'
    },
  })
  const section = (name: string) => ({ name, parts: () => [4, 3, 2, 1, 0].map((at) => part(`${name}${at}`)) })
  const start = (bytesPerSecond = mebibyte): Scrubber => {
    machine.kill()
    const world = { ...machine.boot(), logger: silentLogger, dataDirectory: '/data' }
    const sections = () => [section('b'), section('a')]
    return new Scrubber({ ...world, bytesPerSecond, intervalMs: hourMs, sections, failed: assert.ifError })
  }
  return { scheduler, machine, checked, damaged, start }
}

test('a pass keeps its rate, and the next one waits for the interval, also across a restart', async () => {
  const { scheduler, checked, start } = await createStory()
  const scrubber = start()
  await scheduler.run(2 * minuteMs)
  const { state, checkedBytes } = scrubber.status
  assert.ok(state === 'running' && checkedBytes > 55 * mebibyte && checkedBytes <= 61 * mebibyte)
  await scheduler.run(10 * minuteMs)
  assert.deepEqual([checked.join(), scrubber.status.state], ['a0,a1,a2,a3,a4,b0,b1,b2,b3,b4', 'waiting'])
  const next = start()
  await scheduler.run(45 * minuteMs)
  assert.deepEqual(
    [checked.length, next.status.lastPassEndMs],
    [10, Math.round(scrubber.status.lastPassEndMs)],
  )
  await scheduler.run(15 * minuteMs)
  assert.equal(checked.length, 20)
})

test('a pass continues after a stop, repeats a minute at most after a kill, and starts anew without its file', async () => {
  const { scheduler, machine, checked, start } = await createStory()
  const until = (name: string) => scheduler.runUntil(() => checked.at(-1) === name, scheduler.now + hourMs)
  const scrubber = start()
  await until('a2')
  await scheduler.run(1_000)
  await scheduler.complete(scrubber.stop())
  start()
  await until('b2')
  await scheduler.run(1_000)
  start()
  await until('b3')
  machine.disk.rot('/data/scrub', { first: 10, end: 11 })
  start()
  await until('a0')
  assert.equal(checked.join(), 'a0,a1,a2,a3,a4,b0,b1,b2,b2,b3,a0')
})

test('a damaged file is checked again until it is repaired', async () => {
  const { scheduler, damaged, start } = await createStory()
  damaged.add('b4')
  const scrubber = start()
  const counts = (): unknown => [
    scrubber.status.damagedFiles,
    scrubber.status.repairedFiles,
    scrubber.status.unrepaired,
  ]
  await scheduler.run(20 * minuteMs)
  assert.deepEqual(counts(), [1, 0, ['b4']])
  damaged.clear()
  await scheduler.run(15 * minuteMs)
  assert.deepEqual(counts(), [1, 1, []])
})

test('a rate of 0 reads nothing', async () => {
  const { scheduler, checked, start } = await createStory()
  const scrubber = start(0)
  await scheduler.run(2 * hourMs)
  assert.deepEqual([checked, scrubber.status.state], [[], 'off'])
})
