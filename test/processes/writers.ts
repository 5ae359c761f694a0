// Clients that write continuously while nodes fail and restart, and record which writes were acknowledged.
import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, bytesOf, messagesOf, numberOf, prefixRange, revisionOf } from '../support/keys.ts'
import { eventually, type ProcessNode } from './harness.ts'

const prefix = 'w/'
const callDeadlineMs = 5_000
const pauseAfterErrorMs = 25

export class Writers {
  readonly #nodes: readonly ProcessNode[]
  readonly #work: Promise<void>[]
  /** Key to the revision in the acknowledgement. */
  readonly #acknowledged = new Map<string, number>()
  readonly #attempted = new Set<string>()
  #isStopped = false
  #lastMs = performance.now()
  errorCount = 0
  /** The longest time without any acknowledgement, in milliseconds. */
  longestGapMs = 0

  /** Writer i starts with node i and moves to the next node after an error. No key is written twice. */
  constructor(t: Pick<TestContext, 'after'>, nodes: readonly ProcessNode[], count: number, pauseMs = 0) {
    this.#nodes = nodes
    this.#work = Array.from({ length: count }, (_, i) => this.#write(i, pauseMs))
    // Stop the writers of a failed test.
    t.after(() => {
      this.#isStopped = true
    })
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.size
  }

  async acknowledged(count: number): Promise<void> {
    await eventually(`${count} acknowledged writes`, () => {
      if (this.#acknowledged.size >= count) return true
      throw new Error(`${this.#acknowledged.size} acknowledged, ${this.errorCount} failed`)
    })
  }

  /** Resolves after `count` more acknowledgements. */
  more(count: number): Promise<void> {
    return this.acknowledged(this.#acknowledged.size + count)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#work)
  }

  /** Checks that each acknowledged write exists exactly once, at its revision, and that no other keys exist. */
  async check(node: ProcessNode): Promise<void> {
    assert.ok(this.#acknowledged.size > 0, 'something was acknowledged')
    const answer = await node.must('range', prefixRange(prefix))
    const found = new Map<string, number>()
    for (const kv of messagesOf(answer.kvs)) {
      const key = Buffer.from(bytesOf(kv.key)).toString()
      assert.equal(Buffer.from(bytesOf(kv.value)).toString(), valueFor(key))
      assert.equal(kv.version, 1, `${key} was written once`)
      found.set(key, numberOf(kv.mod_revision))
    }
    const lost = [...this.#acknowledged].filter(([key, revision]) => found.get(key) !== revision)
    assert.deepEqual(lost, [], `acknowledged writes are missing or have another revision on ${node.name}`)
    const unexpected = [...found.keys()].filter((key) => !this.#attempted.has(key))
    assert.deepEqual(unexpected, [])
  }

  async #write(writer: number, pauseMs: number): Promise<void> {
    let at = writer
    for (let count = 0; !this.#isStopped; count++) {
      const node = this.#nodes[at % this.#nodes.length]
      assert.ok(node !== undefined)
      const key = `${prefix}${writer}/${count}`
      this.#attempted.add(key)
      const request = { key: bytes(key), value: bytes(valueFor(key)) }
      const answer = await node.call('put', request, callDeadlineMs)
      if (answer.code === 0) {
        this.#acknowledged.set(key, revisionOf(answer.message))
        const nowMs = performance.now()
        this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#lastMs)
        this.#lastMs = nowMs
        if (pauseMs > 0) await sleep(pauseMs)
        continue
      }
      this.errorCount++
      at++
      await sleep(pauseAfterErrorMs)
    }
  }
}

function valueFor(key: string): string {
  return `value of ${key}`
}
