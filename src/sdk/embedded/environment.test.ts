import assert from 'node:assert/strict'
import test from 'node:test'
import { ManualTime } from '../../../test/support/etcd-api.ts'
import { watchKeyHistory } from '../../server/monitor/index.ts'
import { createEmbeddedEnvironment } from './environment.ts'

test('a timer fires once and not too early, also with a delay of 0 or less', async (t) => {
  const warnings: Error[] = []
  const warned = (warning: Error): void => void warnings.push(warning)
  process.on('warning', warned)
  t.after(() => process.off('warning', warned))
  const { time } = createEmbeddedEnvironment(true)
  // The timers under test do not keep the process alive.
  const hold = setInterval(() => undefined, 1_000)
  t.after(() => clearInterval(hold))
  for (const delayMs of [-5, 0, 0.5, 20]) {
    const startMs = time.monotonicMs()
    await new Promise<void>((resolve) => void time.startTimer(delayMs, resolve))
    assert.ok(time.monotonicMs() - startMs >= delayMs)
  }
  time.startTimer(1, () => assert.fail('a cancelled timer fired')).cancel()
  await new Promise<void>((resolve) => void time.startTimer(5, resolve))
  assert.deepEqual(warnings, [])
})

test('a program without a logger gets a warning of the process for a large history of keys, and for nothing else', async (t) => {
  const emitWarning = t.mock.method(process, 'emitWarning', () => undefined)
  const { logger } = createEmbeddedEnvironment(true)
  logger.log('warn', 'configuration-note')
  const status = { core: { revision: 1e7, compactRevision: 0 }, store: { used: 2e9 }, budget: {} }
  const keys = { status: () => status, keyCount: () => 10 } as unknown as Parameters<
    typeof watchKeyHistory
  >[0]
  const time = new ManualTime()
  t.after(watchKeyHistory(keys, { time, logger }).stop)
  await time.advance(60_000)
  const [warning, ...others] = emitWarning.mock.calls.map((call) => call.arguments)
  assert.match(String(warning?.[0]), /flags: \{ 'auto-compaction-retention': '1h' \}/)
  assert.deepEqual([warning?.[1], others], [{ type: 'QuorateWarning', code: 'QUORATE_KEY_HISTORY' }, []])
})
