import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import test from 'node:test'
import { isQuorateError } from '../base/util/index.ts'
import { completionScript } from './completion.ts'

const helpTexts = new Map([
  ['', 'Usage:\n  quorate [flags]\n\n  --name NAME\n  --data-dir PATH\n'],
  ['get', '  quorate get KEY\n  --prefix\n  --json\n'],
  [
    'topic',
    '  quorate topic list\n  quorate topic create NAME [--partitions N]\n  quorate topic delete NAME\n',
  ],
])

/** The completions that bash offers for the last word of a line. */
function complete(...words: readonly string[]): string[] {
  const script = `${completionScript('bash', helpTexts)}
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _quorate; printf '%s\\n' "\${COMPREPLY[@]}"`
  const { stdout, stderr } = spawnSync('bash', ['-c', script, 'bash', ...words], { encoding: 'utf8' })
  assert.equal(stderr, '')
  return stdout.split('\n').filter((word) => word !== '')
}

test('bash completes commands, their second words, and their flags', () => {
  assert.deepEqual(complete('quorate', ''), ['get', 'topic'])
  assert.deepEqual(complete('quorate', 't'), ['topic'])
  assert.deepEqual(complete('quorate', '--d'), ['--data-dir'])
  assert.deepEqual(complete('quorate', 'topic', ''), ['list', 'create', 'delete'])
  assert.deepEqual(complete('quorate', 'topic', 'create', 'orders', '--p'), ['--partitions'])
  assert.deepEqual(complete('quorate', 'topic', 'create', ''), [])
  assert.deepEqual(complete('quorate', 'get', '--'), ['--prefix', '--json'])
  assert.deepEqual(complete('quorate', 'get', 'key', ''), [])
})

test('fish gets the same commands and flags', () => {
  const lines = completionScript('fish', helpTexts).split('\n')
  assert.ok(lines.includes("complete -c quorate -n __fish_use_subcommand -f -a 'get topic'"))
  assert.ok(lines.includes("complete -c quorate -n '__fish_seen_subcommand_from get' -l prefix"))
})

test('another shell is refused with the known ones', () => {
  assert.throws(
    () => completionScript('tcsh', helpTexts),
    (error) => isQuorateError(error, 'flag-invalid') && /bash, zsh or fish/.test(error.message),
  )
})
