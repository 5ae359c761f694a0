// Runs the `console` blocks of the manual: a line behind "$ " is a command, and the lines below it are its output.
// In that output, "..." stands for a part of a line, and a line "..." for any number of lines.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { command } from '../support/program.ts'
import { compileCache, Program, temporaryDirectory } from './harness.ts'

const commandMs = 30_000

/** A command of a `console` block, and the output that the page shows for it. */
export interface Example {
  readonly line: string
  readonly shown: string
}

export interface Terminal {
  readonly program: Program
  /** What the program has printed so far. */
  output(): string
}

/** A shell in an empty directory, in which `quorate` is the program under test. */
export class ManualShell {
  readonly directory: string
  readonly #ports: Readonly<Record<string, number>>
  #exports = ''
  #terminalCount = 0

  /** `ports` maps each port that the manual names to the one that the test uses instead. */
  constructor(t: TestContext, ports: Readonly<Record<string, number>>) {
    this.directory = temporaryDirectory(t)
    this.#ports = ports
    writeFileSync(join(this.directory, 'quorate'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
  }

  /** Returns standard output and standard error together. A script that begins with `export` also applies to later ones. */
  run(script: string): string {
    if (script.startsWith('export ')) this.#exports += `${script}\n`
    const { stdout, error } = spawnSync('sh', ['-c', `exec 2>&1\n${this.#exports}${script}`], {
      cwd: this.directory,
      env: this.#environment(),
      stdio: ['ignore', 'pipe', 'ignore'],
      encoding: 'utf8',
      timeout: commandMs,
    })
    assert.ok(error === undefined, `$ ${script}\n${stdout}${error}`)
    return stdout
  }

  /** Starts a script that keeps running, as in another terminal. The caller kills it. */
  start(script: string): Terminal {
    const logPath = join(this.directory, `terminal-${++this.#terminalCount}.log`)
    const variables = Object.entries(this.#environment()).map(([name, value]) => `${name}=${value}`)
    const shell = ['sh', '-c', `cd "$0"\n${this.#exports}${script}`, this.directory]
    return {
      program: new Program(['env', '-i', ...variables, ...shell], { logPath }),
      output: () => readFileSync(logPath, 'utf8'),
    }
  }

  /** Runs the examples of a page in their order, asserts that each prints what the page shows, and returns their outputs. */
  follow(page: string): string[] {
    const examples = codeBlocks(page, 'console').flatMap((block) => examplesIn(this.#withTestPorts(block)))
    assert.ok(examples.length > 0, 'the page has no examples')
    return examples.map((example) => assertShown(example, this.run(example.line)))
  }

  #environment(): Record<string, string> {
    return {
      PATH: `${this.directory}:${process.env.PATH}`,
      HOME: this.directory,
      NODE_COMPILE_CACHE: compileCache,
      QUORATE_ENDPOINTS: this.#withTestPorts('127.0.0.1:2379'),
    }
  }

  #withTestPorts(text: string): string {
    return text.replace(/(?<=127\.0\.0\.1:)\d+/g, (port) =>
      String(this.#ports[port] ?? assert.fail(`the test has no server for port ${port}`)),
    )
  }
}

export function codeBlocks(page: string, language: string): string[] {
  return [...page.matchAll(/^```(\w*)\n(.*?)^```/gms)]
    .filter(([, name]) => name === language)
    .map(([, , code = '']) => code)
}

export function examplesIn(block: string): Example[] {
  const [, ...examples] = block.split(/^\$ /m)
  return examples.map((example) => {
    const end = example.indexOf('\n')
    return { line: example.slice(0, end), shown: example.slice(end + 1) }
  })
}

/** Asserts that `output` is what the page shows, and returns it as a terminal would display it. */
export function assertShown({ line, shown }: Example, output: string): string {
  // Terminals begin a new line after a value without one.
  const printed = output.replace(/(?<=.)$/, '\n')
  assert.match(printed, patternOf(shown), `$ ${line}\n${printed}but the manual shows:\n${shown}`)
  return printed
}

function patternOf(shown: string): RegExp {
  const literal = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  const lines = shown
    .split(/(?<=\n)/)
    .map((line) => (line === '...\n' ? '(?:.*\n)*' : line.split('...').map(literal).join('.*')))
  return new RegExp(`^${lines.join('')}$`)
}
