// One member alone: what it sends and reports when others send it this or that.
import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import { testTimings } from '../../../test/support/gossip/cluster.ts'
import { anyMessage } from '../../../test/support/gossip/messages.ts'
import { SeededRandom } from '../../base/util/index.ts'
import { encodeMessage, messageBytesMax, sizeOfPiggyback } from './codec.ts'
import type {
  Gossip,
  GossipOptions,
  GossipOutput,
  MemberRecord,
  Message,
  OutgoingMessage,
  Piggyback,
} from './contract.ts'
import { createGossip } from './gossip.ts'
import { PiggybackQueue, type Subject, urgency } from './piggyback.ts'

const options: GossipOptions = {
  cluster: 7n,
  id: 1n,
  generation: 5,
  address: 'm1',
  seeds: [],
  splitRule: 'keep-all',
  timings: testTimings,
  membersMax: 100,
  random: new SeededRandom(1),
}

function recordOf(id: bigint, change: Partial<MemberRecord> = {}): MemberRecord {
  const record = { id, generation: 5, incarnation: 0, address: `m${id}`, accusers: [], endedSeconds: 0 }
  return { ...record, status: 'alive', ...change }
}

function pingFrom(id: bigint, records: readonly MemberRecord[] = []): Message {
  const piggybacks = records.map((record): Piggyback => ({ kind: 'record', record }))
  return { kind: 'ping', sequence: 9, cluster: 7n, from: recordOf(id), to: 1n, piggybacks }
}

/** Member 1 at 0 ms, which knows the others. */
function memberWith(...others: readonly bigint[]): Gossip {
  const gossip = createGossip({ ...options, random: new SeededRandom(1) }, 0)
  for (const id of others) gossip.receive(pingFrom(id), 0)
  return gossip
}

/** Ticks at every deadline until `endMs`, and answers nothing. */
function pass(gossip: Gossip, first: GossipOutput, endMs: number): GossipOutput {
  const messages = [...first.messages]
  const events = [...first.events]
  let { deadlineMs } = first
  while (deadlineMs <= endMs) {
    const output = gossip.tick(deadlineMs)
    messages.push(...output.messages)
    events.push(...output.events)
    deadlineMs = output.deadlineMs
  }
  return { messages, events, deadlineMs }
}

const kindsOf = ({ events }: GossipOutput): string[] => events.map(({ kind, id }) => `${id} ${kind}`)
const pingsTo = (messages: readonly OutgoingMessage[], to: bigint): OutgoingMessage[] =>
  messages.filter(({ message }) => message.kind === 'ping' && message.to === to)

test('a member that does not answer is pinged by others, then suspected, asked once more, and then failed', () => {
  const gossip = memberWith(2n, 3n)
  const silent = pass(gossip, gossip.tick(0), 30_000)
  const [ping, again, request] = silent.messages.filter(({ message }) => message.kind !== 'compare')
  assert.equal(ping?.message.kind, 'ping')
  assert.deepEqual([again?.message.kind, again?.address], ['ping', ping?.address])
  assert.equal(request?.message.kind, 'pingRequest')
  assert.notEqual(request?.address, ping?.address)
  assert.deepEqual(kindsOf(silent).sort(), ['2 failed', '2 suspected', '3 failed', '3 suspected'])
})

test('each round reaches every member once, in an order of its own', () => {
  const others = [2n, 3n, 4n, 5n, 6n, 7n, 8n, 9n]
  const gossip = memberWith(...others)
  const targets: bigint[] = []
  for (let { deadlineMs, messages } = gossip.tick(0); targets.length < 24;) {
    for (const { message } of messages) {
      if (message.kind !== 'ping') continue
      targets.push(message.to)
      gossip.receive({ ...pingFrom(message.to), kind: 'ack', sequence: message.sequence }, deadlineMs - 1)
    }
    ;({ deadlineMs, messages } = gossip.tick(deadlineMs))
  }
  const rounds = [targets.slice(0, 8), targets.slice(8, 16), targets.slice(16, 24)]
  for (const round of rounds) assert.deepEqual(round.toSorted(), others)
  assert.equal(new Set(rounds.map((round) => round.join())).size, 3)
})

test('a comparison that finds nothing goes on while the checksums differ, and ends when they are equal', () => {
  const gossip = memberWith(2n, 3n, 4n)
  const own = gossip.tick(0).messages.find(({ message }) => message.kind === 'compare')?.message
  assert.ok(own?.kind === 'compare')
  // About members 1 and 2, both know the same.
  const digests = own.digests.filter(({ id }) => id < 3n)
  const compare = { ...pingFrom(2n), kind: 'compare' as const, first: 0n, end: 3n, digests }
  assert.deepEqual(gossip.receive({ ...compare, checksum: own.checksum }, 1).messages, [])
  const [response] = gossip.receive({ ...compare, checksum: own.checksum + 1 }, 1).messages
  assert.ok(response?.message.kind === 'update')
  assert.deepEqual([response.message.states, response.message.wanted, response.message.next], [[], [], 3n])
})

