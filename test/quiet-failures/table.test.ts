import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { markdownOf } from '../../bench/table.ts'
import { assertGenerated } from '../support/generated.ts'
import { rounds } from './table.ts'

test('the manual shows each quiet failure with its signals', () => {
  const code = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(', ')
  const rows = rounds
    .flat()
    .map(({ failure, probe, alerts, findings }) => [
      failure,
      code(probe?.slice(1) ?? []),
      code(Object.keys(alerts)),
      code(Object.keys(findings)),
    ])
  assertGenerated(
    'docs/operate/monitoring.md',
    markdownOf(['failure', 'failing probe', 'alert', 'finding'], rows),
  )
})

test('the alerts of the table are shipped', () => {
  const rules = readFileSync('packaging/monitoring/alerts.yaml', 'utf8')
  for (const name of rounds.flat().flatMap(({ alerts }) => Object.keys(alerts)))
    assert.ok(rules.includes(`alert: Quorate${name}\n`), name)
})
