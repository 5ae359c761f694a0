// One cluster with its clients: strikes it fault after fault, waits for every lane after each, and judges what has happened.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, stackOf } from '../../src/base/util/index.ts'
import type { Laboratory } from '../support/laboratory.ts'
import { checkLane, type Finding, wasDisturbed } from './checks.ts'
import { type Client, preparationOf } from './clients.ts'
import { clientPlace, Hosts, type Strike } from './hosts.ts'
import type { Fault } from './plan.ts'
import { RunningClient } from './running-client.ts'
import { readStored } from './stored.ts'

export interface Setup {
  readonly laboratory: Laboratory
  readonly hasProcesses: boolean
  readonly faults: readonly Fault[]
  /** The clients with their commands. */
  readonly commands: ReadonlyMap<Client, readonly string[]>
  readonly keepsFiles: boolean
}

/** Longer than the 30 s for which Kafka's clients wait for a response, and the 45 s of a consumer's session. */
const progressMsMax = 120_000
const pollMs = 250
/** A write that waits so long has met the fault. */
const disturbedMs = 500
/** Findings of one kind in one lane. */
const shownMax = 5

/** Prints each fault and a summary. Returns the violations. */
export async function run(setup: Setup): Promise<string[]> {
  const hosts = await Hosts.plan(setup.laboratory, setup.hasProcesses)
  const { cluster } = hosts
  const running: RunningClient[] = []
  const strikes: Strike[] = []
  const violations: string[] = []
  try {
    await hosts.start()
    for (const args of [...setup.commands.keys()].flatMap(preparationOf)) await hosts.runCommand(args)
    for (const [client, command] of setup.commands) {
      const launched = [...setup.laboratory.launcherAt(clientPlace), ...command]
      running.push(new RunningClient(client, launched, hosts.addresses, cluster.directory))
    }
    await strikeAll(setup.faults, hosts, running, strikes).catch((error) => violations.push(messageOf(error)))
    for (const each of running) await each.stop()
    for (const each of running) violations.push(...(await judge(each, hosts, strikes)))
    violations.push(...checkStrikes(strikes, running))
  } catch (error) {
    violations.push(stackOf(error))
  }
  const keepsFiles = setup.keepsFiles || violations.length > 0
  writeFileSync(join(cluster.directory, 'faults.json'), JSON.stringify(strikes, undefined, 2))
  await cluster.stop(keepsFiles)
  if (keepsFiles) console.log(`logs, events and data are in ${cluster.directory}`)
  return violations
}

/** Throws if a lane is stuck or a process has ended. */
async function strikeAll(
  faults: readonly Fault[],
  hosts: Hosts,
  running: readonly RunningClient[],
  strikes: Strike[],
): Promise<void> {
  await progressSince(Date.now(), running)
  const pids = hosts.pids()
  for (const fault of faults) {
    const strike = await hosts.strike(fault)
    strikes.push(strike)
    const slowest = await progressSince(strike.delay?.untilMs ?? strike.untilMs, running)
    const recovery = `all lanes work ${seconds(Date.now() - strike.untilMs)} later, last ${slowest}`
    console.log(`${describe(strike, strikes)}: ${recovery}`)
    if (hosts.pids().join() !== pids.join())
      throw new Error(`the processes were ${pids}, and are ${hosts.pids()}`)
  }
}

/** Returns one of the lanes that took longest. */
async function progressSince(sinceMs: number, running: readonly RunningClient[]): Promise<string> {
  let slowest = 'none'
  for (;;) {
    const behind = running.flatMap((each) => each.lanesBehind(sinceMs))
    if (behind[0] === undefined) return slowest
    if (Date.now() > sinceMs + progressMsMax)
      throw new Error(`no progress within ${seconds(progressMsMax)}: ${behind.join(', ')}`)
    slowest = behind[0]
    await sleep(pollMs)
  }
}

async function judge(running: RunningClient, hosts: Hosts, strikes: readonly Strike[]): Promise<string[]> {
  const { name, protocol, lanes } = running.client
  const delays = strikes.flatMap(({ delay }) => delay ?? [])
  const violations: string[] = []
  for (const [i, [lane, rules]] of Object.entries(lanes).entries()) {
    const node = hosts.cluster.node(i % hosts.cluster.nodes.length)
    const stored = rules.kind === 'log' ? await readStored(protocol, node, lane) : []
    const findings = checkLane(rules, { events: running.eventsOf(lane), stored, faults: strikes, delays })
    for (const [kind, all] of Map.groupBy(findings, ({ kind }) => kind)) {
      const lines = all.slice(0, shownMax).map((finding) => `${lane}: ${describeFinding(finding, strikes)}`)
      if (all.length > shownMax) lines.push(`${lane}: ${kind}: ${all.length - shownMax} more`)
      if (kind === 'delayed') console.log(lines.join('\n'))
      else violations.push(...lines)
    }
  }
  const events = Object.keys(lanes).flatMap((lane) => running.eventsOf(lane))
  const counts = (['acknowledged', 'failed', 'aborted', 'read', 'received', 'expired'] as const).map(
    (wanted) => `${events.filter(({ kind }) => kind === wanted).length} ${wanted}`,
  )
  console.log(`${name}: ${counts.join(', ')}`)
  return violations
}

/** A fault may miss the clients, for example at a follower. If all of one kind do, the run has tested nothing. */
function checkStrikes(strikes: readonly Strike[], running: readonly RunningClient[]): string[] {
  const lanes = running.flatMap((each) => Object.keys(each.client.lanes).map((lane) => each.eventsOf(lane)))
  return [...Map.groupBy(strikes, ({ fault }) => fault.kind)].flatMap(([kind, all]) => {
    const felt = all.filter((strike) => lanes.some((events) => wasDisturbed(events, strike, disturbedMs)))
    console.log(`${kind}: ${all.length} faults, of which ${felt.length} disturbed a write`)
    return felt.length > 0 ? [] : [`no ${kind} has disturbed a write`]
  })
}

function describeFinding({ kind, atMs, facts }: Finding, strikes: readonly Strike[]): string {
  const distance = ({ fromMs, untilMs }: Strike): number => Math.max(fromMs - atMs, atMs - untilMs)
  const [nearest] = strikes.toSorted((left, right) => distance(left) - distance(right))
  const when = nearest && `, ${seconds(atMs - nearest.fromMs)} into ${describe(nearest, strikes)}`
  return `${kind}: ${facts} (at ${atMs}${when ?? ''})`
}

function describe(strike: Strike, strikes: readonly Strike[]): string {
  const { kind, victim, process, durationMs } = strike.fault
  const place = process === undefined ? strike.node : `${strike.node}/${process}`
  const role = victim === strike.node ? '' : `, the ${victim},`
  return `fault ${strikes.indexOf(strike) + 1}, ${kind} of ${place}${role} for ${seconds(durationMs)}`
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`
}
