import type { ListedObject } from '../../../base/io/index.ts'
import { isQuorateError } from '../../../base/util/index.ts'
import { isTableKey } from './backup-store.ts'
import { timelinePrefix } from './timeline.ts'

/** Yields the sizes of the parts that it has read. Errors: `data-damaged`, `format-unsupported`, those of the store. */
type Verification = AsyncGenerator<number, void, void>

interface Damage {
  readonly key: string
  readonly cause: string
}

interface Candidate {
  readonly key: string
  readonly bytes: number
  readonly modifiedMs: number
  /** The object's time shows that it was written again, perhaps with the same content. */
  isSuspect: boolean
  /** It has been read to its end. */
  isDone: boolean
  attemptCount: number
  /** The reading that is under way. A large object takes several rounds. */
  open?: Verification | undefined
  damage?: string
}

const mebibyte = 1024 * 1024
const roundObjectsMax = 100
const roundBytesMax = 256 * mebibyte
/** Limits the reading of objects that are not suspect, so that a new saving voter does not cause the traffic of a restore. */
const allowanceBytesMax = 1024 * mebibyte
const allowanceBytesPerRound = mebibyte
/** An object is damaged after this many failed reads. The store answered a list before each, so a restore would fail too. */
const attemptsMax = 3

/**
 * Reads objects as a restore does, each once, in rounds beside the increments. Suspect objects come first, and all of them are
 * read. The others follow, the newest first, as far as the allowance lasts.
 */
export class ContentCheck {
  readonly #verify: (key: string) => Verification
  readonly #onDamage: () => void
  readonly #candidates = new Map<string, Candidate>()
  #allowanceBytes = allowanceBytesMax
  #isReading = false

  constructor(verify: (key: string) => Verification, onDamage: () => void) {
    this.#verify = verify
    this.#onDamage = onDamage
  }

  /** The first damaged object, if any. It is reported for as long as the object is needed. */
  get damage(): Damage | undefined {
    for (const { key, damage } of this.#candidates.values())
      if (damage !== undefined) return { key, cause: damage }
    return undefined
  }

  /** Adds an object to check. For a known object, only `isSuspect` can be set. */
  add({ key, bytes = 0, modifiedMs = 0 }: ListedObject, isSuspect: boolean): void {
    const known = this.#candidates.get(key)
    if (known !== undefined) known.isSuspect ||= isSuspect
    else this.#candidates.set(key, { key, bytes, modifiedMs, isSuspect, isDone: false, attemptCount: 0 })
  }

  keepOnly(isNeeded: (key: string) => boolean): void {
    for (const { key, open } of this.#candidates.values()) {
      if (isNeeded(key)) continue
      this.#candidates.delete(key)
      void open?.return()
    }
  }

  /** Starts a round in the background, unless the last one still runs. */
  startRound(): void {
    if (this.#isReading) return
    this.#isReading = true
    this.#allowanceBytes = Math.min(allowanceBytesMax, this.#allowanceBytes + allowanceBytesPerRound)
    void this.#readRound().finally(() => {
      this.#isReading = false
    })
  }

  async #readRound(): Promise<void> {
    let [leftCount, leftBytes] = [roundObjectsMax, roundBytesMax]
    const unread = [...this.#candidates.values()].filter(({ isDone }) => !isDone)
    for (const candidate of unread.sort(byUrgency)) {
      if (leftCount === 0 || leftBytes <= 0) return
      if (!this.#candidates.has(candidate.key) || !this.#admit(candidate)) continue
      leftCount--
      try {
        leftBytes -= await this.#read(candidate, leftBytes)
      } catch (error) {
        this.#noteFailure(candidate, error)
        return
      }
    }
  }

  /** Whether the object may be read now. Its size is taken from the allowance, unless it is suspect or has been begun. */
  #admit({ isSuspect, attemptCount, bytes }: Candidate): boolean {
    if (isSuspect || attemptCount > 0) return true
    if (bytes > this.#allowanceBytes) return false
    this.#allowanceBytes -= bytes
    return true
  }

  /** Returns how much it has read. It pauses after the part that reaches `bytesMax`. */
  async #read(candidate: Candidate, bytesMax: number): Promise<number> {
    if (candidate.open === undefined) candidate.attemptCount++
    const open = candidate.open ?? this.#verify(candidate.key)
    candidate.open = open
    let bytes = 0
    while (bytes < bytesMax && !candidate.isDone) {
      const part = await open.next()
      if (part.done) candidate.isDone = true
      else bytes += part.value
    }
    if (candidate.isDone) candidate.open = undefined
    return bytes
  }

  #noteFailure(candidate: Candidate, error: unknown): void {
    if (!isQuorateError(error)) throw error
    candidate.open = undefined
    // A later release has written it, and can restore it.
    if (error.code === 'format-unsupported') candidate.isDone = true
    else if (error.code === 'data-damaged' || candidate.attemptCount >= attemptsMax) {
      candidate.isDone = true
      candidate.damage = error.message
      this.#onDamage()
    }
  }
}

/**
 * Returns the keys of objects that were rewritten: their time is later than that of an object that was written after them.
 * `listed` is a sorted list of pieces or of saves. Pieces are written in the order of their keys. A table is written after the
 * objects of its save, and of all earlier ones. Only the store's own times are compared, so the clocks of the nodes do not
 * matter.
 */
export function suspectKeys(listed: readonly ListedObject[]): ReadonlySet<string> {
  const keys = new Set<string>()
  let latestMs = Number.POSITIVE_INFINITY
  for (const { key, modifiedMs } of listed.toReversed()) {
    if (modifiedMs === undefined) continue
    if (modifiedMs > latestMs) keys.add(key)
    else if (key.startsWith(timelinePrefix) || isTableKey(key)) latestMs = modifiedMs
  }
  return keys
}

function byUrgency(left: Candidate, right: Candidate): number {
  return (
    Number(right.isSuspect) - Number(left.isSuspect) ||
    right.attemptCount - left.attemptCount ||
    right.modifiedMs - left.modifiedMs
  )
}
