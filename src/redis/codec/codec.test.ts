import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesFromLatin1, SeededRandom, Span, type Text } from '../../base/util/index.ts'
import { type Reply, RequestReader, writeReply } from './index.ts'

const limits = { stringSizeMax: 1_000_000, argumentCountMax: 1_000 }

/** All requests in `text`, which arrives in pieces of the given sizes, and the problem at the end. */
function read(
  text: string,
  sizeOf = (): number => text.length,
): { requests: (readonly string[])[]; problem?: string } {
  const reader = new RequestReader(limits)
  const requests: (readonly string[])[] = []
  for (let at = 0; at < text.length;) {
    const size = sizeOf()
    reader.push(bytesFromLatin1(text.slice(at, at + size)))
    at += size
    for (let next = reader.next(); next !== undefined; next = reader.next()) requests.push(next)
  }
  return reader.problem === undefined ? { requests } : { requests, problem: reader.problem }
}

function sent(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`
}

test('requests are the same, however their bytes are cut', () => {
  const every = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte)).join('')
  const args = [['SET', 'k\r\n', every], ['GET', ''], ['ECHO', 'x'.repeat(70_000)], ['PING']]
  const text = `${args.map((one) => sent(...one)).join('')}*0\r\n\r\nget  "a b"\r\n`
  const expected = { requests: [...args, ['get', 'a b']] }
  assert.deepEqual(read(text), expected)
  const random = new SeededRandom(1)
  for (let run = 0; run < 30; run++) {
    const most = random.pick([3, 50, 5_000])
    assert.deepEqual(
      read(text, () => random.between(1, most + 1)),
      expected,
    )
  }
})

test('an argument that resembles one of the request before keeps its own bytes', () => {
  const random = new SeededRandom(2)
  const word = (): string =>
    Array.from({ length: random.between(0, 4) }, () => random.pick(['a', 'b'])).join('')
  const requests = Array.from({ length: 3_000 }, () => [
    ...Array.from({ length: random.between(1, 4) }, word),
    ...(random.chance(0.05) ? ['x'.repeat(600)] : []),
  ])
  const [text, reader, chunk] = [
    requests.map((args) => sent(...args)).join(''),
    new RequestReader(limits),
    new Uint8Array(200),
  ]
  const found: (readonly string[])[] = []
  // All chunks share one buffer, and some wait behind the ones before.
  for (let at = 0; at < text.length;) {
    const bytes = bytesFromLatin1(text.slice(at, at + random.between(1, chunk.length)))
    at += bytes.length
    chunk.set(bytes)
    reader.push(chunk.subarray(0, bytes.length))
    for (let left = at < text.length ? random.between(0, 12) : requests.length; left > 0; left--) {
      const args = reader.next()
      if (args !== undefined) found.push(args)
    }
    reader.keep()
  }
  assert.equal(JSON.stringify(found), JSON.stringify(requests))
})

test('spans keep their bytes while the chunks are overwritten and other clients are read', () => {
  const random = new SeededRandom(3)
  const word = (): string =>
    `${random.between(0, 3)}\xff`.repeat(random.pick([0, 1, 1, 1, 2, 7, 60, 60, 900, 3_000, 5_000]))
  const chunk = new Uint8Array(70_000)
  const clients = [0, 1].map(() => {
    const requests = Array.from({ length: 1_500 }, () => [
      random.pick(['SET', 'SET', 'SET', 'ECHO']),
      ...Array.from({ length: random.between(0, 4) }, word),
    ])
    const reader = new RequestReader<Text>(limits, (name) => name === 'SET')
    return {
      requests,
      reader,
      rest: requests.map((args) => sent(...args)).join(''),
      found: [] as (readonly Text[])[],
    }
  })
  while (clients.some(({ rest }) => rest !== '')) {
    const client = random.pick(clients)
    const bytes = bytesFromLatin1(
      client.rest.slice(0, random.between(1, random.pick([40, 3_000, chunk.length]))),
    )
    client.rest = client.rest.slice(bytes.length)
    chunk.set(bytes)
    client.reader.push(chunk.subarray(0, bytes.length))
    for (let left = client.rest === '' ? 1_500 : random.between(0, 60); left > 0; left--) {
      const args = client.reader.next()
      if (args !== undefined) client.found.push(args)
    }
    client.reader.keep()
  }
  for (const { requests, found } of clients) {
    const withSpans = found.filter((args) => args.some((arg) => arg instanceof Span))
    assert.deepEqual(new Set(withSpans.map(([name]) => name)), new Set(['SET']))
    assert.ok(withSpans.length > 400, `${withSpans.length} requests have spans`)
    assert.ok(JSON.stringify(found.map((args) => args.map(String))) === JSON.stringify(requests))
  }
})

test('the copy that `keep` makes is not taken for the request before', () => {
  const reader = new RequestReader(limits)
  reader.push(bytesFromLatin1(sent('GET', 'a') + sent('GET', 'b')))
  reader.next()
  reader.keep()
  assert.deepEqual(reader.next(), ['GET', 'b'])
})

test('after `keep`, a chunk may be overwritten', () => {
  const reader = new RequestReader(limits)
  const chunk = bytesFromLatin1(`${sent('GET', 'a')}${sent('GET', 'b')}*2\r\n$3\r\nGE`)
  reader.push(chunk)
  assert.deepEqual(reader.next(), ['GET', 'a'])
  reader.keep()
  chunk.fill(0)
  reader.push(bytesFromLatin1('T\r\n$1\r\nc\r\n'))
  assert.deepEqual([reader.next()?.[1], reader.next(), reader.next()], ['b', ['GET', 'c'], undefined])
})

test('requests that were read ahead count as held, and come before a problem that follows them', () => {
  const reader = new RequestReader(limits)
  const requests = [['GET', 'a'], ['GEt', 'b'], ['GE'], ['GET', 'c']]
  const text = `${requests.map((args) => sent(...args)).join('')}*x\r\n`
  reader.push(bytesFromLatin1(text))
  assert.deepEqual(reader.readAhead(3), requests.slice(0, 3))
  assert.equal(reader.heldBytes, text.length)
  assert.deepEqual([reader.next(), reader.readAhead(3)], [requests[0], []])
  assert.deepEqual([reader.next(), reader.next()], requests.slice(1, 3))
  assert.deepEqual([reader.readAhead(3), reader.problem], [requests.slice(3), undefined])
  assert.deepEqual([reader.next(), reader.next()], [requests[3], undefined])
  assert.deepEqual([reader.problem, reader.heldBytes], ['invalid multibulk length', 0])
})

test('arguments of all lengths keep their bytes', () => {
  const args = Array.from({ length: 80 }, (_, length) =>
    Array.from({ length }, (_, at) => String.fromCharCode((251 * length + 7 * at) % 256)).join(''),
  )
  assert.deepEqual(read(sent(...args)), { requests: [args] })
})

test('an inline command has arguments, quotes and escapes', () => {
  const lines: readonly (readonly [string, readonly string[]])[] = [
    ['set a 1', ['set', 'a', '1']],
    ['  set\ta  "x y" ', ['set', 'a', 'x y']],
    [String.raw`echo "\x41\n\"" '\'\n'`, ['echo', 'A\n"', String.raw`'\n`]],
    ['ab"c d"', ['abc d']],
  ]
  for (const [line, args] of lines) assert.deepEqual(read(`${line}\n`), { requests: [args] }, line)
})