test('a member answers a limited number of comparisons in a period', () => {
  const gossip = memberWith(2n, 3n)
  gossip.tick(0)
  const compare: Message = { ...pingFrom(2n), kind: 'compare', first: 0n, end: 0n, digests: [], checksum: 0 }
  const respond = (nowMs: number): number => gossip.receive(compare, nowMs).messages.length
  const answers = Array.from({ length: 20 }, () => respond(10)).filter((count) => count > 0)
  assert.equal(answers.length, 8)
  gossip.tick(1000)
  assert.equal(respond(1001), 1)
})

test('every message to a suspected member begins with the suspicion', () => {
  const gossip = memberWith(2n, 3n)
  gossip.receive(pingFrom(3n, [recordOf(2n, { status: 'suspected', accusers: [3n] })]), 0)
  // Others have heard it often enough.
  for (let i = 0; i < 10; i++) gossip.receive(pingFrom(3n), 5)
  assert.deepEqual(gossip.receive(pingFrom(3n), 5).messages[0]?.message.piggybacks, [])
  const { messages } = gossip.receive(pingFrom(2n), 10)
  assert.equal(messages[0]?.message.kind, 'ack')
  const first = messages[0]?.message.piggybacks[0]
  assert.deepEqual(first, { kind: 'record', record: recordOf(2n, { status: 'suspected', accusers: [3n] }) })
})

test('a member refutes the suspicion of itself, and only it', () => {
  const gossip = memberWith(2n, 3n)
  const suspicions = [1n, 2n].map((id) => recordOf(id, { status: 'suspected', accusers: [3n] }))
  const { messages } = gossip.receive(pingFrom(3n, suspicions), 10)
  assert.equal(messages[0]?.message.from.incarnation, 1)
  assert.deepEqual(
    gossip.members(10).map(({ id, incarnation, status }) => [id, incarnation, status]),
    [
      [1n, 1, 'alive'],
      [2n, 0, 'suspected'],
      [3n, 0, 'alive'],
    ],
  )
})

test('after a pause, nobody is suspected for the silence, no suspicion is shorter, and phi does not rise', () => {
  const gossip = memberWith(2n, 3n, 4n)
  gossip.tick(0)
  const before = gossip.members(0).map(({ phi }) => phi)
  // The ping of the first period was not answered, because this member was not there to receive anything.
  assert.deepEqual(kindsOf(gossip.tick(60_000)), [])
  const after = gossip.members(60_000).map(({ phi }) => phi)
  assert.ok(
    after.every((phi, i) => phi < (before[i] ?? 0) + 1),
    `${before}, then ${after}`,
  )

  const { deadlineMs } = gossip.receive(
    pingFrom(3n, [recordOf(2n, { status: 'suspected', accusers: [3n] })]),
    60_010,
  )
  assert.ok(deadlineMs < 62_000)
  const woken = gossip.tick(deadlineMs + 60_000)
  assert.deepEqual(kindsOf(woken), [])
  const later = pass(gossip, woken, deadlineMs + 62_000)
  assert.ok(!kindsOf(later).includes('2 failed'))
})

test('a member that others have given up gets a last ping, and its answer saves it', () => {
  const gossip = memberWith(2n, 3n)
  const given = gossip.receive(pingFrom(3n, [recordOf(2n, { status: 'failed' })]), 0)
  assert.deepEqual(kindsOf(given), ['2 suspected'])
  // Its time ends after four periods. Only then does the answer arrive.
  const last = pass(gossip, given, 4100)
  assert.ok(!kindsOf(last).includes('2 failed'))
  const lastPing = pingsTo(last.messages, 2n).at(-1)
  assert.equal(lastPing?.message.piggybacks[0]?.kind, 'record')
  const response: Message = { ...pingFrom(2n), from: recordOf(2n, { incarnation: 1 }) }
  assert.deepEqual(kindsOf(gossip.receive(response, 4200)), ['2 recovered'])
})

test('a tick leaves nothing due, also when its own judgement ends the time to refute of a member', () => {
  const others = [2n, 3n, 4n, 5n]
  const gossip = memberWith(...others)
  // Two accusers leave each of them eleven periods. This member is the third one, which leaves only four: they may be over.
  const suspicions = others.map((id) => {
    return recordOf(id, { status: 'suspected', accusers: others.filter((other) => other !== id).slice(0, 2) })
  })
  let { deadlineMs } = gossip.receive(pingFrom(2n, suspicions), 0)
  while (deadlineMs < 20_000) {
    const output = gossip.tick(deadlineMs)
    assert.ok(output.deadlineMs > deadlineMs, `the tick at ${deadlineMs} ms is to be repeated at once`)
    deadlineMs = output.deadlineMs
  }
})

test('a ping for a member that does not ack gets a nack, so that the requester trusts its own network', () => {
  const gossip = memberWith(2n, 3n)
  const request: Message = { ...pingFrom(2n), kind: 'pingRequest', sequence: 77, target: 3n }
  const asked = gossip.receive(request, 10)
  assert.equal(pingsTo(asked.messages, 3n).length, 1)
  const answers = pass(gossip, asked, 400).messages.filter(({ message }) => message.kind === 'nack')
  assert.deepEqual(
    answers.map(({ address, message }) => [address, message.kind === 'nack' && message.sequence]),
    [['m2', 77]],
  )
})

