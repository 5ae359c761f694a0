import assert from 'node:assert/strict'
import test from 'node:test'
import { QuotaRates } from './quota-rates.ts'

const rate = 1_000

test('a client uses what a second has at once, and then waits for the rest', () => {
  const rates = new QuotaRates()
  assert.equal(rates.available('a', rate, 5_000), 1_000)
  assert.equal(rates.use('a', 1_000, rate, 5_000), 0)
  assert.equal(rates.use('a', 500, rate, 5_000), 500)
  assert.equal(rates.waitMs('a', 5_200), 300)
  assert.equal(rates.available('a', rate, 5_600), 100)
  assert.equal(rates.waitMs('b', 5_000), 0)
})

test('the average of a client that always waits is its rate', () => {
  const rates = new QuotaRates()
  let nowMs = 0
  let bytes = 0
  for (let i = 0; i < 1_000; i++) {
    const size = (i % 7) * 300
    bytes += size
    nowMs += rates.use('a', size, rate, nowMs)
  }
  assert.equal(Math.round((bytes - rate) / (nowMs / 1_000)), rate)
})

test('a pause does not add up to more than one second', () => {
  const rates = new QuotaRates()
  rates.use('a', 1, rate, 0)
  assert.equal(rates.available('a', rate, 1_000_000), 1_000)
})

test('a quota that is much too small delays a client for a minute at most', () => {
  const rates = new QuotaRates()
  assert.equal(rates.use('a', 1e9, 1, 0), 60_000)
})

test('clients without number do not need memory without number', () => {
  const rates = new QuotaRates()
  for (let i = 0; i < 100_000; i++) rates.use(`client ${i}`, 10_000, rate, 0)
  const known = Array.from({ length: 100_000 }, (_, i) => rates.waitMs(`client ${i}`, 0)).filter(
    (ms) => ms > 0,
  )
  assert.ok(known.length <= 10_000)
  assert.ok(rates.waitMs('client 99999', 0) > 0)
})

test('connections are counted one by one, also at one a second', () => {
  const rates = new QuotaRates()
  for (let i = 0; i < 100; i++) {
    const nowMs = 123_456.789_1 + i * 1_000.1
    assert.equal(rates.useWithoutDebt('a', 1, 1, nowMs), 0)
    assert.equal(Math.round(rates.useWithoutDebt('a', 1, 1, nowMs + 400)), 600)
  }
})
