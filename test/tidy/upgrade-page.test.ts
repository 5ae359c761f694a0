// The manual describes today's product. What it says about older releases stands on one page.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { filesBelow } from './layers.ts'

const upgradePage = 'docs/operate/upgrade.md'
const releases = [...readFileSync('test/processes/released.ts', 'utf8').matchAll(/commit: '(\w+)'/g)].map(
  ([, commit = '']) => commit,
)

test('the upgrade page has a row for each release', () => {
  const rows = readFileSync(upgradePage, 'utf8').matchAll(/^\| (\w+) +\| \d+\.\d+\.\d+ /gm)
  assert.ok(releases.length > 0, 'no release seen')
  assert.deepEqual(
    [...rows].map(([, commit]) => commit),
    releases,
  )
})

test('no page for users but the upgrade page speaks of older releases', () => {
  const remark = new RegExp(`(?:older|earlier)\\s+release|${releases.join('|')}`, 'i')
  const pages = ['README.md', ...filesBelow('docs', '.md')].filter(
    (path) => !path.startsWith('docs/internals/'),
  )
  assert.deepEqual(
    pages.filter((path) => remark.test(readFileSync(path, 'utf8'))),
    [upgradePage],
  )
})
