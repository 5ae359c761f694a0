// Checks that the catalogue of mutants still fits the code. `npm run mutants` runs the checks on the bugs themselves.
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test from 'node:test'
import { type Mutant, plant, readMutants, readRows } from '../tools/mutants/catalogue.ts'
import type { Check } from '../tools/mutants/checks.ts'
import { judge } from '../tools/mutants/judge.ts'
import { allChecks, likelyChecks, parseRecord, readRecord } from '../tools/mutants/order.ts'
import { fullReport } from '../tools/mutants/report.ts'
import { testFilesOf } from '../tools/mutants/test-files.ts'
import type { Tree } from '../tools/mutants/tree.ts'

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

test('each mutant without a recorded test expects a name that stands in a test file', () => {
  const record = readRecord()
  const unrecorded = mutants.filter(({ by, name }) => by === 'tests' && record[name]?.tests === undefined)
  const withoutTest = unrecorded.filter((mutant) => testFilesOf(mutant).expected.length === 0)
  assert.deepEqual(
    withoutTest.map(({ name }) => name),
    [],
  )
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

const files = { own: ['src/a/x.test.ts'], others: ['src/b/z.test.ts'], expected: ['src/a/x.test.ts'] }
const noticed = { seed: 7, promise: 'reads are not stale' }

function quickThenThorough(file: string, name: string): Check[] {
  return [false, true].map((isThorough) => ({ by: 'tests', file, name, isThorough }))
}

test('a bug first meets the test of the last run, then the expected test, then the seed of the last run', () => {
  const before = { tests: 'src/b/z.test.ts: a: b', simulator: { simulatedSeconds: 90, noticed } }
  assert.deepEqual(likelyChecks({ by: 'tests', expect: 'c', sweep: [] }, before, files), [
    ...quickThenThorough('src/b/z.test.ts', 'a: b'),
    ...quickThenThorough('src/a/x.test.ts', 'c'),
    { by: 'simulator', seed: 7 },
  ])
})

test('a record of a deleted test file, or of seeds that noticed nothing, adds no check', () => {
  const before = { tests: 'src/a/gone.test.ts: a', simulator: { simulatedSeconds: 1600 } }
  assert.deepEqual(likelyChecks({ by: 'simulator', expect: 'c', sweep: [] }, before, files), [])
})

test('a bug that remains meets the tests of its module, the standard seeds and all other tests', () => {
  const orderOf = (checks: Check[]): string[] =>
    checks.map((check) => ('file' in check ? check.file : check.by))
  assert.deepEqual(orderOf(allChecks('tests', files)), [...files.own, 'simulator', ...files.others])
  assert.deepEqual(orderOf(allChecks('simulator', files)), ['simulator', ...files.own, ...files.others])
})

test('a test notices a bug only if it fails with it, twice, and passes without it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-judge-'))
  t.after(() => rmSync(directory, { recursive: true }))
  symlinkSync(resolve('tools'), join(directory, 'tools'))
  writeFileSync(
    join(directory, 'x.test.mjs'),
    `import { ok } from 'node:assert'
    import { existsSync, mkdirSync } from 'node:fs'
    import test from 'node:test'
    test('always fails', () => ok(false))
    test('fails once', () => ok(mkdirSync('failed', { recursive: true }) === undefined))
    test('notices (the bug)', (t) => t.test('in a subtest', () => ok(!existsSync('bug'))))`,
  )
  const tree: Tree = {
    directory,
    env: {},
    withBug: (_, work) => {
      writeFileSync(join(directory, 'bug'), '')
      return work().finally(() => rmSync(join(directory, 'bug')))
    },
  }
  const checks = ['always', 'once', '(the bug)'].map(
    (name): Check => ({ by: 'tests', file: 'x.test.mjs', name, isThorough: false }),
  )
  const outcome = await judge(tree, mutants[0] as Mutant, checks, {})
  assert.deepEqual(
    [outcome.verdict, outcome.noticed],
    ['noticed', { tests: 'x.test.mjs: notices (the bug)' }],
  )
  assert.match(
    outcome.remarks.join(),
    /without the bug: x.test.mjs: always fails.*only once: x.test.mjs: fails once/s,
  )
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
