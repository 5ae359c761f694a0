// Runs the cases in testdata/*.txt. A command has environment variables, then `quorate` and its arguments. The output has the
// settings that differ from the defaults, or the error. `known` prints the flags that do not exist.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import test from 'node:test'
import { markdownOf } from '../../../bench/table.ts'
import { assertGenerated, cellOf } from '../../../test/support/generated.ts'
import { type CaseCommand, runTestdata } from '../../../test/support/testdata.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { type EtcdFlag, etcdFlags } from './etcd-flags.ts'
import { flagSpecs } from './flag-table.ts'
import { configFromFlags, flagHelp, parseFlags, type ServerConfig } from './index.ts'

const defaults = configFromFlags(parseFlags([], {}))

runTestdata('src/server/config/testdata', () => (command) => {
  const [first, ...rest] = wordsOf(command)
  if (first === 'known') return rest.filter((name) => !isKnown(name)).join(' ')
  const words = [first ?? '', ...rest]
  const program = words.indexOf('quorate')
  assert.ok(program >= 0, `line ${command.line} runs no quorate`)
  try {
    return differences(
      configFromFlags(parseFlags(words.slice(program + 1), variablesOf(words.slice(0, program)))),
    )
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return `${error.code}:\n${error.message}`
  }
})

test('each flag begins a line of the help text, where tools look for it', () => {
  assert.match(flagHelp(), /^\s*--unsafe-no-fsync\b/m)
  assert.match(flagHelp(), /^\s*--data-dir PATH$/m)
})

test('the manual lists every flag with its default and its meaning', () => {
  const sections = [...Map.groupBy(flagSpecs, ({ section }) => section)].map(([section, specs]) => {
    const rows = specs.map(({ name, value, fallback, help }) => [
      value === undefined ? `\`--${name}\`` : `\`--${name} ${value}\``,
      fallback === '' ? '' : `\`${fallback}\``,
      help.replace(/--[a-z][a-z\d-]*|\*/g, '`$&`'),
    ])
    return `### ${section}\n\n${markdownOf(
      ['flag', 'default', 'meaning'],
      rows.map((row) => row.map(cellOf)),
    )}`
  })
  assertGenerated('docs/reference/flags.md', sections.join('\n\n'))
})

test('the manual names every flag of etcd that refuses a value', () => {
  const manual = readFileSync('docs/reference/flags.md', 'utf8')
  const values = ['true', 'false', '', '0', '7', '1s', '10m', 'x']
  const refuses = ({ isSwitch, accepts }: EtcdFlag): boolean =>
    !(isSwitch ? ['true', 'false'] : values).every(accepts)
  const missing = etcdFlags.filter(
    (flag) => !flag.isOptional && refuses(flag) && !manual.includes(`--${flag.name}\``),
  )
  assert.deepEqual(missing, [])
})

/** Splits words like a shell, with "double quotes" around spaces. */
function wordsOf({ name, args }: CaseCommand): string[] {
  const words = [name, ...args].join(' ').match(/(?:[^\s"]|"[^"]*")+/g) ?? []
  return words.map((word) => word.replaceAll('"', ''))
}

function variablesOf(words: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    words.map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]),
  )
}

function isKnown(name: string): boolean {
  try {
    parseFlags([`--${name}=x`], {})
    return true
  } catch (error) {
    return !isQuorateError(error, 'flag-unknown')
  }
}

function differences(config: ServerConfig): string {
  const text = (value: unknown): string => JSON.stringify(value instanceof Map ? [...value] : value)
  return Object.entries(config)
    .filter(([name, value]) => text(value) !== text(defaults[name as keyof ServerConfig]))
    .map(([name, value]) => `${name} ${text(value)}`)
    .join('\n')
}
