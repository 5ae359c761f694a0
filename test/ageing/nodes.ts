// Three nodes with the settings of packaging/quorate.env, each on a small volume of its own.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseEnv, promisify } from 'node:util'
import { eventually, Program } from '../processes/harness.ts'
import type { Access } from './load.ts'
import { nodeNames, type Plan, shortenedSettings } from './plan.ts'

type Variables = Readonly<Record<string, string | undefined>>

const repository = join(import.meta.dirname, '../..')
/** The addresses of the recipe. */
const hosts = nodeNames.map((_, i) => `10.0.0.${i + 1}`)
/** The default on the machine of 2 GiB that the recipe asks for. */
const memoryBudget = '1536MiB'
/** On a large machine, V8 would let it grow by 150 MiB in each process, in steps at any time of the run. */
const youngGeneration = '--max-semi-space-size=8'
const deadlineMs = 180_000
export const backupPrefix = 'ageing'

/** The package, the secrets and the settings that all nodes share. */
export class Installation {
  readonly directory: string
  readonly program: string
  readonly access: Access
  readonly #variables: Variables

  /** `store` has the variables that lead to the object storage. */
  constructor(directory: string, plan: Plan, store: Variables) {
    this.directory = directory
    this.program = join(directory, 'package/bin/quorate')
    // With a copy, the checkout can change and be built during the run.
    for (const name of ['bin', 'dist', 'package.json', 'test/ageing/probe.cjs'])
      cpSync(join(repository, name), join(directory, 'package', name), { recursive: true })
    symlinkSync(join(repository, 'node_modules'), join(directory, 'package/node_modules'))
    const password = randomBytes(16).toString('hex')
    writeFileSync(join(directory, 'root-password'), randomBytes(16).toString('hex'))
    writeFileSync(join(directory, 'backup.key'), randomBytes(32).toString('hex'))
    execFileSync(process.execPath, [this.program, 'certificates', ...hosts], { cwd: directory, env: {} })
    this.access = { hosts, ca: readFileSync(join(directory, 'tls/ca.crt'), 'utf8'), user: 'shop', password }
    const recipe = readFileSync(join(repository, 'packaging/quorate.env'), 'utf8')
    this.#variables = {
      ...parseEnv(recipe.replaceAll('/etc/quorate', directory)),
      ...store,
      QUORATE_BACKUP_URL: `s3://backups/${backupPrefix}`,
      QUORATE_BACKUP_KEY_FILE: join(directory, 'backup.key'),
      QUORATE_MEMORY_BUDGET: memoryBudget,
      ...shortenedSettings(plan),
      ...plan.variables,
    }
  }

  /** The nodes share one network namespace, so each listens at its own address only. */
  variablesOf(name: string, host: string): Variables {
    const own = Object.entries(this.#variables).map(([key, value = '']) => [
      key,
      key === 'QUORATE_INITIAL_CLUSTER'
        ? value
        : value.replace(/\/\/(10\.0\.0\.1|0\.0\.0\.0):/g, `//${host}:`),
    ])
    return { ...Object.fromEntries(own), QUORATE_NAME: name, PATH: dirname(process.execPath) }
  }

  /** Runs a command of `quorate`, and resolves with its output. */
  async run(words: readonly string[], env: Variables, input = ''): Promise<string> {
    const options = { env, cwd: this.directory, timeout: 2 * deadlineMs }
    const running = promisify(execFile)(process.execPath, [this.program, ...words], options)
    running.child.stdin?.end(input)
    return (await running).stdout
  }

  asRoot(command: string, input?: string): Promise<string> {
    const endpoints = hosts.map((host) => `https://${host}:2379`)
    const login = `--endpoints=${endpoints.join()} --ca-file=tls/ca.crt --user=root --password-file=root-password`
    return this.run(`${command} ${login}`.split(' '), {}, input)
  }

  /** As docs/operate/deploy.md does. */
  async addUser(): Promise<void> {
    await this.asRoot('role add shop')
    await this.asRoot('role grant shop readwrite shop --prefix')
    await this.asRoot('user add shop --role shop', this.access.password)
    for (const resource of ['topic', 'group', 'transactional-id'])
      await this.asRoot(`acl allow shop all ${resource} shop --prefix`)
  }
}

