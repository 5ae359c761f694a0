import assert from 'node:assert/strict'
import test from 'node:test'
import { readClock, type Stamp, wrongPiecesMax } from './clock-steps.ts'

/** A word is the time of a commit in seconds, and after a colon the measured step. `first` begins a timeline. */
function stampsOf(text: string): Stamp[] {
  return text
    .replace('first ', '')
    .split(' ')
    .map((word, number) => {
      const [endedMs = 0, stepMs] = word.split(':').map((seconds) => 1_000 * Number(seconds))
      return { number, isFirst: number === 0 && text.startsWith('first'), endedMs, stepMs }
    })
}

function corrected(text: string): string {
  const stamps = stampsOf(text)
  const { shiftsMs } = readClock(stamps, 0)
  return stamps.map(({ number, endedMs }) => (endedMs + (shiftsMs.get(number) ?? 0)) / 1_000).join(' ')
}

test('the times between two opposite steps of the clock are corrected', () => {
  const cases = [
    ['ahead', '10 920:900 930:0 40:-900', '10 20 30 40'],
    ['ahead twice', '10 920:900 30:-900 940:900 50:-900', '10 20 30 40 50'],
    ['behind, after an idle time', '10 1000:0 110:-900 1020:900', '10 1000 1010 1020'],
    ['ahead since a start', '10 920 30:-900', '10 20 30'],
    ['ahead since the first start', 'first 910 20:-900', '10 20'],
    ['behind since a start', '1000 110 1020:900', '1000 1010 1020'],
    ['ahead, without measurements', '10 920 930 40', '10 30 40 40'],
    ['behind, without measurements', '1000 110 1020', '1000 1000 1020'],
    ['ahead or behind, without measurements', '10 1000 110 1020', '10 1000 110 1020'],
    ['set back for good', '1000 110:-900 120:0', '1000 110 120'],
    ['set forward for good', '10 920:900 930:0', '10 920 930'],
    ['two steps of different sizes', '10 920:900 630:-300', '10 920 630'],
  ] as const
  for (const [name, given, expected] of cases) assert.equal(corrected(given), expected, name)
})

test('a start long ago does not explain a step back', () => {
  const stamps = stampsOf(`10 920 ${'930:0 '.repeat(wrongPiecesMax)}40:-900`)
  assert.equal(readClock(stamps, 0).shiftsMs.size, 0)
})

test('a time that the clock has shown twice is named', () => {
  const stamps = stampsOf('1000 110:-900')
  assert.deepEqual(
    [109_999, 110_000, 1_010_000].map((ms) => readClock(stamps, ms).repeated),
    [undefined, { fromMs: 1_010_000, toMs: 110_000 }, undefined],
  )
})
