import assert from 'node:assert/strict'
import test from 'node:test'
import { SeededRandom, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { type Body, Inbox, Receiver, ReplayBuffer, readDatagram, Sender, writeDatagram } from './index.ts'

const publisher = '0123456789abcdef'

/** A publisher and a subscriber. A step is a millisecond. */
class Pair {
  readonly inbox = new Inbox()
  readonly buffer = new ReplayBuffer()
  readonly sender = new Sender(this.buffer)
  readonly receiver = new Receiver(publisher, this.inbox)
  /** The delay of each copy of a datagram. */
  delaysMs: (body: Body) => number[] = () => [1]
  sentCount = 0
  readonly #arrivals = new Map<number, Body[]>()
  #nowMs = 0

  publish(count: number): void {
    for (let i = 0; i < count; i++) {
      this.buffer.add(utf8Encode(`${this.buffer.end}`))
      this.#send(this.sender.onAdded(this.#nowMs))
    }
  }

  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      for (const body of this.#arrivals.get(++this.#nowMs) ?? []) {
        if (body.kind !== 'status') this.#send(this.receiver.receive(body))
        else for (const message of this.sender.onStatus(body, this.#nowMs)) this.#send(message)
      }
      if (this.sender.dueMs <= this.#nowMs) this.#send(this.sender.poll(this.#nowMs))
    }
  }

  /** Runs of messages and gaps, which must follow each other without a hole. */
  read(): string[] {
    const runs: { kind: string; from: number; to: number }[] = []
    for (let each = this.inbox.take(); each !== undefined; each = this.inbox.take()) {
      const { from, to } = each.kind === 'gap' ? each : { from: each.sequence, to: each.sequence + 1 }
      if (each.kind === 'message') assert.equal(utf8Decode(each.payload), `${from}`)
      const last = runs.at(-1)
      assert.equal(from, last?.to ?? from)
      if (last?.kind === each.kind) last.to = to
      else runs.push({ kind: each.kind, from, to })
    }
    return runs.map(({ kind, from, to }) => `${kind} ${from}-${to}`)
  }

  #send(body: Body | undefined): void {
    if (body === undefined) return
    this.sentCount++
    for (const delayMs of this.delaysMs(body)) {
      const arrivals = this.#arrivals.get(this.#nowMs + delayMs) ?? []
      this.#arrivals.set(this.#nowMs + delayMs, arrivals)
      arrivals.push(body)
    }
  }
}

test('with 5 % of the datagrams lost, doubled and late, the subscriber gets the exact sequence', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const random = new SeededRandom(seed)
    const pair = new Pair()
    const delayMs = (): number => (random.chance(0.05) ? random.between(2, 50) : 1)
    pair.delaysMs = () =>
      random.chance(0.05) ? [] : random.chance(0.05) ? [delayMs(), delayMs()] : [delayMs()]
    for (let i = 0; i < 100; i++) {
      pair.publish(5)
      pair.pass(random.between(0, 5))
    }
    pair.pass(1_000)
    assert.deepEqual(pair.read(), ['message 0-500'], `seed ${seed}`)
    assert.ok(pair.sender.isSettled && pair.sentCount < 800, `seed ${seed}: ${pair.sentCount} datagrams`)
  }
})

test('the loss of the last message is repaired within milliseconds', () => {
  const pair = new Pair()
  pair.pass(500)
  pair.delaysMs = () => []
  pair.publish(1)
  pair.delaysMs = () => [1]
  pair.pass(13)
  assert.deepEqual(pair.read(), ['message 0-1'])
})

test('repeats are slow while they are lost too, and fast when they arrive', () => {
  const pair = new Pair()
  pair.delaysMs = ({ kind }) => (kind === 'message' ? [] : [1])
  pair.publish(4_000)
  pair.pass(1_000)
  assert.ok(pair.sentCount < 4_000 + 900, `${pair.sentCount} datagrams`)
  pair.delaysMs = () => [1]
  pair.pass(800)
  assert.deepEqual(pair.read(), ['message 0-4000'])
})

test('what has left the replay buffer is a gap with its range, and a silent subscriber gets only polls', () => {
  const pair = new Pair()
  pair.publish(10)
  pair.pass(100)
  pair.delaysMs = () => []
  pair.publish(1)
  pair.delaysMs = () => [1]
  pair.publish(1)
  pair.delaysMs = () => []
  pair.pass(10_000)
  const { sentCount } = pair
  pair.publish(9_988)
  assert.equal(pair.sentCount, sentCount)
  pair.delaysMs = () => [1]
  pair.pass(2_000)
  assert.deepEqual(pair.read(), [
    'message 0-10',
    'gap 10-11',
    'message 11-12',
    'gap 12-5904',
    'message 5904-10000',
  ])
})

test('a subscriber that gives up on its publisher gets what it has, between gaps', () => {
  const pair = new Pair()
  const window = { start: 3, oldest: 3, end: 7 }
  pair.receiver.receive({ kind: 'message', ...window, sequence: 5, payload: utf8Encode('5') })
  assert.deepEqual(pair.read(), [])
  pair.receiver.giveUp()
  assert.deepEqual(pair.read(), ['gap 3-5', 'message 5-6', 'gap 6-7'])
})

test('a slow subscriber keeps the newest messages, and sees the others as a gap', () => {
  const pair = new Pair()
  pair.publish(10_500)
  pair.pass(1)
  assert.deepEqual(pair.read(), ['gap 0-500', 'message 500-10500'])
})

test('a datagram has the documented bytes, and a malformed one is refused', () => {
  const window = { start: 1, oldest: 2, end: 300 }
  const head = (kind: number): number[] => [...Buffer.from('020123456789abcdef0700000000000000', 'hex'), kind]
  const cases: [Body, number[]][] = [
    [
      { kind: 'message', ...window, sequence: 5, payload: Uint8Array.of(65) },
      [...head(1), 1, 2, 172, 2, 5, 65],
    ],
    [{ kind: 'poll', ...window }, [...head(2), 1, 2, 172, 2]],
    [{ kind: 'status', next: 4, missing: [{ from: 4, to: 6 }] }, [...head(3), 4, 4, 6]],
  ]
  for (const [body, bytes] of cases) {
    const datagram = { sender: publisher, counter: 7, body }
    assert.deepEqual([...writeDatagram(datagram)], bytes)
    assert.deepEqual(readDatagram(Uint8Array.from(bytes)), datagram)
  }
  const malformed = [
    [],
    head(2),
    [...head(9), 0, 0, 1, 0],
    [...head(1), 0, 0, 1, 1],
    [...head(2), 0, 0, 255, 127],
  ]
  for (const bytes of malformed) assert.equal(readDatagram(Uint8Array.from(bytes)), undefined)
})
