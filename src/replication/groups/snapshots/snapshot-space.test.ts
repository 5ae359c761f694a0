import assert from 'node:assert/strict'
import test from 'node:test'
import { isOutdated, logBytesBetweenSnapshots, nextSnapshotBytes } from './snapshot-space.ts'

const mebibyte = 1024 * 1024
const kept = (file: number, state: number) => ({ fileBytes: file * mebibyte, stateBytes: state * mebibyte })

for (const [name, snapshot, state, onAmpleDisk, onShortDisk] of [
  ['half of the state is gone', kept(200, 600), 300, true, true],
  ['a quarter is gone', kept(400, 400), 300, false, true],
  ['less is gone', kept(400, 400), 301, false, false],
  ['all is gone, of a small file', kept(10, 10), 0, false, true],
  ['all is gone, of a tiny file', kept(0.5, 10), 0, false, false],
  ['the file is large for an unchanged state', kept(500, 1), 1, false, false],
  ['the state was empty before', kept(100, 0), 0, false, false],
] as const) {
  test(`whether a snapshot is outdated: ${name}`, () => {
    const now = { stateBytes: state * mebibyte, gainBytesMin: 64 * mebibyte }
    const verdicts = [false, true].map((isDiskShort) => isOutdated(snapshot, { ...now, isDiskShort }))
    assert.deepEqual(verdicts, [onAmpleDisk, onShortDisk])
  })
}

test('the next snapshot follows the state, and exceeds the newest by the log at most', () => {
  const next = (newest: ReturnType<typeof kept> | undefined, state: number, log: number): number =>
    nextSnapshotBytes(newest, state * mebibyte, log * mebibyte) / mebibyte
  assert.equal(next(kept(100, 400), 40, 500), 10)
  assert.equal(next(kept(100, 400), 4_000, 50), 150)
  assert.equal(next(undefined, 300, 64), 64)
  assert.equal(next(kept(100, 1), 20, 500), 20, 'the state has grown while the newest one was written')
  assert.equal(next(kept(0.001, 0.5), 20, 500), 20)
})

test('a log grows beyond its snapshot only while it is short and the disk has much room', () => {
  const limits = { snapshotLogShare: 4, snapshotLogBytesMin: 64 }
  const withFree = (freeBytes: number): number[] =>
    [1, 100, 200, 1_000].map((bytes) => logBytesBetweenSnapshots(limits, bytes, freeBytes))
  assert.deepEqual(withFree(100_000), [64, 400, 512, 1_000])
  assert.deepEqual(withFree(2_400), [64, 150, 200, 1_000])
})
