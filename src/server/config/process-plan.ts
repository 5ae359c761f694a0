/** Which role processes a node runs. No I/O: the supervisor tells what the machine and the data directory have. */
import { QuorateError } from '../../base/util/index.ts'
import { parseAddress } from '../../replication/groups/index.ts'
import { isWildcard } from '../wiring/index.ts'
import { budgetBytesMin } from './budget-config.ts'
import type { ServerConfig } from './config.ts'
import { type ProcessFlags, type ProcessRole, processCountMax, processRoles } from './process-flags.ts'

export interface PlannedProcess {
  /** Such as `kafka-1`. It is also the name of its directory. */
  readonly name: string
  readonly role: ProcessRole
  /** The process's ports are derived from this number. It depends only on the name, so that no other process gets them. */
  readonly number: number
  /** The process has data but is not wanted. It runs until its replicas have moved away. */
  readonly isRetired: boolean
}

export interface ProcessPlan {
  /** Without the main process. */
  readonly processes: readonly PlannedProcess[]
  readonly portStep: number
}

interface MachineFacts {
  readonly cores: number
  /** The names of the role processes that have data. */
  readonly stored: readonly string[]
}

/** A busy process needs further cores for its disk, its garbage collector and the kernel, and the other roles need theirs. */
const coresPerProcess = 4
const automaticCountMax = 4
/** `auto` adds further processes of a role only while each has this much of the memory budget. */
const ampleMemoryBytes = 1024 * 1024 * 1024
const mebibyte = 1024 * 1024

/** Error `flag-invalid`. */
export function planProcesses(config: ServerConfig, flags: ProcessFlags, machine: MachineFacts): ProcessPlan {
  const processes = processRoles.flatMap((role) => {
    const count = flags.counts[role] ?? automaticCount(config, role, machine)
    if (count > 0 && !hasRole(config, role))
      throw refusal(`this node lacks the role ${role}: add it to --roles, or set ${role}=0`)
    return processesOf(role).flatMap(({ name, number }, at) =>
      at < count || machine.stored.includes(name) ? [{ name, role, number, isRetired: at >= count }] : [],
    )
  })
  if (config.joinAddresses.length > 0 && config.roles === undefined)
    throw refusal('with --join, it needs --roles')
  if (processes.length > 0) requirePeerAddress(config)
  requireMemory(config, processes)
  return { processes, portStep: flags.portStep }
}

/** Whether a role process can have this name. */
export function isProcessName(name: string): boolean {
  return processRoles.some((role) => processesOf(role).some((known) => known.name === name))
}

function processesOf(role: ProcessRole): Pick<PlannedProcess, 'name' | 'number'>[] {
  return Array.from({ length: processCountMax }, (_, at) => ({
    name: `${role}-${at + 1}`,
    number: processRoles.length * at + processRoles.indexOf(role) + 1,
  }))
}

/** Returns the count for `auto`. It is never below what the directory has, so that a smaller machine moves no data. */
function automaticCount(config: ServerConfig, role: ProcessRole, { cores, stored }: MachineFacts): number {
  if (!hasRole(config, role)) return 0
  const storedCount = 1 + processesOf(role).findLastIndex(({ name }) => stored.includes(name))
  // The consistent databases are one group, so only Redis Cluster can use a second process.
  const canSpread = role === 'kafka' ? config.kafkaAddresses.length > 0 : config.redisCluster !== undefined
  if (!canSpread) return Math.max(storedCount, Number(role === 'redis' && config.redisAddresses.length > 0))
  const byMemory = Math.floor((config.memoryBudgetBytes / ampleMemoryBytes - 1) / processRoles.length)
  return Math.max(1, storedCount, Math.min(Math.floor(cores / coresPerProcess), byMemory, automaticCountMax))
}

function hasRole({ roles }: ServerConfig, role: ProcessRole): boolean {
  return roles?.includes(role) ?? true
}

function requirePeerAddress({ peerAddresses, peerUrls }: ServerConfig): void {
  const advertised = peerUrls.map(parseAddress)
  if (peerAddresses.length === 0 || [...peerAddresses, ...advertised].some(({ port }) => port === 0))
    throw refusal('the processes find each other by the peer port, so --listen-peer-urls needs a fixed one')
  if (advertised.some(isWildcard))
    throw refusal(`the processes cannot connect to ${peerUrls.join()}: set --initial-advertise-peer-urls`)
}

/** Retired processes do not count: they must be able to run, or the node could never get rid of them. */
function requireMemory({ memoryBudgetBytes }: ServerConfig, processes: readonly PlannedProcess[]): void {
  const count = 1 + processes.filter(({ isRetired }) => !isRetired).length
  if (memoryBudgetBytes >= count * budgetBytesMin) return
  const [needed, given] = [count * budgetBytesMin, memoryBudgetBytes].map((bytes) =>
    Math.floor(bytes / mebibyte),
  )
  throw refusal(
    `${count} processes need a memory budget of ${needed}MiB, and it is ${given}MiB: raise --memory-budget, or run fewer`,
  )
}

function refusal(text: string): QuorateError {
  return new QuorateError('flag-invalid', `--processes: ${text}`)
}
