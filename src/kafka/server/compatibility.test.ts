// docs/reference/compatibility/kafka.md says what the code does.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import test from 'node:test'
import { groupSettings } from './group-configuration.ts'
import { servedApis } from './served-apis.ts'
import { topicSettings } from './topic-configuration.ts'

const page = readFileSync('docs/reference/compatibility/kafka.md', 'utf8')

/** The rows of the table below a heading, as cells. */
function rowsBelow(heading: string): string[][] {
  const section = page.split('\n## ').find((part) => part.startsWith(heading)) ?? ''
  const rows = section.split('\n').filter((line) => line.startsWith('|'))
  return rows.slice(2).map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  )
}

test('the page lists the requests with the versions that are served', () => {
  const rows = rowsBelow('Requests')
  const served = [...servedApis.values()]
    .sort((left, right) => left.key - right.key)
    .map(({ key, name, versionMin, versionMax }) => [`${key}`, name, `${versionMin}-${versionMax}`])
  assert.deepEqual(
    rows.filter(([, , versions]) => versions !== '').map((row) => row.slice(0, 3)),
    served,
  )
  for (const [, name, versions, state = '', tests = ''] of rows) {
    assert.equal(state.startsWith('yes'), versions !== '', `${name}: ${state}`)
    if (versions === '') continue
    assert.notEqual(tests, '', `${name} has a test`)
    for (const file of tests.split(' ')) {
      const path = `src/kafka/server/testdata/${file}.txt`
      assert.ok(existsSync(path), `${path} exists`)
      assert.match(readFileSync(path, 'utf8'), new RegExp(`^\\w+ ${name} v\\d`, 'm'), `${path} has ${name}`)
    }
  }
})

test('the page lists the configuration of topics', () => {
  assert.deepEqual(
    rowsBelow('Configuration of topics').map(([name, effect]) => [name, effect]),
    [...topicSettings].map(([name, { hasEffect }]) => [name, hasEffect ? 'yes' : 'stored']),
  )
})

test('the page lists the configuration of groups', () => {
  assert.deepEqual(
    rowsBelow('Configuration of groups').map(([name, defaultValue]) => [name, defaultValue]),
    [...groupSettings].map(([name, { defaultValue = '' }]) => [name, defaultValue]),
  )
})
