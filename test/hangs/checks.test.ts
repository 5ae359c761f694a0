import assert from 'node:assert/strict'
import test from 'node:test'
import { checkLane, type History, hasProgressed, type LogRules, type Rules, wasDisturbed } from './checks.ts'
import { type ClientEvent, parseEvent } from './events.ts'

const strict: LogRules = { kind: 'log', order: 'always', mayRepeat: false, mayFail: false, reader: 'none' }
const retried: LogRules = { ...strict, order: 'unless-delayed', mayRepeat: true, mayFail: true }
const ttl = { kind: 'expiry', ttlMs: 2_000, lateMsMax: 1_000, restartsAfterFault: false } as const

/** Each event is KIND NUMBER [DETAIL]. The first happens at 1,000 ms, and each further one a second later. */
function eventsOf(story: string): ClientEvent[] {
  return story.split(', ').map((event, i) => parseEvent(`${1_000 * (i + 1)} ${event.replace(' ', ' lane ')}`))
}

function verdict(rules: Rules, story: string, numbers: number[] = [], more: Partial<History> = {}): string {
  const stored = numbers.map((number, position) => ({ number, position }))
  const findings = checkLane(rules, { events: eventsOf(story), stored, faults: [], delays: [], ...more })
  return findings.map(({ kind }) => kind).join()
}

const twoWrites = 'called 1, acknowledged 1 0, called 2, acknowledged 2 1'

test('an acknowledged write must be stored, at the position that was acknowledged', () => {
  assert.equal(verdict(strict, twoWrites, [1, 2]), '')
  assert.equal(verdict(strict, twoWrites, [1]), 'lost')
  assert.equal(verdict(retried, twoWrites, [1, 1, 2]), 'lost')
  assert.equal(verdict(strict, 'called 1, acknowledged 1'), 'lost')
})

test('only a client that repeats writes may store one twice', () => {
  assert.equal(verdict(strict, twoWrites, [1, 2, 2]), 'repeated')
  assert.equal(verdict(retried, twoWrites, [1, 2, 2]), '')
})

test('what was aborted or never written must not be stored', () => {
  assert.equal(verdict(strict, `${twoWrites}, called 3, aborted 3`, [1, 2]), '')
  assert.equal(verdict(strict, `${twoWrites}, called 3, aborted 3`, [1, 2, 3]), 'invented')
  assert.equal(verdict(strict, twoWrites, [1, 2, 3]), 'invented')
})

test('an abandoned write may precede a later one, but not follow it', () => {
  assert.equal(verdict(retried, 'called 1, failed 1, called 2, acknowledged 2 1', [1, 2]), '')
  assert.equal(verdict(retried, 'called 1, failed 1, called 2, acknowledged 2 0', [2, 1]), 'reordered')
  assert.equal(verdict(retried, 'called 1, failed 1, called 2, acknowledged 2', [2, 1]), 'reordered')
  assert.equal(verdict(retried, twoWrites, [1, 2, 1]), 'reordered')
  assert.equal(verdict({ ...retried, order: 'none' }, twoWrites, [1, 2, 1]), '')
})

test('a pipeline may be repeated as a whole, but its acknowledged writes keep their order', () => {
  assert.equal(verdict(retried, 'called 1, called 2, acknowledged 1 2, acknowledged 2 3', [1, 2, 1, 2]), '')
  assert.equal(
    verdict(retried, 'called 1, called 2, acknowledged 1 1, acknowledged 2 0', [2, 1]),
    'reordered',
  )
})

test('a client that sends its pipeline again in another order gets that order', () => {
  const resent: LogRules = { ...retried, ordersByReplies: true }
  assert.equal(verdict(resent, 'called 1, called 2, acknowledged 2 0, acknowledged 1 1', [2, 1]), '')
  assert.equal(verdict(resent, 'called 1, called 2, acknowledged 1 1, acknowledged 2 0', [2, 1]), 'reordered')
  assert.equal(verdict(resent, twoWrites, [1, 2, 1]), 'reordered')
})

test('the network excuses only an abandoned write that was called while it held bytes back, and never with idempotence', () => {
  const story = 'called 1, failed 1, called 2, acknowledged 2 0'
  const during = { delays: [{ fromMs: 500, untilMs: 1_500 }] }
  assert.equal(verdict(retried, story, [2, 1], during), 'delayed')
  assert.equal(verdict(retried, story, [2, 1], { delays: [{ fromMs: 1_200, untilMs: 5_000 }] }), 'reordered')
  assert.equal(verdict(retried, story, [2, 1], { delays: [{ fromMs: 0, untilMs: 900 }] }), 'reordered')
  assert.equal(
    verdict(retried, 'called 1, called 2, acknowledged 1 1, acknowledged 2 0', [2, 1], during),
    'reordered',
  )
  assert.equal(verdict({ ...retried, order: 'always' }, story, [2, 1], during), 'reordered')
})

