// Consumers take records at random, die, hang, reject and return them, while leaders change. A checker knows what the clients
// were told, and compares each response with it.
import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom } from '../../base/util/index.ts'
import { errorCodes } from '../codec/index.ts'
import { type ShareLimits, SharePartition, type StoredBatch } from './index.ts'

const members = ['anna', 'ben', 'carl']
const stepsPerRun = 400
const accept = 1
const release = 2
const reject = 3

/** The clients' view of one record. */
interface Seen {
  /** The highest count of its deliveries. */
  count: number
  /** The member that may work on it, according to the present leader. */
  holder: { readonly member: string; untilMs: number } | undefined
  /** `maybe`: the response to an acknowledgement was lost. */
  outcome: 'open' | 'accepted' | 'rejected' | 'maybe'
}

class Run {
  readonly #random: SeededRandom
  readonly #limits: ShareLimits
  readonly #batches: StoredBatch[] = []
  readonly #seen = new Map<number, Seen>()
  #partition: SharePartition
  #saved: Uint8Array
  #nowMs = 0

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
    this.#limits = {
      lockMs: 1_000,
      deliveriesMax: 1 + this.#below(5),
      openMax: 1 + this.#below(40),
      retryDelayMs: this.#below(2) * 500,
      hasDeadLetters: this.#below(2) === 0,
    }
    this.#partition = new SharePartition(0, this.#limits)
    this.#saved = this.#partition.encode()
  }

  run(): void {
    for (let i = 0; i < stepsPerRun; i++) this.#step()
    // In the end, a healthy consumer gets everything that is left.
    for (let i = 0; i < 10_000 && this.#partition.startOffset < this.#end; i++) {
      this.#nowMs += 500
      this.#partition.tick(this.#nowMs)
      this.#copyDead()
      this.#fetch('dora', false)
      this.#acknowledge('dora', () => accept, false)
    }
    assert.equal(this.#partition.startOffset, this.#end, 'every record is done')
    for (const [offset, { count, outcome }] of this.#seen)
      if (outcome === 'open')
        assert.ok(
          count >= this.#limits.deliveriesMax,
          `record ${offset} was given up after ${count} deliveries`,
        )
    for (let offset = 0; offset < this.#end; offset++)
      assert.ok(this.#seen.has(offset) || this.#isHidden(offset), `record ${offset} was delivered`)
  }

  get #end(): number {
    return this.#batches.at(-1)?.end ?? 0
  }

  #below(bound: number): number {
    return this.#random.between(0, bound)
  }

  #isHidden(offset: number): boolean {
    return this.#batches.some(({ first, end, isHidden }) => isHidden && offset >= first && offset < end)
  }

  #step(): void {
    const member = members[this.#below(members.length)] ?? ''
    // The leader dies before the change is durable, so nobody gets a response.
    const isLost = this.#below(20) === 0
    switch (this.#below(7)) {
      case 0: {
        const first = this.#end
        this.#batches.push({ first, end: first + 1 + this.#below(8), isHidden: this.#below(5) === 0 })
        break
      }
      case 1:
      case 2:
        this.#fetch(member, isLost)
        break
      case 3:
        this.#acknowledge(
          member,
          () => [accept, accept, accept, release, reject][this.#below(5)] ?? accept,
          isLost,
        )
        break
      case 4:
        this.#nowMs += this.#below(700)
        this.#partition.tick(this.#nowMs)
        break
      case 5:
        if (this.#below(3) === 0) {
          this.#partition.release(member, this.#nowMs)
          for (const seen of this.#seen.values()) if (seen.holder?.member === member) seen.holder = undefined
        } else this.#copyDead()
        break
      default:
        if (this.#below(5) === 0) this.#changeLeader()
    }
  }

  #changeLeader(): void {
    this.#partition = SharePartition.restore(this.#saved, this.#limits, this.#nowMs)
    for (const seen of this.#seen.values()) seen.holder = undefined
  }

  /** Returns whether the clients get a response. */
  #save(isLost: boolean): boolean {
    if (isLost) this.#changeLeader()
    else this.#saved = this.#partition.encode()
    return !isLost
  }

  #copyDead(): void {
    for (const { first, end } of this.#partition.deadRecords()) this.#partition.markCopied(first, end)
  }

  #fetch(member: string, isLost: boolean): void {
    this.#partition.tick(this.#nowMs)
    const from = this.#partition.nextOffset(this.#nowMs)
    if (from === undefined) return
    const batches = this.#batches.filter(({ end }) => end > from).slice(0, 1 + this.#below(4))
    const isExact = this.#below(2) === 0
    const countMax = 1 + this.#below(10)
    const delivered = this.#partition.acquire({ member, from, batches, countMax, isExact }, this.#nowMs)
    if (!this.#save(isLost)) return
    let total = 0
    for (const { first, end, count } of delivered) {
      total += end - first
      for (let offset = first; offset < end; offset++) this.#delivered(member, offset, count)
    }
    if (isExact) assert.ok(total <= countMax, 'a consumer gets no more than it wants')
  }

  #delivered(member: string, offset: number, count: number): void {
    const seen = this.#seen.get(offset) ?? { count: 0, holder: undefined, outcome: 'open' }
    this.#seen.set(offset, seen)
    assert.ok(!this.#isHidden(offset), `record ${offset} is hidden`)
    assert.notEqual(seen.outcome, 'accepted', `record ${offset} was acknowledged`)
    assert.notEqual(seen.outcome, 'rejected', `record ${offset} was rejected`)
    assert.ok(
      seen.holder === undefined || seen.holder.untilMs <= this.#nowMs,
      `record ${offset} has a holder`,
    )
    assert.ok(count > seen.count, `record ${offset} had delivery ${seen.count}, and has ${count} now`)
    seen.count = count
    seen.holder = { member, untilMs: this.#nowMs + this.#limits.lockMs }
  }

  /** The member acknowledges one record after the other, also for those that it may have lost. */
  #acknowledge(member: string, typeOf: () => number, isLost: boolean): void {
    for (const [offset, seen] of [...this.#seen]) {
      const { holder } = seen
      if (holder?.member !== member) continue
      const type = typeOf()
      const acknowledgement = { firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }
      const code = this.#partition.acknowledge(member, [acknowledgement], this.#nowMs)
      const isHeld = holder.untilMs > this.#nowMs
      assert.equal(code === errorCodes.none, isHeld, `record ${offset}: only the holder can answer for it`)
      seen.holder = undefined
      const outcome = type === release ? 'open' : type === accept ? 'accepted' : 'rejected'
      if (isHeld) seen.outcome = isLost && outcome !== 'open' ? 'maybe' : outcome
    }
    this.#save(isLost)
  }
}

test('each record is delivered to one consumer at a time, and never after it was acknowledged', () => {
  for (let seed = 1; seed <= 100; seed++) {
    try {
      new Run(seed).run()
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error })
    }
  }
})
