import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { GapHistory } from './gaps.ts'

/** Listens for ten minutes to a member whose gaps are a second and up to `jitterMs`. */
function listen(jitterMs: number): { gaps: GapHistory; lastMs: number; phiMax: number } {
  const random = new SeededRandom(1)
  const gaps = new GapHistory(1000, 0)
  let phiMax = 0
  let lastMs = 0
  while (lastMs < 600_000) {
    lastMs += 1000 + random.between(0, jitterMs + 1)
    phiMax = Math.max(phiMax, gaps.phi(lastMs, 1000))
    gaps.heard(lastMs)
  }
  return { gaps, lastMs, phiMax }
}

/** Silence until phi is 8. */
function silenceMs({ gaps, lastMs }: { gaps: GapHistory; lastMs: number }): number {
  let ms = 0
  while (gaps.phi(lastMs + ms, 1000) < 8) ms += 10
  return ms
}

test('phi stays low under the usual jitter, and reaches 8 later on a link with more of it', () => {
  const calm = listen(0)
  const rough = listen(1000)
  assert.ok(calm.phiMax < 3, `calm: ${calm.phiMax}`)
  assert.ok(rough.phiMax < 5, `rough: ${rough.phiMax}`)
  const [calmMs, roughMs] = [silenceMs(calm), silenceMs(rough)]
  assert.ok(calmMs > 1500 && calmMs < 4000, `calm: ${calmMs} ms`)
  assert.ok(roughMs > calmMs + 500, `rough: ${roughMs} ms, calm: ${calmMs} ms`)
})

test('of two links with the same mean gap, phi reaches 8 later on the one whose gaps vary more', () => {
  const silenceAfter = (shortMs: number, longMs: number): number => {
    const gaps = new GapHistory(1000, 0)
    let lastMs = 0
    for (let count = 0; count < 64; count++) {
      lastMs += count % 2 === 0 ? shortMs : longMs
      gaps.heard(lastMs)
    }
    return silenceMs({ gaps, lastMs })
  }
  const [evenMs, unevenMs] = [silenceAfter(2000, 2000), silenceAfter(200, 3800)]
  assert.ok(unevenMs > evenMs + 3000, `uneven: ${unevenMs} ms, even: ${evenMs} ms`)
})

test('phi of a silent member grows without end, and never falls', () => {
  const { gaps, lastMs } = listen(400)
  let before = gaps.phi(lastMs, 1000)
  for (let ms = 100; ms < 100_000_000; ms = Math.ceil(ms * 1.1)) {
    const phi = gaps.phi(lastMs + ms, 1000)
    assert.ok(phi > before && Number.isFinite(phi), `${ms} ms: ${before}, then ${phi}`)
    before = phi
  }
})

test('the pause of the listener is not the silence of the others', () => {
  const { gaps, lastMs } = listen(0)
  gaps.excuse(10_000)
  assert.ok(gaps.phi(lastMs + 10_500, 1000) < 1)
  gaps.heard(lastMs + 11_000)
  assert.ok(gaps.phi(lastMs + 11_500, 1000) < 1)
  assert.ok(gaps.phi(lastMs + 15_000, 1000) > 8, 'the pause is not learnt as a gap either')
})
