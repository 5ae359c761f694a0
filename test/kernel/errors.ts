// Disk errors at every system call that changes a file: the n-th call fails once, fails from then on, or does half of its work.
//
// After EIO a node may only acknowledge what a clean restart will find. If the call wrote or synced a file of the log, it may
// acknowledge nothing at all, because a failed sync is never repeated. A full disk rejects writes until it has space. Half a
// write is not an error.
import { renameSync, rmSync } from 'node:fs'
import { eventually } from '../processes/harness.ts'
import { beginPhase, makeSlots, type Slot } from './crash.ts'
import { type Action, boundaryOf, errno, type Interposer } from './interposer.ts'
import {
  inParallel,
  type Lab,
  type Prepared,
  prepareLives,
  type SweepResult,
  untilMsOf,
  verify,
} from './lab.ts'
import { type Life, NodeEnded, newNode, phases, Refused } from './life.ts'
import type { WorkerOpener } from './opener.ts'
import { choosePoints, nextPlace, type Point, pointName } from './points.ts'

/** How a life with a disk error ended. */
interface Outcome {
  readonly calls: readonly string[]
  readonly isReached: boolean
  readonly how: 'undisturbed' | 'ended' | 'crashed in lmdb' | 'refused' | 'wrong'
  readonly problems: readonly string[]
}

interface ErrorPoint extends Point {
  readonly error: 'EIO' | 'ENOSPC' | undefined
}

const kinds: readonly { action: Action; error: 'EIO' | 'ENOSPC' | undefined }[] = [
  { action: 'fail-once', error: 'EIO' },
  { action: 'fail-always', error: 'EIO' },
  { action: 'fail-once', error: 'ENOSPC' },
  { action: 'fail-always', error: 'ENOSPC' },
  { action: 'half-once', error: undefined },
  // libuv continues after half a write by itself. It reports it only if the next write fails.
  { action: 'half-then-fail', error: 'ENOSPC' },
]

/**
 * Calls on which acknowledgements depend: after an error here the node must acknowledge nothing. An error elsewhere (preparing a
 * segment, the store) may be noticed later. Until then acknowledgements depend on the log, and the restart must find them.
 */
const acknowledgingCalls = /^(pwrite64|pwritev|writev|fdatasync) wal\/(\S+\.wal|hard-state)$/
const writes = /^p?write/
/** Calls of lmdb itself. After an error there lmdb may crash the process. No acknowledged write is lost by that. */
const lmdbCalls = /^(openat|pwrite64|writev|ftruncate|fdatasync) store\//
const servesAgainMs = 30_000
const failedExit = 1

export async function sweepErrors(lab: Lab): Promise<SweepResult> {
  const { options } = lab
  const prepared = await prepareLives(lab)
  const slots = await makeSlots(lab, options.jobs)
  const all: ErrorPoint[] = []
  for (const phase of phases.keys()) {
    const { calls } = await runPoint(slots[0] as Slot, prepared, {
      phase,
      at: 0,
      action: 'nothing',
      call: '',
      error: undefined,
    })
    for (const [i, call] of calls.entries()) {
      const possible = kinds.filter(({ action }) => action !== 'half-then-fail' || writes.test(call))
      for (const kind of possible) all.push({ phase, at: i + 1, ...kind, call })
    }
  }
  const counts: Record<string, number> = { points: 0 }
  const tallies = new Map<string, number>()
  const problems: string[] = []
  let wrong = 0
  const points = choosePoints(all, options, nameOf)
  const openers = lab.makeOpeners()
  const taken = await inParallel(points, options.jobs, untilMsOf(options), async ({ point }, worker) => {
    const slot = slots[worker] as Slot
    const outcome = await runPoint(slot, prepared, point, openers[worker])
    if (!outcome.isReached) return
    const what = point.error ?? 'half'
    counts.points = (counts.points ?? 0) + 1
    counts[`${what} ${outcome.how}`] = (counts[`${what} ${outcome.how}`] ?? 0) + 1
    const boundary = `${what} ${point.action} ${boundaryOf(outcome.calls[point.at - 1] ?? '')}: ${outcome.how}`
    tallies.set(boundary, (tallies.get(boundary) ?? 0) + 1)
    if (outcome.problems.length > 0) wrong++
    for (const problem of outcome.problems) {
      problems.push(`${nameOf(point)} (${outcome.calls[point.at - 1]}): ${problem}`)
    }
  })
  if (options.isVerbose) for (const [what, count] of [...tallies].sort()) console.log(`  ${count} ${what}`)
  const next = nextPlace(points, taken)
  return { name: 'errors', counts: { ...counts, wrong }, problems, next }
}

