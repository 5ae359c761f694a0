import assert from 'node:assert/strict'
import test from 'node:test'
import { SlowDisk } from './slow-disk.ts'

/**
 * Each letter is the time between two checks: `f` has a fast write, `s` the end of a slow one, `w` only a write that waits,
 * and `.` nothing. Returns `S` for each check that finds the disk slow, and the number of probes.
 */
function verdictsOf(times: string): { verdicts: string; probes: number } {
  const counts = new Array<number>(15).fill(0)
  const gauges = { durableWrites: 0, queuedBytes: 0, writeTimes: { counts, sumMs: 0 } }
  let probes = 0
  const disk = new SlowDisk({ gauges, noteEnds: async () => void probes++ })
  const verdicts = [...times].map((time) => {
    const place = { f: 9, s: 10 }[time]
    if (place !== undefined) {
      counts[place] = (counts[place] ?? 0) + 1
      gauges.durableWrites++
    }
    gauges.queuedBytes = time === 'w' ? 1 : 0
    disk.check()
    return disk.isSlow ? 'S' : '-'
  })
  return { verdicts: verdicts.join(''), probes }
}

for (const [claim, times, verdicts] of [
  ['slow writes make a slow disk, until as many have been fast', 'ssssssffffff', '---SSSSSSSS-'],
  ['a write that does not end counts for each check', 'wwwwww', '----SS'],
  ['single slow writes do not add up', 'sfsfsfsfsfsf', '------------'],
  ['a fast write now and then does not hide a slow disk', 'sssfsssf', '-----SSS'],
  ['time without writes proves nothing', 'ssss........', '---SSSSSSSSS'],
  ['after any time, ten fast checks are enough', `${'s'.repeat(30)}ffffffffff`, `---${'S'.repeat(36)}-`],
] as const)
  test(claim, () => assert.equal(verdictsOf(times).verdicts, verdicts))

test('only an idle disk that is in doubt gets probes', () => {
  assert.deepEqual(
    ['ff..', 's..', 'sww', 'sf..'].map((times) => verdictsOf(times).probes),
    [0, 3, 1, 1],
  )
})
