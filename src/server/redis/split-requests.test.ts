// The connections of a node share one buffer for reading and one for replies. No client may get the bytes of another.
import assert from 'node:assert/strict'
import test from 'node:test'
import { connectLines } from '../../../test/support/redis-lines.ts'
import { startTestCluster } from '../../testing/cluster/index.ts'

function encoded(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`
}

/** Every argument and reply has the client's letter. */
function exchangeOf(letter: string): { readonly sent: string; readonly expected: string } {
  const value = letter.repeat(20)
  const requests = [
    ['SET', letter, value],
    ['GET', letter],
    ['HSET', `${letter}:hash`, letter, value],
    ['HGETALL', `${letter}:hash`],
    ['DEL', letter, `${letter}:hash`],
    ['ECHO', `${letter}:end`],
  ]
  return {
    sent: requests.map((args) => encoded(...args)).join(''),
    expected: `+OK $20 ${value} :1 *2 $1 ${letter} $20 ${value} :2 $5 ${letter}:end`,
  }
}

test('clients whose pipelines are split at every byte get their own replies', async (t) => {
  await using cluster = await startTestCluster({ nodes: 1 })
  const port = Number(new URL(cluster.nodes[0]?.redisUrl ?? '').port)
  const clients = await Promise.all(
    [...'abc'].map(async (letter) => ({ ...exchangeOf(letter), lines: await connectLines(port) })),
  )
  const other = await connectLines(port)
  t.after(() => {
    for (const lines of [other, ...clients.map(({ lines }) => lines)]) lines.close()
  })
  for (let cut = 1; cut < exchangeOf('a').sent.length; cut++) {
    for (const { lines, sent } of clients) lines.send(sent.slice(0, cut))
    // The node reads this long request after the first parts, and into the same buffer.
    assert.equal(await other.run(`EXISTS ${'z'.repeat(300)}`), ':0')
    for (const { lines, sent } of clients) lines.send(sent.slice(cut))
    for (const { lines, expected } of clients)
      assert.equal(await lines.read(':end\r\n'), expected, `cut at ${cut}`)
  }
})

test('clients that read long values at once get their own, also while their replies wait for a commit', async (t) => {
  await using cluster = await startTestCluster({ nodes: 1 })
  const port = Number(new URL(cluster.nodes[0]?.redisUrl ?? '').port)
  const readLongValues = async (letter: string, writes: boolean): Promise<void> => {
    const lines = await connectLines(port)
    t.after(() => lines.close())
    const value = letter.repeat(1_000)
    await lines.run(`SET ${letter} ${value}`)
    for (const count of [20, 100, 20, 300, 20, 5_000, 20]) {
      const write = writes ? encoded('SET', letter, value) : ''
      lines.send(write + encoded('GET', letter).repeat(count) + encoded('ECHO', ':end'))
      const expected = `${writes ? '+OK ' : ''}${`$1000 ${value} `.repeat(count)}$4 :end`
      assert.ok((await lines.read(':end\r\n')) === expected, `${count} values of ${letter}`)
    }
  }
  for (const writes of [false, true])
    await Promise.all([...'abc'].map((letter) => readLongValues(letter, writes)))
})
