import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { printJson, printTable } from './output.ts'

function printed(t: TestContext, print: () => void): string {
  let text = ''
  const { mock } = t.mock.method(process.stdout, 'write', (part: string) => {
    text += part
    return true
  })
  print()
  mock.restore()
  return text
}

test('names of other clients cannot change the terminal', (t) => {
  const name = 'red\u001b[31m\u009b1m'
  const table = printed(t, () => printTable(['GROUP', 'LAG'], [[name, 1]]))
  assert.equal(table.split('\n')[1], 'red\\u{1b}[31m\\u{9b}1m    1')
  const json = printed(t, () => printJson({ name }))
  assert.match(json, /^[ -~]+\n$/)
  assert.deepEqual(JSON.parse(json), { name })
})
