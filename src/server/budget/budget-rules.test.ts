import assert from 'node:assert/strict'
import test from 'node:test'
import { ballastBytes } from './budget-rules.ts'

const mebibyte = 1024 * 1024
const least = 1 / 16

for (const [name, { has, free, reserve = 1024, isDiskFull = false, uptimeMs = 0 }, expected] of [
  ['a new node has enough ballast for a start', { has: 0, free: 50_000 }, least],
  ['after a minute it has all', { has: least, free: 50_000, uptimeMs: 60_000 }, 32],
  ['on a small disk it has all at once, and that is less', { has: 0, free: 150, reserve: 80 }, 10],
  ['ballast does not take the space of producers', { has: least, free: 105, reserve: 80 }, least],
  ['it stays while another program could take it', { has: 32, free: 0 }, 32],
  ['and while the replicas stop above it', { has: 32, free: 100, isDiskFull: true }, 32],
  ['it goes when the node needs it', { has: 32, free: 0, isDiskFull: true }, least],
] as [
  string,
  { has: number; free: number; reserve?: number; isDiskFull?: boolean; uptimeMs?: number },
  number,
][]) {
  test(name, () => {
    const freeBytes = free * mebibyte
    const space = { freeBytes, volumeFreeBytes: freeBytes, reserveBytes: reserve * mebibyte }
    assert.equal(ballastBytes(has * mebibyte, space, { isDiskFull, uptimeMs }) / mebibyte, expected)
  })
}
