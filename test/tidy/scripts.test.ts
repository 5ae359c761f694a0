// The npm scripts, and the commands that documents, usage texts and shell scripts give for them.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import test from 'node:test'
import { catalogue } from '../../tools/programs/catalogue.ts'
import { filesBelow } from './layers.ts'

test('every npm script and program that a file names exists', () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
  const paths = ['bench', 'docs', 'examples', 'src', 'test', 'tools']
    .flatMap((folder) => ['.md', '.sh', '.ts', '.txt'].flatMap((ending) => filesBelow(folder, ending)))
    .concat('README.md', '.ci/run')
  const command = /npm\srun\s+(?:--silent\s+)?([a-z][\w:-]*\w)(?:\s+--\s+([a-z][\w:-]*\w))?/g
  const unknown: string[] = []
  let seen = 0
  for (const path of paths) {
    for (const [text, script = '', name] of readFileSync(path, 'utf8').matchAll(command)) {
      seen++
      const names = catalogue[script]?.programs.map((program) => program.name)
      const isUnknownName = name !== undefined && names !== undefined && !names.includes(name)
      if (!(script in scripts) || isUnknownName) unknown.push(`${path}: ${text}`)
    }
  }
  assert.ok(seen > 50, `only ${seen} commands`)
  assert.deepEqual(unknown, [])
})

test('the file of every program exists', () => {
  for (const { programs } of Object.values(catalogue))
    for (const { file } of programs) assert.ok(existsSync(file), file)
})

test('--help lists the programs, and so does an unknown name, which fails', () => {
  const help = run('bench', '--help')
  assert.equal(help.status, 0)
  assert.match(help.stdout, /^ {2}redis +Quorate beside Redis/m)
  const unknown = run('bench', 'reddis')
  assert.equal(unknown.status, 2)
  assert.equal(unknown.stderr, `unknown name: reddis\n${help.stdout}`)
})

test('a program gets the options after its name, and sets the exit code', () => {
  assert.equal(run('suite', 'checkers', '--histories', '200').status, 0)
  const refused = run('suite', 'checkers', '--histories', 'many')
  assert.equal(refused.status, 2)
  assert.match(refused.stderr, /--histories/)
})

test('the tests of every simulation have names by which qualify finds their seeds', () => {
  const simulations = ['src', 'test']
    .flatMap((folder) => filesBelow(folder, '.test.ts'))
    .map((path) => ({ path, source: readFileSync(path, 'utf8') }))
    .filter(({ source }) => /env\.SIMULATION_SEED.*\.split\(/.test(source))
  assert.ok(simulations.length >= 6, `only ${simulations.length} simulations`)
  for (const { path, source } of simulations) assert.ok(/test\(`.*seed \$\{seed\}`/.test(source), path)
})

function run(...words: string[]) {
  return spawnSync(process.execPath, ['tools/programs/main.ts', ...words], { encoding: 'utf8' })
}
