// Compares the client of the package with the npm package `etcd3` at the same server: `node bench/client.ts HOST:PORT
// [DIRECTORY]`. Both run in this process and alternate. Prints calls a second, the CPU time of the client for each
// call, and the ratios, and stores them in the directory.
import { Etcd3 } from 'etcd3'
import { connect } from '../src/sdk/client/index.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { median } from './median.ts'
import { storeResult } from './result-file.ts'

const roundCount = 5
const windowMs = 700
const callsAtOnce = 200
const eventCount = 10_000
const watchCount = 1_000
const value = 'x'.repeat(100)
const [endpoint = '127.0.0.1:2379', directory] = process.argv.slice(2)
const own = connect(endpoint)
const other = new Etcd3({ hosts: `http://${endpoint}` })

type Call = (key: string) => Promise<unknown>
const calls: Record<string, readonly [own: Call, other: Call]> = {
  put: [(key) => own.put(key, value), async (key) => await other.put(key).value(value)],
  get: [(key) => own.get(key), (key) => other.get(key).buffer()],
}

interface Sample {
  readonly perSecond: number
  readonly microseconds: number
}

/** `work` returns what it has done. */
async function timed(work: () => Promise<number>): Promise<Sample> {
  const startedMs = performance.now()
  const cpu = process.cpuUsage()
  const count = await work()
  const { user, system } = process.cpuUsage(cpu)
  return {
    perSecond: (1000 * count) / (performance.now() - startedMs),
    microseconds: (user + system) / count,
  }
}

/** Keeps `callsAtOnce` calls under way. */
function measure(call: Call): Promise<Sample> {
  return timed(async () => {
    const endMs = performance.now() + windowMs
    let count = 0
    const repeat = async (key: string): Promise<void> => {
      while (performance.now() < endMs) {
        await call(key)
        count++
      }
    }
    await Promise.all(Array.from({ length: callsAtOnce }, (_, i) => repeat(`/bench/${i}`)))
    return count
  })
}

const rows: Record<string, { unit: string; quorate: number; etcd3: number; ratio: number }> = {}

function print(what: string, unit: string, [mine = 0, theirs = 0]: readonly number[], isTime: boolean): void {
  const ratio = isTime ? theirs / mine : mine / theirs
  rows[what] = { unit, quorate: mine, etcd3: theirs, ratio }
  const numbers = [mine, theirs].map((number) => number.toFixed(1).padStart(9)).join(' ')
  console.log(`${what.padEnd(32)} ${numbers} ${unit.padEnd(8)} ${ratio.toFixed(1)} times`)
}

function printBoth(what: string, samples: readonly (readonly Sample[])[]): void {
  const medians = (field: keyof Sample): number[] =>
    samples.map((side) => median(side.map((sample) => sample[field])))
  print(what, 'a second', medians('perSecond'), false)
  print(`${what}, CPU time`, 'us', medians('microseconds'), true)
}

console.log(`${'at the same server'.padEnd(32)} ${'quorate'.padStart(9)} ${'etcd3'.padStart(9)}`)
for (const [name, pair] of Object.entries(calls)) {
  const samples: Sample[][] = [[], []]
  // The first round warms up.
  for (let round = 0; round <= roundCount; round++) {
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const sample = await measure(pair[side] as Call)
      if (round > 0) samples[side]?.push(sample)
    }
  }
  printBoth(name, samples)
}

/** The time to read `eventCount` changes from the history of the server. */
const first = (await own.put('/watched', value)).revision
for (let left = eventCount - 1; left > 0; left -= 100) {
  await Promise.all(Array.from({ length: Math.min(left, 100) }, () => own.put('/watched', value)))
}

async function readOwn(): Promise<void> {
  let count = 0
  for await (const _ of own.watch('/watched', { fromRevision: first })) if (++count === eventCount) return
}

async function readOther(): Promise<void> {
  const watcher = await other.watch().key('/watched').startRevision(String(first)).create()
  let count = 0
  await new Promise<void>((resolve) => {
    watcher.on('put', () => {
      if (++count === eventCount) resolve()
    })
  })
  await watcher.cancel()
}

const watched: Sample[][] = [[], []]
for (let round = 0; round <= roundCount; round++) {
  for (const [side, read] of [readOwn, readOther].entries()) {
    const sample = await timed(async () => {
      await read()
      return eventCount
    })
    if (round > 0) watched[side]?.push(sample)
  }
}
printBoth('watch', watched)

/** From the call of a put to its event. Each client writes and watches keys of its own. */
type Change = (key: string) => Promise<unknown>
const seen = new Map<string, () => void>()
const watcher = await other.watch().prefix('/delayed/1/').create()
watcher.on('put', ({ key }) => seen.get(key.toString())?.())
void (async () => {
  const decoder = new TextDecoder()
  for await (const { pair } of own.watch('/delayed/0/', { prefix: true }))
    seen.get(decoder.decode(pair.key))?.()
})()
const changes: readonly Change[] = [
  (key) => own.put(key, value),
  async (key) => await other.put(key).value(value),
]

async function delayOf(side: number, name: number): Promise<number> {
  const key = `/delayed/${side}/${name}`
  const startedMs = performance.now()
  const event = new Promise<number>((resolve) => {
    seen.set(key, () => resolve(performance.now() - startedMs))
  })
  const [delayMs] = await Promise.all([event, changes[side]?.(key)])
  return delayMs
}

/** Medians of both sides, with `atOnce` changes under way. */
async function delays(atOnce: number, count: number): Promise<number[]> {
  const found: number[][] = [[], []]
  for (let round = 0; round <= roundCount; round++) {
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      let left = count
      const repeat = async (name: number): Promise<void> => {
        while (left-- > 0) {
          const delayMs = await delayOf(side, name)
          if (round > 0) found[side]?.push(delayMs)
        }
      }
      await Promise.all(Array.from({ length: atOnce }, (_, name) => repeat(name)))
    }
  }
  return found.map(median)
}
print(`watch delay, ${callsAtOnce} puts at once`, 'ms', await delays(callsAtOnce, 2_000), true)
print('watch delay, one put', 'ms', await delays(1, 50), true)

/** From a put to its event in the last of many watches. */
const left = [0, 0]
let allSeen = (): void => undefined
const count = (side: number): void => {
  left[side] = (left[side] ?? 0) - 1
  if (left[side] === 0) allSeen()
}
for (let i = 0; i < watchCount; i++) {
  void (async () => {
    for await (const _ of own.watch('/delayed/many0')) count(0)
  })()
}
await Promise.all(
  Array.from({ length: watchCount }, async () => {
    const one = await other.watch().key('/delayed/many1').create()
    one.on('put', () => count(1))
  }),
)
const manyDelays: number[][] = [[], []]
for (let round = 0; round < 30; round++) {
  for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
    const all = new Promise<void>((resolve) => {
      allSeen = resolve
    })
    left[side] = watchCount
    const startedMs = performance.now()
    await Promise.all([changes[side]?.(`/delayed/many${side}`), all])
    manyDelays[side]?.push(performance.now() - startedMs)
  }
}
print(`watch delay, ${watchCount} watches`, 'ms', manyDelays.map(median), true)

for (const prefix of ['/bench/', '/watched', '/delayed/']) await own.delete(prefix, { prefix: true })
await own.close()
if (directory !== undefined) {
  const date = new Date().toISOString().slice(0, 10)
  const result = { date, ...describeCommit(), machine: describeMachine(), rows }
  console.log(`stored in ${storeResult(directory, 'client', result)}`)
}
// etcd3 would keep the process alive for the sake of its watches.
process.exit()