test('a malformed request ends with the error message of Redis, and nothing after it is read', () => {
  const problems = {
    '*1\r\n+PING\r\n': "expected '$', got '+'",
    '*1\r\n$-5\r\n': 'invalid bulk length',
    '*1\r\n$9999999999\r\n': 'invalid bulk length',
    '*1\r\n$x\r\n': 'invalid bulk length',
    '*99999999\r\n': 'invalid multibulk length',
    '*x\r\n': 'invalid multibulk length',
    '*\r\n': 'invalid multibulk length',
    '*-\r\n': 'invalid multibulk length',
    '*1 \r\n': 'invalid multibulk length',
    '*-1\r\n*0\r\n*1\r\n$1000000000000003\r\n': 'invalid bulk length',
    'get "a\r\n': 'unbalanced quotes in request',
    ['x'.repeat(70_000)]: 'too big inline request',
    [`*${'1'.repeat(70_000)}`]: 'too big mbulk count string',
  }
  for (const [text, problem] of Object.entries(problems)) {
    assert.deepEqual(read(`${sent('PING')}${text}${text.endsWith('\n') ? sent('SET', 'a', 'b') : ''}`), {
      requests: [['PING']],
      problem,
    })
  }
})

test('replies in both versions of the protocol', () => {
  const replies: readonly (readonly [Reply, string, string])[] = [
    ['a\r\nb', '$4\r\na\r\nb\r\n', '$4\r\na\r\nb\r\n'],
    [5, ':5\r\n', ':5\r\n'],
    [null, '$-1\r\n', '_\r\n'],
    [{ noList: true }, '*-1\r\n', '_\r\n'],
    [{ status: 'OK' }, '+OK\r\n', '+OK\r\n'],
    [{ error: 'ERR no\r\n+OK' }, '-ERR no  +OK\r\n', '-ERR no  +OK\r\n'],
    [['a', [1]], '*2\r\n$1\r\na\r\n*1\r\n:1\r\n', '*2\r\n$1\r\na\r\n*1\r\n:1\r\n'],
    [{ double: 1.5 }, '$3\r\n1.5\r\n', ',1.5\r\n'],
    [{ double: Number.NEGATIVE_INFINITY }, '$4\r\n-inf\r\n', ',-inf\r\n'],
    [{ boolean: true }, ':1\r\n', '#t\r\n'],
    [{ map: ['a', 1] }, '*2\r\n$1\r\na\r\n:1\r\n', '%1\r\n$1\r\na\r\n:1\r\n'],
    [{ set: [1] }, '*1\r\n:1\r\n', '~1\r\n:1\r\n'],
    [{ pairs: ['a', 1] }, '*2\r\n$1\r\na\r\n:1\r\n', '*1\r\n*2\r\n$1\r\na\r\n:1\r\n'],
    [{ push: [1] }, '*1\r\n:1\r\n', '>1\r\n:1\r\n'],
    [{ verbatim: 'a:1' }, '$3\r\na:1\r\n', '=7\r\ntxt:a:1\r\n'],
  ]
  for (const [reply, two, three] of replies) {
    assert.deepEqual([writeReply(reply, 2), writeReply(reply, 3)], [two, three])
  }
})
