// Checks that the catalogue of mutants still fits the code. `npm run mutants` runs the checks on the bugs themselves.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import test from 'node:test'
import { plant, readMutants, readRows } from '../tools/mutants/catalogue.ts'
import { orderSteps, parseRecord, type Step } from '../tools/mutants/order.ts'
import { fullReport } from '../tools/mutants/report.ts'

const mutants = readMutants()
const rows = readRows()

test('each mutant fits its file exactly once and leaves valid syntax', () => {
  assert.ok(mutants.length >= 40, `${mutants.length} mutants`)
  for (const mutant of mutants) {
    const text = readFileSync(mutant.file, 'utf8')
    const planted = plant(mutant, text)
    assert.notEqual(planted, text, mutant.name)
    stripTypeScriptTypes(planted)
  }
})

test('a mutant whose search text is missing or ambiguous is rejected', () => {
  const mutant = { name: 'm', file: 'f', search: 'a', replace: 'b' }
  assert.throws(() => plant(mutant, 'xyz'), /found 0 times/)
  assert.throws(() => plant(mutant, 'aya'), /found 2 times/)
  assert.equal(plant(mutant, 'xay'), 'xby')
})

test('every known mistake has a mutant or a reason why not, and every mutant names a known mistake', () => {
  const named = new Set(mutants.flatMap((mutant) => mutant.rows))
  for (const { id, reason } of rows) assert.ok(named.has(id) !== (reason !== undefined), id)
  for (const id of named)
    assert.ok(
      rows.some((row) => row.id === id),
      id,
    )
})

const files = { own: ['src/a/x.test.ts', 'src/a/y.test.ts'], others: ['src/b/z.test.ts'] }
const seeds: Step = { by: 'simulator' }
const noticed = { seed: 7, promise: 'reads are not stale' }

test('for a bug without a record, the tests of its module run first, then the standard seeds, then all other tests', () => {
  const tests = [files.own, files.others].map((some): Step => ({ by: 'tests', files: some }))
  assert.deepEqual(orderSteps('tests', {}, files, false), [tests[0], seeds, tests[1]])
  assert.deepEqual(orderSteps('simulator', {}, files, false), [seeds, ...tests])
})

test('the check that noticed a bug in the last run goes first, and no test file runs twice', () => {
  const before = { tests: 'src/b/z.test.ts: a: b', simulator: { simulatedSeconds: 90, noticed } }
  const first: Step = { by: 'tests', files: ['src/b/z.test.ts'] }
  const seed: Step = { by: 'simulator', only: 7 }
  const rest: Step[] = [files.own, []].map((some) => ({ by: 'tests', files: some }))
  assert.deepEqual(orderSteps('tests', before, files, false), [first, seed, rest[0], seeds, rest[1]])
  assert.deepEqual(orderSteps('simulator', before, files, false), [seed, first, seeds, ...rest])
  assert.deepEqual(orderSteps('tests', before, files, true), [seeds, first, ...rest])
})

test('the file with the test that a new bug expects to fail goes first, also in another module', () => {
  const steps = orderSteps('tests', {}, { ...files, expected: files.others }, false)
  const [first, own, others] = [files.others, files.own, []].map(
    (some): Step => ({ by: 'tests', files: some }),
  )
  assert.deepEqual(steps, [first, own, seeds, others])
})

test('a record of a deleted test file, or of seeds that noticed nothing, does not change the order', () => {
  const before = { tests: 'src/a/gone.test.ts: a', simulator: { simulatedSeconds: 1600 } }
  assert.deepEqual(orderSteps('tests', before, files, false), orderSteps('tests', {}, files, false))
})

test('a record is read as it was written, and an invalid record is rejected', () => {
  const record = { m: { tests: 'f: name', simulator: { simulatedSeconds: 12, noticed } } }
  assert.deepEqual(parseRecord(JSON.stringify(record)), record)
  for (const text of ['[', '3', 'null', '{"m":null}', '{"m":{"tests":"name"}}', '{"m":{"simulator":{}}}'])
    assert.throws(() => parseRecord(text), text)
})

test('the report names the check that noticed each bug, and the reason for a mistake without one', () => {
  const [mutant] = mutants
  assert.ok(mutant !== undefined)
  const [id = ''] = mutant.rows
  const known = { id, text: 'a mistake', reason: undefined }
  const record = { [mutant.name]: { tests: 'f: a | b', simulator: { simulatedSeconds: 12, noticed } } }
  const text = fullReport([known, { id: 'x', text: 'another', reason: 'no such code' }], [mutant], record)
  assert.match(text, /^1 of 1 mutants are noticed/)
  const row = `| ${id} | a mistake | ${mutant.name} | f: a \\| b | reads are not stale: seed 7, 12 s |`
  assert.ok(text.includes(row), text)
  assert.ok(text.endsWith('| x | another | none: no such code | | |'), text)
})

test('every page about a pattern names a mutant that exists', () => {
  for (const page of readdirSync('docs/patterns').filter((name) => name.endsWith('.md'))) {
    const text = readFileSync(`docs/patterns/${page}`, 'utf8')
    const name = /(?:--only |The mutant\s+`)([\w-]+)/.exec(text)?.[1]
    assert.ok(
      mutants.some((mutant) => mutant.name === name),
      `${page}: ${name}`,
    )
  }
})
