import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../../test/support/kafka/manual-time.ts'
import { outagesOf } from '../../../base/outages/index.ts'
import { ContactWatch } from './contact-watch.ts'

const tickMs = 100
const pingIntervalMs = 500

interface Stall {
  /** These peers ping until the stall begins. */
  readonly before: readonly bigint[]
  /** The senders of the pings that are read right after it. */
  readonly piledUp: readonly bigint[]
  readonly stallMs?: number
  readonly sharesMachine?: boolean
}

async function isFreeze({
  before,
  piledUp,
  stallMs = 3_000,
  sharesMachine = false,
}: Stall): Promise<boolean> {
  const time = new ManualTime()
  const peers = { quorums: () => [], hasPeers: () => true, isSilent: () => false, isConnected: () => true }
  const watch = new ContactWatch({ time, tickMs, pingIntervalMs, sharesMachine, ...peers })
  for (let ms = 0; ms < 3_000; ms += tickMs) {
    time.advance(tickMs)
    if (ms % pingIntervalMs === 0) for (const peer of before) watch.pinged(peer)
    watch.tick()
  }
  time.advance(stallMs)
  watch.tick()
  for (const peer of piledUp) watch.pinged(peer)
  await outagesOf(time).stallJudged
  return outagesOf(time).mayHideClose(0, time.monotonicMs())
}

const cases: readonly [string, Stall, boolean][] = [
  ['the pings of both peers have piled up', { before: [2n, 3n], piledUp: [2n, 2n, 3n, 3n] }, false],
  ['no ping has arrived', { before: [2n, 3n], piledUp: [] }, true],
  ['each peer got one ping through', { before: [2n, 3n], piledUp: [2n, 3n] }, true],
  ['the pings of one peer were retransmitted', { before: [2n, 3n], piledUp: [2n, 2n, 2n] }, true],
  ['the other peer was down before', { before: [2n], piledUp: [2n, 2n] }, false],
  ['two of many peers have pinged', { before: [2n, 3n, 4n, 5n], piledUp: [4n, 4n, 5n, 5n] }, false],
  ['it is too short for two pings', { before: [2n, 3n], piledUp: [], stallMs: 1_500 }, false],
  ['the peers have stalled with it', { before: [2n, 3n], piledUp: [], sharesMachine: true }, false],
]

for (const [name, stall, expected] of cases)
  test(`a stall is ${expected ? 'a' : 'no'} freeze if ${name}`, async () =>
    assert.equal(await isFreeze(stall), expected))
