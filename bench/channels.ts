// Measures the round trip of a small message between two processes, through direct channels and through topics.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { type Client, connect } from '../src/index.ts'
import { SupervisedCluster } from '../test/processes/harness.ts'
import { Arguments } from '../test/support/arguments.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { median } from './median.ts'
import { storeResult } from './result-file.ts'

const usage = `npm run bench -- channels [options]
  --rounds 5      after one that warms up; both ways take turns, and the median counts
  --server "bin/quorate cluster"
  --out none      directory for the result with all samples, such as bench/results`

const ways = ['channel', 'topic'] as const
const tripsPerRound = 1_000

interface Line {
  send(value: number): unknown
  readonly received: AsyncIterable<object>
}

/** Sends to `to`, and receives from `from`. */
async function open(client: Client, way: (typeof ways)[number], to: string, from: string): Promise<Line> {
  if (way === 'channel') {
    const publisher = await client.channel(to).publisher()
    return { send: (value) => publisher.publish(value), received: await client.channel(from).subscribe() }
  }
  const topic = client.topic(to)
  return {
    send: (value) => topic.publish(value),
    received: client.topic(from).consume({ group: from, from: 'start' }),
  }
}

async function echo(client: Client): Promise<void> {
  process.once('disconnect', () => process.exit())
  for (const way of ways) {
    const { send, received } = await open(client, way, 'pong', 'ping')
    void (async () => {
      for await (const event of received) if ('value' in event) send(Number(event.value))
    })()
  }
  process.send?.('ready')
}

async function measure(): Promise<void> {
  const args = new Arguments(usage)
  const [rounds, server, out] = [
    args.number('rounds', 5),
    args.text('server', 'bin/quorate cluster'),
    args.text('out', 'none'),
  ]
  args.refuseUnknown()
  const cluster = await SupervisedCluster.start(server)
  const client = connect(cluster.endpoints)
  const samples = { channel: [], topic: [] } as Record<string, { medianUs: number; p99Us: number }[]>
  try {
    for (const name of ['ping', 'pong']) await client.topic(name).create({ partitions: 1 })
    await once(fork(import.meta.filename, cluster.endpoints), 'message')
    const lines = await Promise.all(
      ways.map(async (way) => {
        const { send, received } = await open(client, way, 'ping', 'pong')
        return { way, send, events: received[Symbol.asyncIterator]() }
      }),
    )
    for (let round = 0; round <= rounds; round++)
      for (const { way, send, events } of lines) {
        const timesUs: number[] = []
        for (let i = 0; i < tripsPerRound; i++) {
          const startMs = performance.now()
          send(i)
          if ((await events.next()).value.value !== i) throw new Error(`the ${way} has lost message ${i}`)
          timesUs.push(1_000 * (performance.now() - startMs))
        }
        const p99Us = timesUs.toSorted((left, right) => left - right)[0.99 * tripsPerRound] ?? Number.NaN
        if (round > 0) samples[way]?.push({ medianUs: Math.round(median(timesUs)), p99Us: Math.round(p99Us) })
      }
  } finally {
    await client.close()
    await cluster.stop(false)
  }
  for (const [way, all] of Object.entries(samples))
    console.log(
      `${way}: ${median(all.map(({ medianUs }) => medianUs))} µs, p99 ${median(all.map(({ p99Us }) => p99Us))} µs`,
    )
  const result = {
    date: new Date().toISOString().slice(0, 10),
    ...describeCommit(),
    machine: describeMachine(),
    samples,
  }
  if (out !== 'none') console.log(`stored in ${storeResult(out, 'channels', result)}`)
  process.exit()
}

await (process.send === undefined ? measure() : echo(connect(process.argv.slice(2))))
