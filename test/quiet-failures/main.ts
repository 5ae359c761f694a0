// Causes the failures of table.ts in one real cluster, and waits for their signals. All signals must be green before and after.
//   npm run qualify -- quiet-failures
// With FAILURES, a regular expression, only the failures that it matches are caused.
import assert from 'node:assert/strict'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Prometheus } from '../support/prometheus.ts'
import { missingFor, notGreen, observe, type Signals } from './signals.ts'
import { names, Site, settledMsMax } from './site.ts'
import { type Repair, type Row, rounds } from './table.ts'

const scrapeSeconds = 5
/** From a failure to its signals, but for the delay of the alert: two minutes, less what the shipped 15 s between scrapes add. */
const signalMsMax = 120_000 - (15 - scrapeSeconds) * 1_000
const pollMs = 3_000

test('each quiet failure has its signals within two minutes, and they end with it', async (t) => {
  const site = new Site(t)
  await site.start()
  const targets = names.map((name) => site.metricsAddress(name))
  const prometheus = await Prometheus.start(t, { targets, scrapeSeconds })
  const chosen = new RegExp(process.env.FAILURES ?? '')

  async function untilGreen(round: readonly Row[]): Promise<void> {
    const untilMs = performance.now() + settledMsMax
    for (;;) {
      const isEvaluated = await prometheus.hasEvaluatedAll()
      const signals = await observe(site, prometheus, round)
      // Prometheus has not skipped that hour.
      const red = notGreen(round, signals).filter(
        ({ name }) => !(site.hasSkippedAnHour && name === 'ClockWrong'),
      )
      if (isEvaluated && red.length === 0) return
      assert.ok(
        performance.now() < untilMs,
        `not green:\n${red.map(({ name, text }) => `${name} ${text}`).join('\n')}`,
      )
      // Some alerts look back for an hour.
      if (isEvaluated && red.every((signal) => signals.alerts.includes(signal))) await prometheus.forget()
      await sleep(pollMs)
    }
  }

  /** Resolves with the milliseconds until each row had all its signals at once, or with what it lacks. */
  async function signalled(causedMs: ReadonlyMap<Row, number>): Promise<Map<Row, number | string>> {
    const round = [...causedMs.keys()]
    const results = new Map<Row, number | string>()
    while (results.size < round.length) {
      await sleep(pollMs)
      const signals = await observe(site, prometheus, round)
      for (const [row, sinceMs] of causedMs) {
        if (results.has(row)) continue
        const [missing, ms] = [missingFor(row, round, signals), performance.now() - sinceMs]
        if (ms > signalMsMax)
          results.set(row, `too late, or without ${missing.join(', ')}:\n${textOf(signals)}`)
        else if (missing.length === 0) results.set(row, ms)
      }
    }
    return results
  }

  for (const all of rounds) {
    const round = all.filter(({ failure }) => chosen.test(failure))
    if (round.length === 0) continue
    await untilGreen(round)
    const causedMs = new Map<Row, number>()
    const repairs: Repair[] = []
    for (const row of round) {
      repairs.unshift(await row.cause(site, prometheus))
      causedMs.set(row, performance.now())
    }
    for (const [{ failure }, result] of await signalled(causedMs))
      await t.test(failure, (row) => {
        if (typeof result === 'string') assert.fail(result)
        row.diagnostic(`signals after ${Math.round(result / 1_000)} s`)
      })
    for (const repair of repairs) await repair()
    await untilGreen(round)
  }
})

function textOf({ probes, alerts, findings }: Signals): string {
  const lines = [...alerts, ...findings].map(({ name, text }) => `${name} ${text}`)
  return [[...probes].map((probe) => probe.join(' ')).join(', '), ...lines].join('\n')
}
