// Kills a node at every system call that changes a file of its data directory.
//
// A process does not hold back writes, so a kill between two such calls leaves the directory as it is at that moment. The sweep
// therefore stops one life before each of its calls, copies the directory, and checks that a node starts from each copy. This is
// quick and covers every call. The rest of the time goes to real kills, just before or after the n-th call of a new life. The
// files that they leave are compared with the copy.
import { cpSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ProcessNode } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'
import type { History } from './history.ts'
import { boundaryOf, Interposer } from './interposer.ts'
import {
  inParallel,
  type Lab,
  type Prepared,
  prepareLives,
  type SweepResult,
  untilMsOf,
  verify,
} from './lab.ts'
import { Life, NodeEnded, newNode, phases } from './life.ts'
import type { WorkerOpener } from './opener.ts'
import { choosePoints, nextPlace, type Point, pointName } from './points.ts'
import { liveInSteps } from './steps.ts'
import { compareWithStrace } from './strace.ts'

/** Timers make some lives slightly longer than others. Points after the end of a life are skipped. */
const beyond = 1.1
/** Share of the time for opening copies. The rest is for real kills. */
const copiesShare = 0.75
/**
 * A real kill that leaves other files than the copy is repeated this often, with a new copy. Two threads can make calls at the
 * same time, and a batch or a snapshot can have another size, so the same calls do not always write the same bytes. Either life
 * can be the unusual one. It is a problem if the files never match.
 */
const comparisonsMax = 3
/** The first copies from which a node did not start correctly are kept for inspection. */
const keptMax = 5
const keptDirectory = join(tmpdir(), 'quorate-bad-recoveries')

/** The data directory just before a call, with everything that was acknowledged until then. */
interface Copy extends Point {
  readonly directory: string
  readonly history: History
}

/** A recorded life: the number of its calls, and its copies. Two threads can call at the same time; these calls share a copy. */
interface Recorded {
  readonly calls: number
  readonly copies: readonly Copy[]
}

interface Sweep {
  readonly lab: Lab
  readonly prepared: readonly Prepared[]
  readonly slots: readonly Slot[]
  readonly counts: Record<'copies' | 'kills' | 'compared' | 'unlike the copy' | 'bad recoveries', number>
  readonly kinds: Set<string>
  readonly problems: string[]
}

export async function sweepCrashes(lab: Lab): Promise<SweepResult> {
  const { options } = lab
  const prepared = await prepareLives(lab)
  const slots = await makeSlots(lab, options.jobs)
  const counts = { copies: 0, kills: 0, compared: 0, 'unlike the copy': 0, 'bad recoveries': 0 }
  const problems = await compareWithStrace(slots[0] as Slot, prepared, lab.makeDirectory('strace'))
  const sweep: Sweep = { lab, prepared, slots, counts, kinds: new Set(), problems }
  const lives: Recorded[] = []
  for (const phase of phases.keys()) lives.push(await recordLife(sweep, phase, slots[0] as Slot, `${phase}`))
  const recordedMs = performance.now()
  const untilMs = untilMsOf(options)
  await openCopies(
    sweep,
    lives.flatMap(({ copies }) => copies),
    recordedMs + (untilMs - recordedMs) * copiesShare,
  )
  const next = await killForReal(sweep, lives, untilMs)
  const calls = lives.reduce((sum, life) => sum + life.calls, 0)
  return { name: 'crash', counts, facts: { calls, kinds: sweep.kinds.size }, problems, next }
}

/** Runs one phase, stops it before each call, and copies the directory. */
async function recordLife(
  { lab, prepared }: Sweep,
  phase: number,
  slot: Slot,
  name: string,
): Promise<Recorded> {
  const { life, interposer } = beginPhase(slot, prepared[phase])
  const base = lab.makeDirectory(`copies-${name}`)
  const copies: Copy[] = []
  await liveInSteps({ life, interposer, phase, next: (at) => at + 1 }, (at) => {
    const directory = join(base, `${at}`)
    cpSync(life.node.directory, directory, { recursive: true })
    const call = interposer.calls()[at - 1] ?? ''
    const history = structuredClone(life.history)
    copies.push({ phase, at, action: 'stop-before', call, directory, history })
  })
  const calls = interposer.count
  interposer.close()
  life.node.environment = {}
  return { calls, copies }
}

async function openCopies(sweep: Sweep, copies: readonly Copy[], untilMs: number): Promise<void> {
  const { lab, slots, counts } = sweep
  const openers = lab.makeOpeners()
  const chosen = choosePoints(copies, lab.options, pointName)
  await inParallel(chosen, lab.options.jobs, untilMs, async ({ point: copy }, worker) => {
    counts.copies++
    // The start changes the directory, but real kills are compared with the original copy.
    const directory = `${copy.directory}.opened`
    cpSync(copy.directory, directory, { recursive: true })
    const node = newNode(directory, (slots[worker] as Slot).ports)
    report(sweep, copy, copy.call, await verify(node, copy.history, openers[worker] as WorkerOpener))
    rmSync(directory, { recursive: true })
  })
  for (const opener of openers) opener.end()
}

