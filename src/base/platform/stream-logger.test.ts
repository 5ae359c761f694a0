import assert from 'node:assert/strict'
import { Writable } from 'node:stream'
import test from 'node:test'
import { createStreamLogger } from './index.ts'

/** A stream that accepts no data until `open` is called. */
function stalledStream() {
  const lines: string[] = []
  let release: (() => void) | undefined
  let isOpen = false
  const stream = new Writable({
    decodeStrings: false,
    write(line: string, _encoding, done) {
      lines.push(line)
      if (isOpen) done()
      else release = done
    },
  })
  return {
    stream,
    lines,
    open() {
      isOpen = true
      release?.()
    },
  }
}

test('the logger writes one JSON object a line, with ids in hexadecimal, and omits lower levels', () => {
  const { stream, lines, open } = stalledStream()
  open()
  const logger = createStreamLogger(stream, 'info')
  logger.log('debug', 'not-wanted')
  logger.log('info', 'started', { id: 255n, count: 3, name: 'a"b\n', missing: undefined, nothing: null })
  assert.equal(lines.length, 1)
  assert.ok(lines[0]?.endsWith('}\n'))
  const { ts, ...rest } = JSON.parse(lines[0] ?? '')
  assert.match(ts, /^\d{4}-\d\d-\d\dT[\d:.]+Z$/)
  assert.deepEqual(rest, {
    level: 'info',
    event: 'started',
    id: '00000000000000ff',
    count: 3,
    name: 'a"b\n',
    nothing: null,
  })
})

test('lines beyond the backlog are dropped, and their number is logged later', async () => {
  const { stream, lines, open } = stalledStream()
  const logger = createStreamLogger(stream, 'info')
  const filler = 'x'.repeat(10_000)
  const total = 300
  for (let i = 0; i < total; i++) logger.log('info', 'event', { i, filler })
  assert.ok(stream.writableLength < 1_200_000, `${stream.writableLength} characters wait`)
  const drained = new Promise((resolve) => stream.once('drain', resolve))
  open()
  await drained
  const events = lines.map((line) => JSON.parse(line))
  const kept = events.filter((line) => line.event === 'event')
  const drops = events.filter((line) => line.event === 'log-lines-dropped')
  assert.ok(kept.length < total)
  assert.deepEqual(
    drops.map((line) => line.count),
    [total - kept.length],
  )
  logger.log('warn', 'after')
  assert.equal(JSON.parse(lines.at(-1) ?? '').event, 'after')
})

test('a log without a reader causes no error', async () => {
  const { stream } = stalledStream()
  const logger = createStreamLogger(stream, 'info')
  const closed = new Promise((resolve) => stream.once('close', resolve))
  stream.destroy(new Error('EPIPE'))
  await closed
  logger.log('error', 'unheard')
})

test('loggers of one stream share its event handlers and the count of dropped lines', async () => {
  const { stream, lines, open } = stalledStream()
  const before = stream.eventNames().length
  const loggers = Array.from({ length: 20 }, () => createStreamLogger(stream, 'info'))
  for (const event of ['error', 'drain']) assert.equal(stream.listenerCount(event), 1, event)
  assert.equal(stream.eventNames().length, before + 2)
  const filler = 'x'.repeat(100_000)
  for (const logger of loggers) logger.log('info', 'event', { filler })
  const drained = new Promise((resolve) => stream.once('drain', resolve))
  open()
  await drained
  const drops = lines.map((line) => JSON.parse(line)).filter(({ event }) => event === 'log-lines-dropped')
  assert.deepEqual(
    drops.map(({ count }) => count),
    [loggers.length - (lines.length - 1)],
  )
})
