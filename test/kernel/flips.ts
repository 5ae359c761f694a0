// Flips one bit in the data directory of a stopped node, in each class of bytes in turn. The start must reject the directory,
// repair it, or be unaffected: state, history, log and hard state as without the flip. Everything else is silent corruption.
import { type ChildProcess, fork } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { present, SeededRandom } from '../../src/base/util/index.ts'
import { eventually } from '../processes/harness.ts'
import { freePorts } from '../support/ports.ts'
import {
  type ByteClasses,
  logClasses,
  type Stretch,
  snapshotClasses,
  storeClasses,
  storeRowClass,
} from './byte-classes.ts'
import type { Flip, FlipAnswer } from './flip-worker.ts'
import { inParallel, type Lab, prepareLives, type SweepResult, untilMsOf } from './lab.ts'
import { Life, lifeFlags, newNode } from './life.ts'

const flipsComplete = 10_000
const answerDeadlineMs = 60_000
const dataCodes: readonly string[] = [
  'data-damaged',
  'data-wrong-cluster',
  'data-wiped',
  'format-unsupported',
]

/**
 * `unread`: the flip was in LMDB's own structures between an orderly stop and a start, which docs/operate says only the scrub
 * checks. A flip in a row is never that, and must not end the process either.
 */
type Verdict = 'refused' | 'repaired' | 'harmless' | 'crashed' | 'unread' | 'silent'

type Expected = Pick<Flip, 'applied' | 'base'>

/** A directory for bit flips, and the classes of its bytes. */
interface FlipTarget {
  readonly name: string
  readonly directory: string
  readonly classes: ByteClasses
}

export async function sweepFlips(lab: Lab): Promise<SweepResult> {
  const { options } = lab
  const memory = lab.makeDirectory('targets')
  const targets = await prepareTargets(lab, memory)
  const workers = Array.from({ length: options.jobs }, (_, i) => new FlipWorker(join(memory, `worker-${i}`)))
  lab.onEnd(() => {
    for (const worker of workers) worker.close()
  })
  const untouched = new Map<string, Expected & { state: string }>()
  for (const target of targets) {
    const found = await (workers[0] as FlipWorker).ask(target.directory, undefined, { applied: 0, base: 0 })
    if (found.how !== 'open')
      throw new Error(`the unchanged directory ${target.name} does not open: ${JSON.stringify(found)}`)
    untouched.set(target.name, { ...found, base: JSON.parse(found.state).base })
  }
  const random = new SeededRandom(options.seed)
  const tallies = new Map<string, Record<Verdict, number>>()
  const problems: string[] = []
  const points = options.point === undefined ? draw(targets, random) : [parse(targets, options.point)]
  await inParallel(points, options.jobs, untilMsOf(options), async (point, worker) => {
    const { state, applied, base } = present(untouched.get(point.target.name), 'each target has been opened')
    const found = await (workers[worker] as FlipWorker).ask(point.target.directory, point, { applied, base })
    const verdict = judge(found, state, point)
    const tally = tallies.get(point.class) ?? {
      refused: 0,
      repaired: 0,
      harmless: 0,
      crashed: 0,
      unread: 0,
      silent: 0,
    }
    tally[verdict]++
    tallies.set(point.class, tally)
    if (verdict === 'silent')
      problems.push(`${nameOf(point)} (${point.class}): ${JSON.stringify(found)} instead of ${state}`)
    if (verdict === 'crashed' && options.isVerbose) {
      console.log(`  crashed: ${nameOf(point)} (${point.class}): ${JSON.stringify(found)}`)
    }
  })
  for (const worker of workers) worker.close()
  return { name: 'flips', counts: report(tallies), problems, next: options.seed + 1 }
}

interface FlipPoint extends Stretch {
  readonly target: FlipTarget
  readonly class: string
  readonly at: number
  readonly bit: number
}

function nameOf({ target, file, at, bit }: FlipPoint): string {
  return `${target.name}:${file}:${at}:${bit}`
}

function parse(targets: readonly FlipTarget[], name: string): FlipPoint {
  const [targetName, file = '', at, bit] = name.split(':')
  const target = targets.find((candidate) => candidate.name === targetName)
  if (target === undefined) throw new Error(`this sweep has no point ${name}`)
  return { target, class: 'named', file, first: 0, end: 0, at: Number(at), bit: Number(bit) }
}

/** Takes one byte of each class in turn, so that each has its share however long the sweep runs. */
function draw(targets: readonly FlipTarget[], random: SeededRandom): FlipPoint[] {
  const classes = targets.flatMap((target) =>
    [...target.classes].map(([name, stretches]) => ({ target, name, stretches })),
  )
  const points: FlipPoint[] = []
  while (points.length < flipsComplete) {
    for (const { target, name, stretches } of classes) {
      const stretch = stretches[random.between(0, stretches.length)] as Stretch
      const at = random.between(stretch.first, stretch.end)
      points.push({ ...stretch, target, class: name, at, bit: random.between(0, 8) })
    }
  }
  return points
}

