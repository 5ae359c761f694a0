import assert from 'node:assert/strict'
import { test } from 'node:test'
import { allocateView, putLatin1, SeededRandom } from '../../base/util/index.ts'
import { ok, type Reply, writeReply } from './reply.ts'
import { type AggregateType, ReplyBuilder, type ReplySink } from './reply-sink.ts'
import { ReplyWriter } from './reply-writer.ts'

/** It writes the same to each sink. */
type Command = (out: ReplySink) => Reply

const sizes = [0, 1, 3, 4, 5, 9, 10, 100, 161, 1_000, 32_768, 32_769, 130_000]
const doubles = [0, 1, -1, 99, 1.5, 2 ** 31, Number.NEGATIVE_INFINITY]
const long = 'x'.repeat(20_000)
const plainReplies: readonly Reply[] = [
  ...[
    ok,
    { status: 'QUEUED' },
    { status: 's'.repeat(40) },
    { error: 'ERR no' },
    { double: 2 },
    { double: -0.5 },
  ],
  ...[0, 7, -1, 2 ** 31, null, 'text'],
  ...[[], ['a', 1], [null, [-3, [long]]], [long, long], ['a', [{ double: 1 }]]],
]
const types: readonly AggregateType[] = ['list', 'map', 'set', 'pairs']

function randomItem(random: SeededRandom): (out: ReplySink) => void {
  // A few items of the middle size fill the buffer in the middle of a reply.
  const size = random.chance(0.5) ? 30_000 : random.pick(sizes)
  const text = `${random.between(0, 1e9)}\xff\r\n`.repeat(size / 4 + 1).slice(0, size)
  // The neighbours of a stored value must not reach the reply.
  const memory = allocateView(size + 16)
  putLatin1(memory.bytes.fill(0x21), 8, text)
  const double = random.pick(doubles)
  return random.pick([
    (out: ReplySink) => out.text(text),
    (out: ReplySink) => out.bytes(memory, 8, size),
    (out: ReplySink) => out.double(double),
    (out: ReplySink) => out.nothing(),
  ])
}

function randomCommand(random: SeededRandom): Command {
  const [type, plain] = [random.pick(types), random.pick(plainReplies)]
  const items = Array.from({ length: 2 * random.between(0, 6) }, () => randomItem(random))
  const lone = randomItem(random)
  const writeItems = (out: ReplySink): void => {
    out.begin(type, items.length)
    for (const [at, write] of items.entries()) {
      if (type === 'pairs' && at % 2 === 0) out.beginPair()
      write(out)
    }
  }
  const writing =
    (write: (out: ReplySink) => void, instead?: Reply): Command =>
    (out) => {
      write(out)
      return instead === undefined ? out.end() : instead
    }
  return random.pick([() => plain, writing(lone), writing(writeItems), writing(writeItems, plain)])
}

function bytesOf(replies: readonly Reply[], version: 2 | 3): string {
  return replies.map((reply) => writeReply(reply, version)).join('')
}

test('a writer gives the bytes of the replies as objects, whatever earlier pipelines have left in it', () => {
  const writer = new ReplyWriter()
  let earlier = { replies: [] as readonly Reply[], version: 2 as 2 | 3, expected: '' }
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed)
    const version = random.pick([2, 3] as const)
    const commands = Array.from({ length: 1 + random.between(0, 12) }, () => randomCommand(random))
    // A pipeline is abandoned in the middle of a reply when its leader is deposed.
    writer.beginPipeline(3, true)
    writer.add(ok, 1)
    randomCommand(random)(writer)
    writer.beginPipeline(version, random.chance(0.7))
    for (const command of commands) writer.add(command(writer), 2 ** 30)
    const replies = writer.endPipeline()
    const built = commands.map((command) => command(new ReplyBuilder()))
    const expected = bytesOf(built, version)
    assert.equal(replies.length, commands.length)
    // The others are first read after the next pipeline, so that lent replies must have been copied out.
    if (seed % 2 === 0) assert.ok(bytesOf(replies, version) === expected, `seed ${seed}`)
    assert.ok(bytesOf(earlier.replies, earlier.version) === earlier.expected, `seed ${seed} changes a reply`)
    earlier = { replies, version, expected }
  }
})

test('a reply with fewer items than it announces is not sent', () => {
  const writer = new ReplyWriter()
  writer.beginPipeline(2, true)
  writer.begin('list', 2)
  writer.text('one')
  assert.throws(() => writer.end(), /as many items as it announces/)
})
