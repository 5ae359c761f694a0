import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Replica } from '../../../test/support/redis-replica.ts'
import { bytesFromHex, hexFromBytes, isQuorateError, SeededRandom } from '../../base/util/index.ts'

/** Requests with their chunks. Logs have these bytes, so the file never changes. A new version gets a file of its own. */
const frozen = readFileSync(new URL('./testdata/effects-1.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => line.split(' => ') as [string, string])

function chunksOf(leader: Replica, line: string): Uint8Array[] {
  if (line === 'snapshot') return [...leader.dataset.snapshot()]
  leader.run(line)
  return [...leader.dataset.seal().chunks()]
}

test('the chunks of version 1 are written and read as ever', () => {
  const [leader, follower] = [new Replica(), new Replica()]
  for (const [line, hex] of frozen) {
    assert.equal(chunksOf(leader, line).map(hexFromBytes).join(), hex, line)
    assert.equal(follower.apply([bytesFromHex(hex)]).dataset.checksum, leader.dataset.checksum, line)
  }
  assert.deepEqual(follower.contents(), leader.contents())
  // Replicas of different releases compare it.
  assert.equal(follower.dataset.checksum, 2941926091)
})

test('the pieces of a long string are written and read as ever', () => {
  const value = 'a'.repeat(65_537)
  const hex = `01 3f 02 00 808004 ${'61'.repeat(65_536)} 3f 02 808004 01 61 84 00 016b 818004`.replaceAll(
    ' ',
    '',
  )
  assert.ok(chunksOf(new Replica(), `SET k ${value}`).map(hexFromBytes).join() === hex)
  assert.ok(new Replica().apply([bytesFromHex(hex)]).reply('GET', 'k') === value)
})

test('a damaged chunk is applied or refused, and a refused one changes nothing', () => {
  const seed = 1
  const [random, replica] = [new SeededRandom(seed), new Replica()]
  const codes = new Set<string>()
  for (let round = 0; round < 5_000; round++) {
    const chunk = bytesFromHex(random.pick(frozen)[1])
    chunk[random.between(0, chunk.length)] = random.between(0, 256)
    const { checksum } = replica.dataset
    try {
      replica.dataset.apply(chunk.subarray(0, chunk.length - random.between(0, 2)))
    } catch (error) {
      assert.ok(isQuorateError(error), `seed ${seed}, round ${round}: ${error}`)
      codes.add(error.code)
      assert.equal(replica.dataset.checksum, checksum)
    }
  }
  assert.deepEqual([...codes].sort(), ['format-unsupported', 'frame-malformed'])
})
