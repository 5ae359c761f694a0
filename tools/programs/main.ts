// Runs a program of the catalogue by its name: `npm run bench|suite|tool -- NAME [options]`.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { catalogue, type Program } from './catalogue.ts'

const [script = '', ...words] = process.argv.slice(2)
const { programs, defaultName } = catalogue[script] ?? assert.fail(`no catalogue for "${script}"`)
const [first] = words
const isNamed = first !== undefined && !first.startsWith('-')
const name = isNamed ? first : defaultName
const chosen = programs.find((program) => program.name === name)

if (first === '--help' || first === '-h') console.log(usage())
else if (chosen !== undefined) await run(chosen, isNamed ? words.slice(1) : words)
else {
  console.error(isNamed ? `unknown name: ${name}\n${usage()}` : usage())
  process.exitCode = 2
}

async function run(program: Program, options: string[]): Promise<void> {
  if (program.needsBuild) {
    const { status } = spawnSync(process.execPath, ['tools/build.mjs'], { stdio: 'inherit' })
    if (status !== 0) process.exit(status ?? 1)
  }
  if (program.runsBundle) process.env.TEST_PROGRAM = resolve('dist/quorate.cjs')
  // The program runs in this process, so it receives the signals and sets the exit code itself.
  const path = resolve(program.file)
  process.argv = [process.execPath, path, ...options]
  await import(pathToFileURL(path).href)
}

function usage(): string {
  const width = Math.max(...programs.map((program) => program.name.length))
  const lines = programs.map((program) => `  ${program.name.padEnd(width)}  ${program.summary}`)
  return [`npm run ${script} -- NAME [options]`, ...lines].join('\n')
}