export class AgeingNode {
  readonly name: string
  readonly host: string
  readonly volume: string
  readonly #installation: Installation
  readonly #logPath: string
  #variables: Variables
  #program: Program | undefined

  constructor(installation: Installation, name: string, volumeBytes: number, logDirectory: string) {
    this.name = name
    this.host = hosts[nodeNames.indexOf(name)] ?? ''
    this.volume = join(installation.directory, name)
    this.#installation = installation
    this.#logPath = join(logDirectory, `${name}.log`)
    this.#variables = { ...installation.variablesOf(name, this.host), QUORATE_DATA_DIR: this.dataDirectory }
    mkdirSync(this.volume)
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${volumeBytes}`, 'tmpfs', this.volume])
    execFileSync('ip', ['address', 'add', `${this.host}/32`, 'dev', 'lo'])
  }

  get dataDirectory(): string {
    return join(this.volume, 'data')
  }

  /** Of the first process. Undefined while the node is down. */
  get pid(): number | undefined {
    return this.#program?.exit === undefined ? this.#program?.pid : undefined
  }

  /** Resolves when it is ready. */
  async start(): Promise<void> {
    const { program, directory } = this.#installation
    const options = `${youngGeneration} --expose-gc --require ${directory}/package/test/ageing/probe.cjs`
    const variables = { ...this.#variables, NODE_OPTIONS: `${options} ${this.#variables.NODE_OPTIONS ?? ''}` }
    const settings = Object.entries(variables).map((pair) => pair.join('='))
    this.#program = new Program(['env', '-i', ...settings, program], { logPath: this.#logPath })
    const isOver = async (): Promise<true | undefined> =>
      this.pid === undefined || (await this.get('/readyz')).ok || undefined
    await eventually(`readiness of ${this.name}`, isOver, deadlineMs)
    assert.ok(this.pid, `${this.name} has ended: see ${this.#logPath}`)
  }

  async stop(): Promise<void> {
    this.#program?.send('SIGTERM')
    const exit = await this.#program?.ended(deadlineMs)
    assert.equal(exit?.code, 0, `${this.name} did not stop cleanly: see ${this.#logPath}`)
  }

  /** From the port for monitoring. The body is read. */
  async get(path: string): Promise<{ readonly ok: boolean; readonly text: string }> {
    const response = await fetch(`http://${this.host}:2381${path}`, { signal: AbortSignal.timeout(30_000) })
    return { ok: response.ok, text: await response.text() }
  }

  /** The first log line of each event that would call for an operator. */
  troubles(): string[] {
    const lines = readFileSync(this.#logPath, 'utf8').split('\n')
    const bad = lines.filter((line) => /"level":"error"|"event":"(disk|memory)-short"/.test(line))
    const byEvent = Map.groupBy(bad, (line) => /"event":"(.*?)"/.exec(line)?.[1])
    return Array.from(byEvent.values(), ([first = '']) => `${this.name} logged ${first.slice(0, 300)}`)
  }

  /** Replaces the data of the stopped node with the newest state of the backup, as a cluster of one. */
  async restore(): Promise<string> {
    rmSync(this.dataDirectory, { recursive: true })
    const { QUORATE_BACKUP_URL: url = '', QUORATE_INITIAL_ADVERTISE_PEER_URLS: peerUrl } = this.#variables
    this.#variables = {
      ...this.#variables,
      QUORATE_INITIAL_CLUSTER: `${this.name}=${peerUrl}`,
      QUORATE_INITIAL_CLUSTER_TOKEN: 'restored',
      QUORATE_BACKUP_URL: `${url}-restored`,
    }
    const places = ['--data-dir', this.dataDirectory, '--scratch-dir', this.#installation.directory]
    return await this.#installation.run(['backup', 'restore', url, ...places], this.#variables)
  }
}
