// Follows docs/tutorial.md as a reader does: it saves the programs, runs the commands, and compares their output with the page.
// A block after "Save this as `NAME`" is a file. A command after "a new terminal" keeps running.
// The gate runs it in the stage `package`, against the installed package.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { present } from '../src/base/util/index.ts'
import { eventually, temporaryDirectory } from './processes/harness.ts'
import {
  assertShown,
  type Example,
  examplesIn,
  ManualShell,
  type Terminal,
} from './processes/manual-shell.ts'
import { entryUrl, installedPackage } from './support/package.ts'
import { freePorts } from './support/ports.ts'
import { parentOf, processTree } from './support/processes.ts'
import { program } from './support/program.ts'
import { isLeftOut } from './support/slow.ts'

/** The default ports of `quorate cluster`, by the flag that replaces them. With these flags it opens no others. */
const clusterPorts = [
  { flag: 'listen-client-urls', scheme: 'http', ports: [2379, 22379, 32379] },
  { flag: 'listen-peer-urls', scheme: 'http', ports: [2380, 22380, 32380] },
  { flag: 'listen-kafka-urls', scheme: 'kafka', ports: [9092, 19092, 29092] },
  { flag: 'listen-redis-urls', scheme: 'redis', ports: [6379, 16379, 26379] },
]
const shopPort = 8000
const patienceMs = 60_000
const paragraphAndBlock = /((?:^.+\n)+)\n```(\w*)\n((?:.*\n)*?)```/gm

test('the tutorial prints what the page shows, also while the killed leader stays down', async (t) => {
  if (isLeftOut(t)) return
  const named = [shopPort, ...clusterPorts.flatMap(({ ports }) => ports)]
  const free = await freePorts(named.length)
  const ports = Object.fromEntries(named.map((port, i) => [port, present(free[i], 'a port is free')]))
  const flags = clusterPorts.map(
    ({ flag, scheme, ports: own }) =>
      `--${flag}=${own.map((port) => `${scheme}://127.0.0.1:${ports[port]}`)}`,
  )
  const page = readFileSync(join(installedPackage ?? '.', 'docs/tutorial.md'), 'utf8')
    .replace(/(?<=127\.0\.0\.1:|listen\()\d+/g, (port) => `${present(ports[port], 'the port is known')}`)
    .replace('$ npx quorate cluster', `$& ${flags.join(' ')}`)
    .replace('$ npm install CLONE', `$ npm install ${installedPackage ?? packageOfSources(t)}`)

  await using reader = new Reader(new ManualShell(t, ports))
  for (const [, paragraph = '', language, code = ''] of page.matchAll(paragraphAndBlock))
    await reader.follow(paragraph.replaceAll('\n', ' '), language, code)
  await reader.awaitKilledNode()
})

class Reader {
  readonly #shell: ManualShell
  /** The first one runs the cluster. */
  readonly #terminals: Terminal[] = []
  #lastOutput = ''
  #killed: { readonly name: string; readonly supervisor: number } | undefined

  constructor(shell: ManualShell) {
    this.#shell = shell
    shell.run('export npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false')
  }

  async follow(paragraph: string, language: string | undefined, code: string): Promise<void> {
    const [, file] = /Save this as `(.+?)`/.exec(paragraph) ?? []
    if (file !== undefined) return writeFileSync(join(this.#shell.directory, file), code)
    assert.equal(language, 'console', `neither a file nor commands:\n${code}`)
    for (const example of examplesIn(code))
      await (paragraph.includes('a new terminal') ? this.#start(example) : this.#run(example))
  }

  /** Lets `quorate cluster` restart the node. */
  async awaitKilledNode(): Promise<void> {
    const { name, supervisor } = present(this.#killed, 'the tutorial kills a node')
    process.kill(supervisor, 'SIGCONT')
    const story = new RegExp(`${name} was killed by SIGKILL.*${name} is back`, 's')
    await eventually('restart', () => story.exec(this.#cluster.output()) ?? undefined, patienceMs)
    for (const { program, output } of this.#terminals) assert.equal(program.exit, undefined, output())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { program } of this.#terminals) program.kill()
    await Promise.all(this.#terminals.map(({ program }) => program.ended()))
  }

  get #cluster(): Terminal {
    return present(this.#terminals[0], 'the cluster has started')
  }

  async #start(example: Example): Promise<void> {
    const terminal = this.#shell.start(example.line)
    this.#terminals.push(terminal)
    await eventually(`output of ${example.line}`, () => assertShown(example, terminal.output()), patienceMs)
  }

  async #run(example: Example): Promise<void> {
    const line = example.line.replace(/\bPID\b/, () => `${this.#prepareKill()}`)
    const run = (): string => assertShown(example, this.#shell.run(line))
    // Only the worker's results may come later. Every other command must be right at once.
    this.#lastOutput = line.includes('/invoices/') ? await eventually('invoice', run, patienceMs) : run()
  }

  /**
   * Returns the pid of the leader that the previous command has shown. Pauses `quorate cluster`, which would restart that node at
   * once: the rest of the tutorial must work with the two others.
   */
  #prepareKill(): number {
    const name = present(/^(n\d) .* leader /m.exec(this.#lastOutput)?.[1], 'the status shows a leader')
    const pid = Number(
      new RegExp(`${name} serves on \\S+ \\(pid (\\d+)\\)`).exec(this.#cluster.output())?.[1],
    )
    assert.ok(processTree(this.#cluster.program.pid).includes(pid), `no pid of ${name} is shown`)
    const supervisor = present(parentOf(pid), 'the node runs')
    process.kill(supervisor, 'SIGSTOP')
    this.#killed = { name, supervisor }
    return pid
  }
}

/** Writes a package that forwards to the sources and to the program under test. Installing the clone would build it again. */
function packageOfSources(t: TestContext): string {
  const directory = temporaryDirectory(t)
  const manifest = { name: 'quorate', version: '0.0.0', exports: './index.mjs', bin: 'command' }
  writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest))
  writeFileSync(join(directory, 'index.mjs'), `export * from '${entryUrl('index')}'\n`)
  const command = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`
  writeFileSync(join(directory, 'command'), command, { mode: 0o755 })
  return directory
}