/** Returns the point where the next run continues. */
async function killForReal(sweep: Sweep, lives: readonly Recorded[], untilMs: number): Promise<number> {
  const { lab, slots, counts, problems } = sweep
  const points = lives.flatMap(({ calls, copies }, phase) =>
    Array.from({ length: Math.ceil(calls * beyond) }, (_, i) => ({ phase, at: i + 1 })).flatMap((place) =>
      (['kill-before', 'kill-after'] as const).map((action) => ({
        ...place,
        action,
        call: copies.find(({ at }) => at === place.at)?.call ?? '',
      })),
    ),
  )
  const chosen = choosePoints(points, lab.options, pointName)
  const taken = await inParallel(chosen, lab.options.jobs, untilMs, async ({ point }, worker) => {
    const slot = slots[worker] as Slot
    const differences: string[] = []
    while (differences.length < comparisonsMax) {
      const name = `${point.phase}-${point.at}-${point.action}-${differences.length}`
      const recorded =
        differences.length === 0 ? lives[point.phase] : await recordLife(sweep, point.phase, slot, name)
      const difference = await killAt(sweep, recorded, point, slot)
      if (difference === undefined) return
      counts['unlike the copy']++
      differences.push(difference)
    }
    problems.push(...differences)
  })
  return nextPlace(chosen, taken)
}

/** Kills one life at the point. Returns the difference between its files and the copy, if any. */
async function killAt(
  sweep: Sweep,
  recorded: Recorded | undefined,
  point: Point,
  slot: Slot,
): Promise<string | undefined> {
  const { counts, prepared, problems } = sweep
  const { calls, isReached, life, unexpectedEnd } = await runUntil(slot, prepared, point)
  if (unexpectedEnd !== undefined) problems.push(`${pointName(point)}: ${unexpectedEnd}`)
  if (!isReached) return undefined
  counts.kills++
  const copy = copyOf(recorded?.copies ?? [], point, calls)
  const [killed, copied] = [filesOf(slot.node.directory), copy && filesOf(copy.directory)]
  if (copy !== undefined) counts.compared++
  report(sweep, point, calls[point.at - 1] ?? '', await verify(slot.node, life.history))
  return copied === undefined || killed === copied
    ? undefined
    : `${pointName(point)}: the kill left ${killed}, the copy has ${copied}`
}

function report(sweep: Sweep, point: Point | Copy, call: string, found: readonly string[]): void {
  sweep.kinds.add(boundaryOf(call))
  if (found.length === 0) return
  sweep.counts['bad recoveries']++
  for (const problem of found) sweep.problems.push(`${pointName(point)} (${call}): ${problem}`)
  if (!('directory' in point) || sweep.counts['bad recoveries'] > keptMax) return
  const kept = join(keptDirectory, pointName(point).replaceAll(':', '-'))
  cpSync(point.directory, kept, { recursive: true })
  sweep.problems.push(`${pointName(point)}: the directory is kept in ${kept}`)
}

/** The copy that belongs to a real kill. Undefined if that life made other calls before it than the recorded one. */
function copyOf(copies: readonly Copy[], { at, action }: Point, calls: readonly string[]): Copy | undefined {
  const place = action === 'kill-before' ? at : at + 1
  const copy = copies.find((candidate) => candidate.at === place)
  const before = copies.filter((candidate) => candidate.at < place).map(({ call }) => boundaryOf(call))
  const isSameLife =
    before.join('\n') ===
    calls
      .slice(0, place - 1)
      .map(boundaryOf)
      .join('\n')
  return isSameLife ? copy : undefined
}

/** The names and sizes of the files. */
function filesOf(directory: string): string {
  return (
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .map((name) => ({ name, stat: statSync(join(directory, name)) }))
      .filter(({ stat }) => stat.isFile())
      // A lock file contains a process id, whose number of digits varies.
      .map(({ name, stat }) =>
        name.startsWith('lock') ? boundaryOf(name) : `${boundaryOf(name)} ${stat.size}`,
      )
      .sort()
      .join(', ')
  )
}

/** A directory and ports for one life at a time. */
export interface Slot {
  readonly ports: readonly number[]
  readonly library: string
  readonly control: string
  readonly node: ProcessNode
}

export async function makeSlots(lab: Lab, count: number): Promise<Slot[]> {
  const ports = await freePorts(3 * count)
  return Array.from({ length: count }, (_, i) => {
    const base = lab.makeDirectory(`slot-${i}`)
    const own = ports.slice(3 * i, 3 * i + 3)
    const node = newNode(join(base, 'n1'), own)
    return { ports: own, library: lab.library, control: join(base, 'control'), node }
  })
}

export interface LifeResult {
  readonly life: Life
  readonly calls: readonly string[]
  readonly isReached: boolean
  /** Set if the life ended in a way that the action does not explain. */
  readonly unexpectedEnd: string | undefined
}

/** Runs one phase from its prepared state, until it is complete or the action has ended it. */
async function runUntil(slot: Slot, prepared: readonly Prepared[], point: Point): Promise<LifeResult> {
  const { life, interposer } = beginPhase(slot, prepared[point.phase])
  interposer.arm(point.at, point.action)
  let unexpectedEnd: string | undefined
  try {
    await phases[point.phase]?.run(life)
  } catch (error) {
    if (!(error instanceof NodeEnded) || interposer.fired === 0) unexpectedEnd = String(error)
  }
  if (life.node.isRunning) await life.node.end('SIGKILL')
  slot.node.environment = {}
  const lived = { life, calls: interposer.calls(), isReached: interposer.fired > 0, unexpectedEnd }
  interposer.close()
  return lived
}

/** Copies the prepared directory into the slot, and creates a life that continues from it under the interposer. */
export function beginPhase(slot: Slot, state: Prepared | undefined): { life: Life; interposer: Interposer } {
  if (state === undefined) throw new Error('every phase has a prepared state')
  const { node, library, control } = slot
  rmSync(node.directory, { recursive: true, force: true })
  cpSync(state.directory, node.directory, { recursive: true })
  const interposer = new Interposer(library, control, node.directory)
  // With one thread in the pool, the order of the calls is nearly the same in every life.
  node.environment = { ...interposer.environment, UV_THREADPOOL_SIZE: '1' }
  return { life: new Life(node, structuredClone(state.history)), interposer }
}
