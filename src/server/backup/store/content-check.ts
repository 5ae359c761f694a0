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
  /** Its time shows that it was written again, perhaps with the same content. */
  isSuspect: boolean
  /** It has been read to its end. */
  isDone: boolean
  attemptCount: number
  /** A large object takes several rounds. */
  open?: Verification | undefined
  damage?: string
}

const mebibyte = 1024 * 1024
const roundObjectsMax = 100
const roundBytesMax = 256 * mebibyte
/** For objects that are not suspect. It keeps a change of the saving voter from costing the traffic of a restore. */
const allowanceBytesMax = 1024 * mebibyte
const allowanceBytesPerRound = mebibyte
/** The store has answered a list before each of them, so a restore would fail too. */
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

  /** It stays for as long as its object is needed. */
  get damage(): Damage | undefined {
    for (const { key, damage } of this.#candidates.values())
      if (damage !== undefined) return { key, cause: damage }
    return undefined
  }

  /** An object that is known already can only become suspect. */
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

  /** It does nothing while the last round runs. */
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

  /** Takes the size of an object from the allowance, unless it is suspect or has been begun. */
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
 * The keys of those that are newer than an object which was written after them. `listed` is a sorted list of pieces or of saves.
 * Pieces are written in the order of their keys. A table is written after the objects of its save, and of all earlier ones.
 * Only the store's own times are compared, so the clocks of the nodes do not matter.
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
