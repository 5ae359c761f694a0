import assert from 'node:assert/strict'
import test from 'node:test'
import { maskNonCode, specifiersOf } from './source.ts'

test('comments, strings, templates and regular expressions are blanked, code inside templates stays', () => {
  const text = [
    'const a = 1 // Date',
    'const b = \'Date\' + "it\'s \\" Date"',
    'const c = `Date #{Date.now()} Date #{`Date #{d}`} Date`'.replaceAll('#', '$'),
    '/* Date',
    'Date */ const e = x / y / Date',
    'const f = /[/]Date/.test(x)',
  ].join('\n')
  const masked = maskNonCode(text)
  assert.equal(masked.length, text.length)
  assert.equal(masked.split('\n').length, 6)
  const dates = [...masked.matchAll(/Date/g)].map((match) => match.index)
  assert.deepEqual(dates, [text.indexOf('Date.now'), text.lastIndexOf('/ Date') + 2])
  assert.match(masked, /\$\{ *d *\}|\{d\}/)
})

test('specifiers of every form of import are found, and those in comments are not', () => {
  const text = [
    "import { a } from './a.ts'",
    "import './b.ts'",
    "export { c } from './c.ts'",
    "const d = await import('./d.ts')",
    "new Worker(new URL('./e.ts', import.meta.url))",
    'import {',
    '  f,',
    "} from './f.ts'",
    "// import { g } from './g.ts'",
    'const h = "from \'./h.ts\'"',
  ].join('\n')
  assert.deepEqual(specifiersOf(text), ['./a.ts', './b.ts', './c.ts', './d.ts', './e.ts', './f.ts'])
})
