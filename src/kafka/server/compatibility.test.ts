// docs/reference/compatibility/kafka.md says what the code does.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import test from 'node:test'
import { servedApis } from './handlers/served-apis.ts'
import { groupSettings } from './settings/group-configuration.ts'
import { topicSettings } from './settings/topic-configuration.ts'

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

test('the page lists the requests with the versions that are served, and each has a case', () => {
  const served = [...servedApis.values()].sort((left, right) => left.key - right.key)
  assert.deepEqual(
    rowsBelow('Requests').map((row) => row.slice(0, 2)),
    served.map(({ name, versionMin, versionMax }) => [name, `${versionMin}-${versionMax}`]),
  )
  const folder = 'src/kafka/server/testdata'
  const cases = readdirSync(folder)
    .filter((file) => file.endsWith('.txt'))
    .map((file) => readFileSync(`${folder}/${file}`, 'utf8'))
    .join('\n')
  for (const { name } of served) assert.ok(new RegExp(`^\\w+ ${name} v\\d`, 'm').test(cases), name)
})

test('the page lists the configuration of topics', () => {
  for (const [words, hasEffect] of [
    ['These have an effect:', true],
    ['These are only stored and shown:', false],
  ] as const) {
    const list = page.split(words)[1]?.split('\n\n')[0] ?? ''
    assert.deepEqual(
      [...list.matchAll(/`(.*?)`/g)].map(([, name]) => name),
      [...topicSettings].filter(([, setting]) => setting.hasEffect === hasEffect).map(([name]) => name),
    )
  }
})

test('the page lists the configuration of groups', () => {
  assert.deepEqual(
    rowsBelow('Configuration of groups').map(([name, defaultValue]) => [name, defaultValue]),
    [...groupSettings].map(([name, { defaultValue = '' }]) => [name, defaultValue]),
  )
})
