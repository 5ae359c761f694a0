/**
 * Runs a node as several processes (`--processes`). The supervisor serves no client and has no data. It starts and restarts its
 * children, passes their use of memory around, and deletes the directory of a role process that the cluster has removed.
 *
 * It keeps no state of a switch between layouts of processes. The cluster moves the data by its ordinary rules, and the
 * directories say which processes must run. So a switch goes on after a crash at any point.
 */
import { randomUUID } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  deleteLeftOvers,
  deleteProcessDirectory,
  type FlagValues,
  givesRedisPort,
  isRedisKnownConsistent,
  mainProcessName,
  type PlannedProcess,
  type ProcessRestarts,
  planProcesses,
  processDirectory,
  processListenersOf,
  type ServerConfig,
  type ServerEnvironment,
  stopSteps,
  storedIdOf,
  storedProcesses,
} from '../../server/main/index.ts'
import { exitCode, isRestartable } from '../exit-codes.ts'
import { endWithError } from '../report-error.ts'
import { onStopRequest } from '../shared/stop-requests.ts'
import {
  childCommand,
  type FromChild,
  type MemberMessage,
  reportMs,
  type ServingMessage,
  type StartMessage,
} from './process-messages.ts'
import { requireFreePorts } from './process-ports.ts'
import { nodePolicy, type ProcessEnd, RestartedProcess } from './restarted-process.ts'

interface SupervisorOptions {
  readonly flags: FlagValues
  readonly config: ServerConfig
  readonly processFlags: NonNullable<ServerConfig['processFlags']>
  readonly environment: Pick<ServerEnvironment, 'disk' | 'logger'>
  stopping(): void
}

interface Child {
  readonly name: string
  readonly process: RestartedProcess
  /** True if it has served in any of its runs. */
  hasServed: boolean
  /** Ticks since its last report. Undefined until this run serves, because a start can block for long. */
  silentTicks: number | undefined
  memoryBytes: number
  /** Ends the wait for the current step of the stop. */
  stepEnded?: () => void
}

/** A child without a report for a minute is stuck. Ticks are counted, so that a pause of the whole machine kills nobody. */
const silentTicksMax = 60_000 / reportMs
/** The memory that a Node process needs besides its heap and buffers. A single process does not count it in its budget either. */
const overheadBytes = 64 * 1024 * 1024
/** Role processes stop first, so that they do not lose group 0 meanwhile. The main process waits this long for them. */
const headStartMsMax = 2_000
/** The limit for the steps that prepare a stop, in which a continuous backup still needs the data of the role processes. */
const stepsMsMax = 5_000

/** Resolves with the status line when the node serves. Errors, before anything is changed: `flag-invalid`, `address-in-use`. */
export async function superviseProcesses(options: SupervisorOptions): Promise<string> {
  const { flags, config, processFlags, environment } = options
  const stored = await storedProcesses(environment.disk, config)
  const plan = planProcesses(config, processFlags, { cores: availableParallelism(), stored })
  const isRedisConsistent = await isRedisKnownConsistent(environment.disk, config, stored)
  const node = { plan, secret: randomUUID(), isRedisConsistent }
  await requireFreePorts(processListenersOf({ ...node, config }))
  return await new Supervisor(options, { ...node, kind: 'start', flags }, stored).run()
}

class Supervisor {
  readonly #options: SupervisorOptions
  #start: Omit<StartMessage, 'restarts'>
  /** The role processes that had data at the start. */
  readonly #stored: readonly string[]
  readonly #children = new Map<string, Child>()
  readonly #restarts = new Map<string, ProcessRestarts>()
  readonly #ready = Promise.withResolvers<string>()
  #main: ServingMessage | undefined
  /** Changes of directories happen one after the other. */
  #changes: Promise<void> = Promise.resolve()
  #isReady = false
  #isStopping = false

  constructor(options: SupervisorOptions, start: Omit<StartMessage, 'restarts'>, stored: readonly string[]) {
    this.#options = options
    this.#start = start
    this.#stored = stored
  }