function nameOf(point: ErrorPoint): string {
  return `${pointName(point)}${point.error === undefined ? '' : `:${point.error}`}`
}

interface PointRun {
  readonly life: Life
  readonly point: ErrorPoint
  readonly interposer: Interposer
  readonly problems: string[]
}

async function runPoint(
  slot: Slot,
  prepared: readonly Prepared[],
  point: ErrorPoint,
  opener?: WorkerOpener,
): Promise<Outcome> {
  const { life, interposer } = beginPhase(slot, prepared[point.phase])
  life.hasFault = () => interposer.fired > 0
  interposer.arm(point.at, point.action, point.error === undefined ? 0 : errno[point.error])
  const problems: string[] = []
  const how = await runPhase({ life, point, interposer, problems })
  const calls = interposer.calls()
  const isReached = interposer.fired > 0
  interposer.close()
  slot.node.environment = {}
  const call = calls[point.at - 1] ?? ''
  if (point.error === 'EIO' && acknowledgingCalls.test(call) && life.answersAfterFault > 0) {
    problems.push(`${life.answersAfterFault} answers after the error`)
  }
  // lmdb treats half a write as a failed one, and the node ends. The writes of Quorate itself continue.
  if (point.action === 'half-once' && how !== 'undisturbed' && !call.endsWith(' store/data.mdb')) {
    problems.push(`after half a write the life ended as: ${how}`)
  }
  if (isReached) problems.push(...(await verifyAside(slot, point, life, opener)))
  return { calls, isReached, how: problems.length === 0 ? how : 'wrong', problems }
}

/** Verifies a renamed copy: an opener must never open the same path twice. */
async function verifyAside(
  slot: Slot,
  point: ErrorPoint,
  { history }: Life,
  opener: WorkerOpener | undefined,
): Promise<string[]> {
  const aside = `${slot.node.directory}-${nameOf(point)}`
  renameSync(slot.node.directory, aside)
  try {
    return await verify(newNode(aside, slot.ports), history, opener)
  } finally {
    rmSync(aside, { recursive: true, force: true })
  }
}

async function runPhase(run: PointRun): Promise<Outcome['how']> {
  const { life, point, problems } = run
  try {
    await phases[point.phase]?.run(life)
    return 'undisturbed'
  } catch (error) {
    if (error instanceof NodeEnded) return await ended(run)
    if (error instanceof Refused) return await afterRefusal(run)
    problems.push(String(error))
    return 'wrong'
  } finally {
    if (life.node.isRunning) await life.node.end('SIGKILL')
  }
}

async function ended({ life, point, interposer, problems }: PointRun): Promise<Outcome['how']> {
  const exit = await life.node.ended().catch((error: unknown) => String(error))
  if (typeof exit === 'string') {
    problems.push(`the node neither responds nor ends: ${exit}`)
    return 'wrong'
  }
  const isCrash = exit.signal === 'SIGSEGV' || exit.signal === 'SIGABRT'
  if (isCrash && failedCalls(point, interposer).some((call) => lmdbCalls.test(call))) return 'crashed in lmdb'
  if (exit.code !== failedExit) {
    const lines = life.node.program.stderr.trimEnd().split('\n').slice(-2).join(' ')
    problems.push(`the node ended with code ${exit.code}, signal ${exit.signal}: ${lines}`)
  }
  return 'ended'
}

/** The call of the point. If the error persists, also all calls after it. */
function failedCalls({ at, action }: ErrorPoint, interposer: Interposer): string[] {
  const isOnce = action === 'fail-once' || action === 'half-once'
  return interposer.calls().slice(at - 1, isOnce ? at : undefined)
}

/** The node rejected a write and still runs. It must accept writes again once the disk works. */
async function afterRefusal(run: PointRun): Promise<Outcome['how']> {
  const { life, point, problems } = run
  if (point.error === 'EIO') return await ended(run)
  // The disk stays full here. The restart without the fault shows whether a write was lost.
  if (point.action !== 'fail-always') {
    try {
      await eventually('an accepted write', () => isAccepted(life), servesAgainMs)
    } catch (error) {
      problems.push(`writes are still rejected: ${String(error)}`)
      return 'wrong'
    }
  }
  return life.node.isRunning ? 'refused' : await ended(run)
}

/**
 * Returns undefined if a write is not accepted yet. Returns true also if the node has ended: then there is nothing to wait for.
 */
async function isAccepted(life: Life): Promise<true | undefined> {
  if (!life.node.isRunning) return true
  try {
    await life.put(`again/${life.history.attempts.length}`)
    return true
  } catch (error) {
    if (error instanceof NodeEnded || error instanceof Refused) return undefined
    throw error
  }
}