test('a member that has moved is not suspected for the silence at its old address', () => {
  const gossip = memberWith(2n)
  const { deadlineMs } = gossip.tick(0)
  assert.ok(deadlineMs < 1000)
  const moved: Message = { ...pingFrom(2n), from: recordOf(2n, { generation: 6, address: 'n2' }) }
  const output = pass(gossip, gossip.receive(moved, 100), 1000)
  assert.deepEqual(kindsOf(output), ['2 restarted'])
  assert.equal(output.messages.at(-1)?.address, 'n2')
})

test('who ended long ago is not learnt any more, because all are about to forget it', () => {
  const removed = (id: bigint, endedSeconds: number): MemberRecord =>
    recordOf(id, { status: 'removed', endedSeconds })
  const gossip = memberWith(2n)
  // They are remembered for 600 seconds.
  gossip.receive(pingFrom(2n, [removed(3n, 590), removed(4n, 100)]), 0)
  assert.deepEqual(
    gossip.members(0).map(({ id }) => id),
    [1n, 2n, 4n],
  )
})

test('a message to another identity at this address gets no response', () => {
  const gossip = memberWith(2n)
  const { messages, events } = gossip.receive({ ...pingFrom(3n), to: 50n }, 10)
  assert.deepEqual([messages, events], [[], []])
})

test('rumours are told by urgency, then the least told first, and never beyond the room that there is', () => {
  const queue = new PiggybackQueue()
  const lookUp = ({ id }: Subject): Piggyback => ({
    kind: 'record',
    record: recordOf(id, { address: 'a'.repeat(40) }),
  })
  const size = sizeOfPiggyback(lookUp({ id: 2n, key: undefined }))
  const tell = (count: number): string =>
    queue
      .take({ bytesMax: size * (count + 0.9), sentCountMax: 2 }, lookUp)
      .map((piggyback) => (piggyback.kind === 'record' ? piggyback.record.id : ''))
      .join(' ')
  queue.add({ id: 2n, key: undefined }, urgency.arrival)
  queue.add({ id: 3n, key: undefined }, urgency.arrival)
  queue.add({ id: 4n, key: undefined }, urgency.suspicion)
  assert.equal(tell(1), '4')
  assert.equal(tell(2), '4 2')
  assert.equal(tell(1), '3')
  assert.equal(tell(9), '3 2')
  assert.equal(tell(9), '', 'each was told twice')
  assert.equal(queue.size, 0)
})

test('no message that the format allows breaks a member, and its own messages keep the limit', async () => {
  const id = fc.bigInt({ min: 1n, max: 6n })
  const inputs = fc.array(fc.tuple(anyMessage({ id, cluster: fc.constant(7n) }), fc.nat({ max: 3000 })), {
    minLength: 1,
    maxLength: 12,
  })
  await fc.assert(
    fc.property(inputs, (steps) => {
      const gossip = createGossip({ ...options, membersMax: 4, random: new SeededRandom(1) }, 0)
      let nowMs = 0
      for (const [message, ms] of steps) {
        nowMs += ms
        for (const output of [gossip.receive(message, nowMs), gossip.tick(nowMs)]) {
          for (const sent of output.messages) assert.ok(encodeMessage(sent.message).length <= messageBytesMax)
        }
        assert.ok(gossip.members(nowMs).length <= 4)
      }
    }),
  )
})

test('a member that has failed is told so, however long ago that was news', () => {
  const gossip = memberWith(3n)
  gossip.receive(pingFrom(3n, [recordOf(2n, { status: 'failed' })]), 0)
  const { messages } = gossip.receive(pingFrom(2n), 10)
  assert.deepEqual(messages[0]?.message.piggybacks[0], {
    kind: 'record',
    record: recordOf(2n, { status: 'failed' }),
  })
})

test('nobody else sets the entries of a member, and no other member has more than 16 here', () => {
  const gossip = memberWith(2n)
  for (const owner of [1n, 2n]) {
    for (let version = 1; version <= 20; version++) {
      const entry = { key: `key ${version}`, version, value: Uint8Array.of(version) }
      gossip.receive({ ...pingFrom(2n), piggybacks: [{ kind: 'entry', owner, generation: 5, entry }] }, 10)
    }
  }
  assert.deepEqual(
    gossip.members(10).map(({ entries }) => entries.size),
    [0, 16],
  )
})

test('a member pings for others only 32 times at once', () => {
  const gossip = memberWith(2n, 3n)
  const messages = Array.from({ length: 50 }, (_, sequence) => {
    const request: Message = { ...pingFrom(2n), kind: 'pingRequest', sequence, target: 3n }
    return gossip.receive(request, 10).messages
  })
  assert.equal(pingsTo(messages.flat(), 3n).length, 32)
})