function judge(found: FlipAnswer | Crash, untouched: string, point: FlipPoint): Verdict {
  if (found.how === 'open') {
    const isRight =
      found.isRestarted === true ? dataOf(found.state) === dataOf(untouched) : found.state === untouched
    if (isRight) return found.isNoticed ? 'repaired' : 'harmless'
  }
  if (point.class.startsWith(storeRowClass)) return 'silent'
  if (found.how === 'crashed') return 'crashed'
  if (found.how === 'refused') return dataCodes.includes(found.code) ? 'refused' : 'crashed'
  return point.target.name === 'orderly' ? 'unread' : 'silent'
}

/** The parts of a state that a further start does not change. */
function dataOf(state: string): string {
  const { redis, revision, compactRevision, rows } = JSON.parse(state)
  return JSON.stringify({ redis, revision, compactRevision, rows })
}

function report(tallies: ReadonlyMap<string, Record<Verdict, number>>): Record<string, number> {
  const sums = { flips: 0, refused: 0, repaired: 0, harmless: 0, crashed: 0, unread: 0, silent: 0 }
  for (const [name, tally] of [...tallies].sort(([left], [right]) => (left < right ? -1 : 1))) {
    const all = Object.values(tally).reduce((sum, count) => sum + count, 0)
    const parts = Object.entries(tally).filter(([, count]) => count > 0)
    console.log(`  ${name}: ${all} (${parts.map(([verdict, count]) => `${verdict} ${count}`).join(', ')})`)
    sums.flips += all
    for (const verdict of ['refused', 'repaired', 'harmless', 'crashed', 'unread', 'silent'] as const) {
      sums[verdict] += tally[verdict]
    }
  }
  return sums
}

/** Three directories: closed in order; killed when the store had applied everything; the same without its store. */
async function prepareTargets(lab: Lab, memory: string): Promise<FlipTarget[]> {
  const closed = (await prepareLives(lab)).at(-1)
  if (closed === undefined) throw new Error('there is no prepared state')
  const orderly = join(memory, 'orderly')
  const killed = join(memory, 'killed')
  const storeless = join(memory, 'storeless')
  cpSync(closed.directory, orderly, { recursive: true })
  cpSync(closed.directory, killed, { recursive: true })
  const node = newNode(killed, await freePorts(3))
  const life = new Life(node, structuredClone(closed.history))
  await life.start()
  await life.put('a')
  await life.grow('killed')
  await eventually('a store with every entry of the log', async () => {
    const { lastIndex, durableAppliedIndex } = (await node.status()).group
    return durableAppliedIndex === lastIndex ? true : undefined
  })
  await node.end('SIGKILL')
  node.close()
  cpSync(killed, storeless, { recursive: true })
  rmSync(join(storeless, 'store'), { recursive: true })
  return [
    {
      name: 'killed',
      directory: killed,
      classes: new Map([...logClasses(killed), ...storeClasses(killed, '')]),
    },
    { name: 'storeless', directory: storeless, classes: snapshotClasses(storeless) },
    { name: 'orderly', directory: orderly, classes: storeClasses(orderly, ', closed in order') },
  ]
}

class FlipWorker {
  readonly #place: string
  #process: ChildProcess | undefined
  #asked = 0

  constructor(place: string) {
    this.#place = place
  }

  async ask(from: string, point: FlipPoint | undefined, expected: Expected): Promise<FlipAnswer | Crash> {
    this.#process ??= start()
    const child = this.#process
    const change = point === undefined ? undefined : { file: point.file, at: point.at, bit: point.bit }
    // Use a new path each time: lmdb identifies environments by their path.
    const to = `${this.#place}-${this.#asked++}`
    const flip: Flip = { from, to, flags: lifeFlags, ...expected, change }
    const found = await new Promise<FlipAnswer | Crash>((resolve) => {
      const timer = setTimeout(() => resolve({ how: 'crashed', text: 'no answer' }), answerDeadlineMs)
      const settle = (value: FlipAnswer | Crash): void => {
        clearTimeout(timer)
        child.removeAllListeners()
        resolve(value)
      }
      child.once('message', (message) => settle(message as FlipAnswer))
      child.once('exit', (code, signal) => settle({ how: 'crashed', text: `code ${code}, signal ${signal}` }))
      child.send(flip)
    })
    if (found.how === 'crashed') {
      this.close()
      rmSync(to, { recursive: true, force: true })
    }
    return found
  }

  close(): void {
    this.#process?.removeAllListeners()
    this.#process?.kill('SIGKILL')
    this.#process = undefined
  }
}

interface Crash {
  readonly how: 'crashed'
  readonly text: string
}

function start(): ChildProcess {
  // lmdb writes about the damage to standard error.
  return fork(join(import.meta.dirname, 'flip-worker.ts'), { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
}