test('a fatal error is a violation, and so is a failed write of an idempotent producer', () => {
  assert.equal(verdict(retried, `${twoWrites}, fatal 0 fenced`, [1, 2]), 'fatal')
  assert.equal(verdict(strict, `${twoWrites}, called 3, failed 3 timeout`, [1, 2]), 'fatal')
})

test('a reader gets what is stored without a gap, and only a consumer may go back', () => {
  const read = (reader: LogRules['reader'], story: string) =>
    verdict({ ...strict, reader }, `${twoWrites}, ${story}`, [1, 2])
  assert.equal(read('watcher', 'received 1 0, received 2 1'), '')
  assert.equal(read('consumer', 'received 2 1'), 'misread')
  assert.equal(read('consumer', 'received 1 0, received 1 1'), 'misread')
  assert.equal(read('consumer', 'received 1 0, received 3 2'), 'misread')
  assert.equal(read('consumer', 'received 1 0, received 1 0, received 2 1'), '')
  assert.equal(read('watcher', 'received 1 0, received 1 0, received 2 1'), 'misread')
})

test('a key keeps the last value that was acknowledged or read', () => {
  const after = (story: string, more?: Partial<History>) =>
    verdict({ kind: 'value' }, `${twoWrites}, ${story}`, [], more)
  assert.equal(after('read 2, called 3, failed 3, read 2, read 3'), '')
  assert.equal(after('read 1'), 'undone')
  assert.equal(after('called 3, failed 3, read 3, read 2'), 'undone')
  assert.equal(after('read 3'), 'invented')
  const always = { delays: [{ fromMs: 0, untilMs: 9_000 }] }
  assert.equal(after('read 1', always), 'delayed')
  assert.equal(after('read 2, read 0', always), 'undone')
})

test('a key expires neither before its TTL nor long after it', () => {
  assert.equal(verdict(ttl, 'called 1, acknowledged 1, present 1 5000, expired 1'), '')
  assert.equal(verdict(ttl, 'called 1, acknowledged 1, present 1 5001, expired 1'), 'expired-late')
  assert.equal(verdict({ ...ttl, ttlMs: 2_001 }, 'called 1, acknowledged 1, expired 1'), 'expired-early')
})

test('a fault begins a lease again, but not a TTL', () => {
  const story = 'called 1, acknowledged 1, present 1 6000, expired 1'
  const faults = [{ fromMs: 2_500, untilMs: 3_000 }]
  assert.equal(verdict({ ...ttl, restartsAfterFault: true }, story, [], { faults }), '')
  assert.equal(verdict({ ...ttl, restartsAfterFault: true }, story), 'expired-late')
  assert.equal(verdict(ttl, story, [], { faults }), 'expired-late')
})

test('a lane that has checked nothing is a violation', () => {
  assert.equal(verdict(retried, 'called 1, failed 1'), 'unchecked')
  assert.equal(verdict({ ...strict, reader: 'consumer' }, twoWrites, [1, 2]), 'unchecked')
  assert.equal(verdict({ kind: 'value' }, twoWrites), 'unchecked')
  assert.equal(verdict(ttl, 'called 1, acknowledged 1'), 'unchecked')
})

test('only a write that was called after the fault shows progress', () => {
  const events = eventsOf('called 1, called 2, acknowledged 1 0, received 1 0, acknowledged 2 1')
  assert.equal(hasProgressed(strict, events, 2_000), true)
  assert.equal(hasProgressed(strict, events, 2_001), false)
  assert.equal(hasProgressed(strict, events.slice(0, -1), 2_000), false)
  assert.equal(hasProgressed({ ...strict, reader: 'consumer' }, events, 2_000), false)
})

test('a share group may get records in any order, but has progressed only when it has all earlier ones', () => {
  const share: LogRules = { ...strict, reader: 'share' }
  const story = `${twoWrites}, received 2 1`
  assert.equal(hasProgressed(share, eventsOf(story), 3_000), false)
  assert.equal(hasProgressed(share, eventsOf(`${story}, received 1 0`), 3_000), true)
  assert.equal(verdict(share, `${story}, received 1 0`, [1, 2]), '')
})

test('a fault has disturbed a lane if a write of its time failed or waited', () => {
  const fault = { fromMs: 500, untilMs: 1_500 }
  assert.equal(wasDisturbed(eventsOf(twoWrites), fault, 1_000), true)
  assert.equal(wasDisturbed(eventsOf(twoWrites), fault, 1_001), false)
  assert.equal(wasDisturbed(eventsOf('called 1, failed 1'), fault, 5_000), true)
  assert.equal(wasDisturbed(eventsOf(`${twoWrites}, called 3, failed 3`), fault, 5_000), false)
})

test('a line that is no event is refused', () => {
  assert.throws(() => parseEvent('1000 acknowleged lane 1'), /not an event/)
})