  run(): Promise<string> {
    onStopRequest(() => void this.#stop(exitCode.ok))
    setInterval(() => this.#tick(), reportMs)
    // Role processes with data start at once: after --force-new-cluster, the main process waits for them.
    for (const name of [mainProcessName, ...this.#stored]) this.#startChild(name)
    return this.#ready.promise
  }

  #startChild(name: string): void {
    const { logger } = this.#options.environment
    const process: RestartedProcess = new RestartedProcess({
      args: [childCommand, name],
      policy: nodePolicy,
      output: 'inherit',
      started: (spawned) => {
        logger.log('info', 'process-started', { name, pid: spawned.pid })
        spawned.on('error', (error) =>
          logger.log('error', 'process-not-started', { name, cause: error.message }),
        )
        spawned.on('message', (message: FromChild) => this.#hear(child, message))
        process.send({ ...this.#start, restarts: [...this.#restarts.values()] })
      },
      ended: (end) => this.#ended(child, end),
    })
    const child: Child = { name, process, hasServed: false, silentTicks: undefined, memoryBytes: 0 }
    this.#children.set(name, child)
    process.start()
  }

  #hear(child: Child, message: FromChild): void {
    if (this.#children.get(child.name) !== child) return
    if (message.kind === 'member') {
      this.#changes = this.#changes.then(() => this.#follow(message)).catch(endWithError)
    } else if (message.kind === 'memory') {
      child.memoryBytes = message.bytes
      child.silentTicks &&= 0
    } else if (message.kind === 'prepare-stop') {
      child.stepEnded?.()
    } else if (child.name === mainProcessName && message.isAlwaysWritable && this.#hasGuessedConsistent) {
      this.#restartWithRedisPort(child).catch(endWithError)
    } else {
      child.hasServed = true
      child.silentTicks = 0
      if (child.name === mainProcessName) this.#main = message
      this.#checkReady()
    }
  }

  get #hasGuessedConsistent(): boolean {
    const node = { ...this.#start, config: this.#options.config }
    const isGuess = givesRedisPort(node) && !givesRedisPort({ ...node, isRedisConsistent: false })
    return isGuess && node.isRedisConsistent === undefined && this.#main === undefined
  }

  /**
   * Restarts the main process with the Redis port, after the guess that database 0 is consistent has proved wrong. No Redis
   * process runs yet, because the main process admits them only after its `serving`.
   */
  async #restartWithRedisPort({ name, process }: Child): Promise<void> {
    this.#start = { ...this.#start, isRedisConsistent: false }
    this.#children.delete(name)
    await process.stop()
    if (!this.#isStopping) this.#startChild(name)
  }

  /** Reports the node ready when its processes serve. Without a leader, new processes cannot join and are not awaited. */
  #checkReady(): void {
    const main = this.#main
    if (main === undefined || this.#isStopping) return
    const isAwaited = ({ name, isRetired }: PlannedProcess): boolean =>
      this.#children.get(name)?.hasServed !== true &&
      !isRetired &&
      (main.hasLeader || this.#stored.includes(name))
    if (this.#start.plan.processes.some(isAwaited)) return
    this.#isReady = true
    this.#ready.resolve(main.status)
  }

  /** Deletes the role processes that the cluster has removed, and starts the wanted ones that do not run. */
  async #follow({ isAdmitting, removed }: MemberMessage): Promise<void> {
    const { config, environment } = this.#options
    const { processes } = this.#start.plan
    await deleteLeftOvers(
      config,
      processes.map(({ name }) => name),
    )
    for (const { name, isRetired } of processes) {
      // The process itself reports a damaged identity.
      const id = await storedIdOf(environment.disk, processDirectory(config, name)).catch(() => undefined)
      if (id !== undefined && removed.includes(id)) await this.#delete(name)
      if (isAdmitting && !isRetired && !this.#children.has(name) && !this.#isStopping) this.#startChild(name)
    }
  }

  async #delete(name: string): Promise<void> {
    await this.#children.get(name)?.process.stop()
    this.#children.delete(name)
    await deleteProcessDirectory(this.#options.config, name)
    this.#options.environment.logger.log('info', 'process-deleted', { name })
  }

  /**
   * Handles the exit of a child, and returns whether to restart it. A failed start ends the node, as with one process. Later,
   * only a failure of the main process can, because the other protocols must go on.
   */
  #ended(child: Child, { code, how, backoffMs }: ProcessEnd): boolean {
    const { name, hasServed } = child
    child.silentTicks = undefined
    child.memoryBytes = 0
    child.stepEnded?.()
    // Somebody has stopped this one child, or the main process is about to confirm its removal.
    const isExpected = code === exitCode.ok || (code === exitCode.removed && name !== mainProcessName)
    const isFatal =
      name === mainProcessName
        ? !isRestartable(code) || (!hasServed && code !== null)
        : !isRestartable(code) && !this.#isReady
    if (isFatal && !isExpected) void this.#stop(code ?? exitCode.failed)
    if (this.#isStopping) return false
    if (code !== exitCode.removed) this.#countRestart(name, `it ${how}`)
    const level = code === exitCode.removed ? 'info' : 'error'
    this.#options.environment.logger.log(level, 'process-ended', {
      name,
      cause: `it ${how}`,
      ...(code !== exitCode.removed && { restartInMs: backoffMs }),
    })
    return true
  }

  /** Counts a restart and sends the counts to the main process, which reports them. */
  #countRestart(process: string, cause: string): void {
    const count = (this.#restarts.get(process)?.count ?? 0) + 1
    this.#restarts.set(process, { process, count, lastMs: Date.now(), cause })
    this.#children
      .get(mainProcessName)
      ?.process.send({ kind: 'restarts', restarts: [...this.#restarts.values()] })
  }

  #tick(): void {
    const children = [...this.#children.values()]
    const totalBytes = children.reduce((sum, { memoryBytes }) => sum + memoryBytes + overheadBytes, 0)
    for (const child of children) {
      child.process.send({ kind: 'memory', otherBytes: totalBytes - child.memoryBytes })
      if (child.silentTicks === undefined || ++child.silentTicks !== silentTicksMax) continue
      this.#options.environment.logger.log('error', 'process-stuck', { name: child.name })
      child.process.kill()
    }
  }

  async #stop(code: number): Promise<void> {
    if (this.#isStopping) return
    this.#isStopping = true
    this.#options.stopping()
    const stop = (children: readonly Child[]): Promise<unknown> =>
      Promise.all(children.map((child) => child.process.stop()))
    const { backup, joinAddresses } = this.#options.config
    if (code === exitCode.ok && backup !== undefined && joinAddresses.length === 0)
      await Promise.race([this.#prepareStop(), sleep(stepsMsMax)])
    const all = [...this.#children.values()]
    await Promise.race([stop(all.filter(({ name }) => name !== mainProcessName)), sleep(headStartMsMax)])
    await Promise.all([stop(all), this.#changes])
    process.exit(code)
  }

  async #prepareStop(): Promise<void> {
    for (const step of stopSteps) {
      const serving = [...this.#children.values()].filter(({ silentTicks }) => silentTicks !== undefined)
      const steps = serving.map(
        (child) =>
          new Promise<void>((resolve) => {
            child.stepEnded = resolve
            child.process.send({ kind: 'prepare-stop', step })
          }),
      )
      await Promise.all(steps)
    }
  }
}
