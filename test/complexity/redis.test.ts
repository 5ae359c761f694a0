// Every command has the complexity that Redis' reference gives it. The test counts work on small and on large keys.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { Worker } from 'node:worker_threads'
import { commandFacts } from '../../src/redis/commands/index.ts'
import { isLeftOut } from '../support/slow.ts'
import { flatRows, growingRows, withoutRow } from './redis-rows.ts'
import type { Cost, Order } from './redis-worker.ts'

/** SIZE makes a run shorter, and hides small costs for each member. */
const [smallSize, largeSize] = [1_000, Number(process.env.SIZE ?? 100_000)]
/** The logarithm of the size grows by less than this. */
const factorMax = 2
/** What the pieces and pages of a large key may cost beyond that. It is far less than a visit or a copy of all members. */
const allowance: Cost = { blocks: 5_000, nativeItems: 20_000, allocatedBytes: 200_000, effectBytes: 100 }
/** These happen to rewrite half a piece of the large key item by item. The size of a piece bounds that work. */
const rewritingRows = ['HEXPIREAT timed 9999 FIELDS 1 #last', 'ZREMRANGEBYRANK scores 500 509']
const rewritingAllowance: Cost = { ...allowance, blocks: 10_000 }
/** A loop without calls, a native fill, a native copy, and a write. */
const proofs: readonly (readonly [string, keyof Cost])[] = [
  ['BITCOUNT string', 'blocks'],
  ['BITOP NOT new string', 'nativeItems'],
  ['BITOP NOT new string', 'allocatedBytes'],
  ['COPY hash new', 'effectBytes'],
]
/** ROWS selects some rows by a regular expression, and prints their costs. */
const wanted = new RegExp(process.env.ROWS ?? '')

test('each command has a row, or a reason for none', () => {
  const requests = [...flatRows, ...growingRows].flatMap((row) => row.split('; '))
  const measured = new Set(requests.map((request) => request.split(' ')[0]))
  const excused = Object.values(withoutRow).flatMap((names) => names.split(/\s+/))
  assert.deepEqual([...measured, ...excused].sort(), [...commandFacts.keys()].sort())
})

test('the work of each command grows with the size of its keys no faster than in Redis', async (t) => {
  if (isLeftOut(t)) return
  const rows = [...flatRows, ...growingRows].filter((row) => wanted.test(row))
  const workerData: Order = { sizes: [smallSize, largeSize], rows, allowance }
  // Optimized code does not count all its calls. Without it, each run has the same counts.
  setFlagsFromString('--no-turbofan --no-maglev')
  t.after(() => setFlagsFromString('--turbofan --maglev'))
  // Code from the compile cache has no counters.
  const worker = new Worker(new URL('redis-worker.ts', import.meta.url), { workerData, env: {} })
  const [[small, large]] = (await once(worker, 'message')) as [[Cost[], Cost[]]]
  const problems = rows.flatMap((row, at) => {
    const [one, other] = [small[at] as Cost, large[at] as Cost]
    const growth = growingRows.includes(row) ? largeSize / smallSize : 1
    const allowed = rewritingRows.includes(row) ? rewritingAllowance : allowance
    if (process.env.ROWS !== undefined)
      t.diagnostic(`${row}: ${JSON.stringify(one)} -> ${JSON.stringify(other)}`)
    return (Object.keys(allowance) as (keyof Cost)[])
      .filter((name) => other[name] > factorMax * growth * one[name] + growth * allowed[name])
      .map((name) => `${row}: ${name} grow from ${one[name]} to ${other[name]}`)
  })
  assert.deepEqual(problems, [])
  for (const [row, name] of proofs) {
    const cost = large[rows.indexOf(row)]
    assert.ok(cost === undefined || cost[name] > largeSize, `the meter sees the ${name} of ${row}`)
  }
})
