// Three nodes and a place for their clients, each in a network namespace, and the faults that strike the nodes.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import {
  eventually,
  type ProcessCluster,
  type ProcessNode,
  planServers,
  runToEnd,
} from '../processes/harness.ts'
import { messageOf } from '../support/keys.ts'
import { type Laboratory, linksAround } from '../support/laboratory.ts'
import { processTree } from '../support/processes.ts'
import { command } from '../support/program.ts'
import { withRedis } from '../support/redis-client.ts'
import type { Period } from './checks.ts'
import type { Fault, Victim } from './plan.ts'

/** The programs know these ports too. */
export const kafkaPort = 9092
export const redisPort = 6379
const sentinelPort = 26379
const nodePlaces = [0, 1, 2]
export const clientPlace = 3
const settledMsMax = 120_000

export interface Strike extends Period {
  readonly fault: Fault
  readonly node: string
  /** The time in which the network held back what clients sent to the node. */
  readonly delay?: Period
}

export class Hosts {
  readonly cluster: ProcessCluster
  readonly #laboratory: Laboratory

  private constructor(cluster: ProcessCluster, laboratory: Laboratory) {
    this.cluster = cluster
    this.#laboratory = laboratory
  }

  /** The nodes are not started yet. */
  static async plan(laboratory: Laboratory, hasProcesses: boolean): Promise<Hosts> {
    const cluster = await planServers(command, {
      label: 'hangs',
      size: nodePlaces.length,
      extraFlags: ['--redis-mode=consistent', ...(hasProcesses ? ['--processes=kafka=1,redis=1'] : [])],
      places: laboratory.places.slice(0, nodePlaces.length),
    })
    for (const node of cluster.nodes)
      node.flags = [
        ...node.flags,
        `--listen-kafka-urls=kafka://${node.host}:${kafkaPort}`,
        `--listen-redis-urls=redis://${node.host}:${redisPort}`,
        `--listen-redis-sentinel-urls=redis://${node.host}:${sentinelPort}`,
      ]
    return new Hosts(cluster, laboratory)
  }

  get addresses(): string[] {
    return this.cluster.nodes.map(({ host }) => host)
  }

  /** Resolves when every node serves keys and Redis data. */
  async start(): Promise<void> {
    await this.cluster.start()
    for (const host of this.addresses) {
      const write = () => withRedis({ host, redisPort }, (redis) => redis.must('SET ready 1'))
      await eventually(`Redis at ${host}`, write, settledMsMax)
    }
  }

  async runCommand(args: readonly string[]): Promise<void> {
    const attempt = async (): Promise<true> => {
      const { code, stderr } = await runToEnd([...args, `--endpoints=${this.cluster.node(0).endpoint}`])
      // An attempt that has timed out may have created its topic.
      assert.ok(code === 0 || stderr.includes('exists'), stderr)
      return true
    }
    await eventually(args.join(' '), attempt, settledMsMax)
  }

  /** The ids of all processes. They change if one crashes, also when a supervisor restarts it. */
  pids(): number[] {
    return this.cluster.live.flatMap((node) => processTree(node.pid))
  }

  /** Resolves when the fault is over, and the network has delivered what it held back. */
  async strike(fault: Fault): Promise<Strike> {
    const node = await eventually(fault.victim, () => this.#find(fault.victim), settledMsMax)
    const times = await (fault.kind === 'hang' ? hang(node, fault) : this.#cut(node, fault))
    return { fault, node: node.name, ...times }
  }

  async #cut(node: ProcessNode, fault: Fault): Promise<Period & Pick<Strike, 'delay'>> {
    const place = this.cluster.nodes.indexOf(node)
    await this.#laboratory.drop(...linksAround(place, nodePlaces.toSpliced(place, 1)))
    const fromMs = Date.now()
    const over = fault.kind === 'freeze' ? hang(node, fault) : sleep(fault.durationMs)
    let delayedFromMs: number | undefined
    if (fault.kind !== 'cut-from-peers') {
      await sleep(fault.clientsLaterMs)
      delayedFromMs = Date.now()
      await this.#laboratory.drop(...linksAround(place, [clientPlace]))
    }
    await over
    await this.#laboratory.healAll()
    const untilMs = Date.now()
    if (delayedFromMs === undefined) return { fromMs, untilMs }
    while (await this.#holdsBytesFor(node)) await sleep(200)
    return { fromMs, untilMs, delay: { fromMs: delayedFromMs, untilMs: Date.now() } }
  }

  /** TCP doubles its pause after each loss, so bytes arrive long after a cut. That includes those of closed sockets. */
  async #holdsBytesFor({ host }: ProcessNode): Promise<boolean> {
    const [file = '', ...args] = this.#laboratory.launcherAt(clientPlace)
    const sockets = ['ss', '-Htni', 'state', 'synchronized', 'dst', host]
    return (await promisify(execFile)(file, [...args, ...sockets])).stdout.includes('backoff:')
  }

  async #find(victim: Victim): Promise<ProcessNode | undefined> {
    for (const node of this.cluster.nodes) {
      if (victim === node.name) return node
      if (victim === 'leader of keys' && (await leadsKeys(node))) return node
      if (victim === 'leader of Redis' && (await leadsRedis(node))) return node
    }
    return undefined
  }
}

async function hang(node: ProcessNode, fault: Fault): Promise<Period> {
  const pids = processTree(node.pid).filter(
    (pid) => fault.process === undefined || readProcess(pid, 'cmdline').endsWith(`\0${fault.process}\0`),
  )
  assert.ok(pids.length > 0, `${node.name} has no process ${fault.process}`)
  for (const pid of pids) process.kill(pid, 'SIGSTOP')
  const fromMs = Date.now()
  await sleep(fault.durationMs)
  for (const pid of pids) assert.match(readProcess(pid, 'status'), /^State:\s+[TD]/m)
  for (const pid of pids) process.kill(pid, 'SIGCONT')
  return { fromMs, untilMs: Date.now() }
}

function readProcess(pid: number, file: string): string {
  return readFileSync(`/proc/${pid}/${file}`, 'utf8')
}

async function leadsKeys(node: ProcessNode): Promise<boolean> {
  const status = await node.must('status', {})
  return messageOf(status.header).member_id === status.leader
}

async function leadsRedis({ host }: ProcessNode): Promise<boolean> {
  const information = await withRedis({ host, redisPort }, (redis) => redis.must('INFO replication'))
  return JSON.stringify(information).includes('raft_role:leader')
}
