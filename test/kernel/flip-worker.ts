// Opens data directories with one flipped bit, one after the other, with the real disk and the real recovery, and reports the
// result. It runs in its own process, because some damage ends the process.
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Entry } from '../../src/replication/raft/index.ts'
import { flipBit } from './flip-bit.ts'
import { logSummary } from './log-summary.ts'
import { base, server } from './product.ts'
import { describeRounds } from './redis-rounds.ts'

const { configFromFlags, parseFlags, createEnvironment, startServer } = server
const { crc32c, isQuorateError } = base
const readBytesMax = 1 << 20
const settleMs = 5_000
const pollMs = 5
/** The first item of a snapshot, with its place in the log. */
const snapshotHeadBytes = 40

export interface Flip {
  /** The directory to copy, and the path of the copy. */
  readonly from: string
  readonly to: string
  readonly flags: readonly string[]
  /** The applied index to wait for: the leader proposes an entry shortly after its start. 0: wait for a fixed time. */
  readonly applied: number
  /**
   * The log may begin before this index, but not after it. If the last record of a log releases entries, a flip in it looks like
   * a torn tail, and the entries stay.
   */
  readonly base: number
  readonly change: { readonly file: string; readonly at: number; readonly bit: number } | undefined
}

/** `state` contains everything that a client or a peer can read, in one line. */
export type FlipAnswer =
  | {
      readonly how: 'open'
      readonly state: string
      readonly applied: number
      readonly isNoticed: boolean
      /** It is the state after a second start, which has added a term and an entry. */
      readonly isRestarted?: boolean
    }
  | { readonly how: 'refused'; readonly code: string; readonly text: string }

process.on('message', (flip: Flip) => {
  answer(flip).then(
    (found) => process.send?.(found),
    (error: unknown) =>
      process.send?.({ how: 'refused', code: 'uncaught', text: String(error) } satisfies FlipAnswer),
  )
})
process.on('disconnect', () => process.exit(0))

async function answer(flip: Flip): Promise<FlipAnswer> {
  const { from, to, change } = flip
  cpSync(from, to, { recursive: true })
  try {
    if (change !== undefined) flipBit(join(to, change.file), change.at, change.bit)
    const noticed: string[] = []
    const found = await open(flip, noticed)
    // A single node stops at a damaged row, and its next start rebuilds the store.
    if (!noticed.includes('store-differs')) return found
    const again = await open({ ...flip, applied: flip.applied + 1 }, noticed)
    return again.how === 'open' ? { ...again, isRestarted: true } : again
  } finally {
    rmSync(to, { recursive: true, force: true })
  }
}

async function open(
  { to: directory, flags, applied, base: baseMin }: Flip,
  noticed: string[],
): Promise<FlipAnswer> {
  const config = configFromFlags(
    parseFlags([...flags, '--data-dir', directory, '--listen-redis-urls', 'redis://127.0.0.1:0'], {}),
  )
  const logger = {
    log: (level: string, event: string): void => {
      if (level === 'warn' || level === 'error') noticed.push(event)
    },
  }
  const world = { ...createEnvironment(config), logger }
  const nowhere = { clientAddresses: [], peerAddresses: [], metricsAddresses: [] }
  let failure: unknown
  const failed = (error: unknown): void => {
    failure = error
  }
  try {
    // Disable snapshots: one would release the log while it is being read.
    const never = Number.MAX_SAFE_INTEGER
    const calm = { ...config, ...nowhere, snapshotCount: never, snapshotLogBytesMin: never }
    const opened = await startServer(calm, { failed }, world)
    try {
      await settled(opened, applied)
      const state = await describe(opened, baseMin)
      if (failure !== undefined) throw failure
      return { how: 'open', state, applied: opened.core.appliedIndex, isNoticed: noticed.length > 0 }
    } finally {
      await opened.stop()
    }
  } catch (error) {
    const code = isQuorateError(error) ? error.code : 'uncaught'
    return { how: 'refused', code, text: error instanceof Error ? error.message : String(error) }
  }
}

async function settled({ core }: Awaited<ReturnType<typeof startServer>>, applied: number): Promise<void> {
  if (applied === 0) await sleep(settleMs)
  const untilMs = performance.now() + settleMs
  while (core.appliedIndex < applied && performance.now() < untilMs) await sleep(pollMs)
}

async function describe(
  { node, core, redisAddresses }: Awaited<ReturnType<typeof startServer>>,
  baseMin: number,
): Promise<string> {
  const [recovered] = node.log.recovered
  if (recovered === undefined) return 'an empty log'
  const { hardState, base, end } = recovered
  const entries: Entry[] = []
  for (let next = base.index + 1; next <= end.index;) {
    const read: { entries: readonly Entry[] } = await node.log.read(0, next, end.index + 1, readBytesMax)
    entries.push(...read.entries)
    next += read.entries.length
  }
  const snapshot = core.openSnapshot()
  const chunks: Uint8Array[] = []
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) chunks.push(chunk)
  snapshot.done()
  const { host = '', port = 0 } = redisAddresses[0] ?? {}
  const redis = await describeRounds({ host, redisPort: port })
  return JSON.stringify({
    redis: crc32c(new TextEncoder().encode(redis)),
    term: hardState.term,
    vote: String(hardState.vote),
    ...logSummary(base.index, entries, baseMin),
    end: `${end.index} ${end.term} ${end.chain}`,
    applied: core.appliedIndex,
    appliedTerm: core.appliedTerm,
    revision: core.revision,
    digest: core.digest,
    compactRevision: core.compactRevision,
    rows: crc32c(Buffer.concat(chunks), 0, snapshotHeadBytes),
  })
}
