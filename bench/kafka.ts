// Compares two servers of the Kafka protocol, usually Apache Kafka and Quorate, on one machine with the same load. README.md.
import { Arguments } from '../test/support/arguments.ts'
import { kafkaClassPath } from './kafka-java.ts'
import {
  fillTopic,
  measureConsume,
  measureLatency,
  measureLeaderKill,
  measureMemory,
  measureNodeProduce,
  measureProduce,
  measureStart,
  type ProduceLoad,
  pushOutOfMemory,
} from './kafka-parts.ts'
import { type Brokers, kafkaWord, startBrokers } from './kafka-servers.ts'
import { describeCommit, describeMachine } from './machine.ts'
import { storeResult } from './result-file.ts'
import { Rounds, type Sample } from './rounds.ts'
import { type TableRow, type Target, tableOf } from './table.ts'

const usage = `npm run bench -- kafka [options]
  --servers kafka=kafka quorate=bin/quorate
                     two names with their commands; "kafka" as a command is Apache Kafka. Two builds of Quorate:
                     --servers old='node ../old/src/cli/main.ts' new='node src/cli/main.ts'
  --parts synced,unsynced,small,node-client,consume,latency,partitions,three,start,memory,leader-kill
                     default: all
  --records 300000   of 1 KiB in the largest loads; other loads have a share of it
  --rounds 3         of each measurement; the median counts, and the order of the servers changes with each round
  --class-path FILES Kafka and its tools, if Maven shall not fetch them
  --out none         directory for the result with all samples, such as bench/results; "none" stores nothing
Needs Java 25 and, at the first run, Maven. Prints every sample, and a table in markdown.
Exit code 1: a server did not start, or an answer was wrong; 2: the options are invalid.`

type Side = { readonly name: string; readonly command: string }
type Settings = { readonly sides: readonly [Side, Side]; readonly rounds: number; readonly classPath: string }

/** What the table shows of a measurement: a text for each metric, and the target if there is one. */
type Shown = { readonly [metric: string]: readonly [string, (Target | undefined)?] }

type Work = {
  readonly name: string
  readonly shown: Shown
  readonly measure: (brokers: Brokers) => Promise<Sample>
}
/** Servers that run all the time, with what is measured on them. */
type Part = { readonly size: number; readonly works: readonly Work[] }

const once: Target = { ratio: 1 }
const processorTime = (target?: Target): Shown[string] => ['CPU time of the server per MB', target]

function partsOf(classPath: string, records: number): { readonly [name: string]: Part } {
  const smallRecords = records * 5
  const produce = (name: string, load: ProduceLoad, shown: Shown): Work => ({
    name,
    shown,
    measure: (brokers) => measureProduce(brokers, classPath, load),
  })
  const kibibyte = (batchKib: number, topic: ProduceLoad['topic'], share = 1): ProduceLoad => ({
    records: Math.ceil(records * share),
    recordBytes: 1_024,
    batchBytes: batchKib * 1_024,
    topic,
  })
  const consume = (name: string, recordBytes: number, isCold: boolean): Work => ({
    name,
    shown: { recordsPerSecond: ['', once], processorMsPerMb: processorTime() },
    measure: async (brokers) => {
      const filled = await fillTopic(
        brokers,
        classPath,
        recordBytes === 100 ? smallRecords : records,
        recordBytes,
      )
      if (isCold) await pushOutOfMemory(brokers, classPath)
      return await measureConsume(brokers, classPath, filled, isCold)
    },
  })
  const synced = { isSynced: true }
  const one = (...works: Work[]): Part => ({ size: 1, works })
  return {
    synced: one(
      produce('records of 1 KiB, both synced, batches of 16 KiB', kibibyte(16, synced, 0.2), {
        recordsPerSecond: ['', { ratio: 4 }],
      }),
      produce('records of 1 KiB, both synced, batches of 256 KiB', kibibyte(256, synced, 0.5), {
        recordsPerSecond: ['', { ratio: 2 }],
      }),
    ),
    unsynced: one(
      produce('records of 1 KiB, only Quorate synced, batches of 16 KiB', kibibyte(16, {}), {
        recordsPerSecond: ['', once],
        processorMsPerMb: processorTime(once),
      }),
      produce('records of 1 KiB, only Quorate synced, batches of 256 KiB', kibibyte(256, {}), {
        recordsPerSecond: ['', once],
        processorMsPerMb: processorTime(once),
      }),
    ),
    small: one(
      produce(
        'records of 100 B, only Quorate synced',
        { records: smallRecords, recordBytes: 100, batchBytes: 16_384, topic: {} },
        { recordsPerSecond: ['', once], processorMsPerMb: processorTime() },
      ),
    ),
    'node-client': one({
      name: 'records of 100 B from @platformatic/kafka',
      shown: { recordsPerSecond: ['', once] },
      measure: (brokers) => measureNodeProduce(brokers, smallRecords, 100),
    }),
    consume: one(
      consume('consume 1 KiB, just produced', 1_024, false),
      consume('consume 1 KiB, from cold files', 1_024, true),
      consume('consume 100 B, just produced', 100, false),
      consume('consume 100 B, from cold files', 100, true),
    ),
    latency: one({
      name: 'one record at a time, producer to consumer',
      shown: { p50Ms: ['p50', once], p99Ms: ['p99', once], meanMs: ['mean'] },
      measure: (brokers) => measureLatency(brokers, classPath, Math.ceil(records / 30)),
    }),
    partitions: one(
      produce(
        '1,000 partitions, one record to each in turn',
        {
          records: Math.ceil(records / 5),
          recordBytes: 1_024,
          batchBytes: 0,
          topic: { partitions: 1_000 },
          isInTurn: true,
        },
        { recordsPerSecond: ['', { ratio: 2 }] },
      ),
    ),
    three: {
      size: 3,
      works: [
        produce('three nodes, records of 1 KiB, batches of 16 KiB', kibibyte(16, {}, 0.5), {
          recordsPerSecond: ['', once],
          processorMsPerMb: processorTime(),
        }),
      ],
    },
  }
}

/** Parts that start new servers for each sample. */
function freshPartsOf(
  classPath: string,
  records: number,
): { readonly [name: string]: Omit<Work, 'measure'> & { measure: (command: string) => Promise<Sample> } } {
  return {
    start: {
      name: 'start to first record, empty directory',
      shown: { ms: ['', { ms: 500 }] },
      measure: (command) => measureStart(command, classPath),
    },
    memory: {
      name: 'resident memory',
      shown: { idleBytes: ['idle', { ratio: 4 }], loadedBytes: ['under load', { ratio: 4 }] },
      measure: (command) => {
        const load = { records, recordBytes: 1_024, batchBytes: 16_384, topic: {} }
        return measureMemory({ command, classPath }, load)
      },
    },
    'leader-kill': {
      name: '`kill -9` of the leader to the next record',
      shown: { ms: ['', { ratio: 2 }] },
      measure: (command) => measureLeaderKill(command, classPath),
    },
  }
}

class Bench {
  readonly rows: TableRow[] = []
  readonly taken = new Rounds()
  readonly #settings: Settings

  constructor(settings: Settings) {
    this.#settings = settings
  }

  /** The servers of a part run all the time, and the load moves from one to the other. */
  async measurePart({ size, works }: Part): Promise<void> {
    const { sides, classPath } = this.#settings
    const running = new Map<Side, Brokers>()
    try {
      for (const side of sides) running.set(side, await startBrokers(side.command, size, classPath))
      for (const work of works) await this.measure(work, (side) => work.measure(running.get(side) as Brokers))
    } finally {
      await Promise.all([...running.values()].map((brokers) => brokers.stop()))
    }
  }

  async measure(
    { name, shown }: Omit<Work, 'measure'>,
    take: (side: Side) => Promise<Sample>,
  ): Promise<void> {
    const { sides, rounds } = this.#settings
    const names = sides.map((side) => side.name)
    const medians = await this.taken.measure(name, names, rounds, (side) =>
      take(sides[side === names[0] ? 0 : 1]),
    )
    for (const [metric, [text, target]] of Object.entries(shown)) {
      const medianOf = (side: Side): number => medians.get(side.name)?.[metric] ?? Number.NaN
      const work = text === '' ? name : `${name}: ${text}`
      this.rows.push({ work, metric, target, values: [medianOf(sides[0]), medianOf(sides[1])] })
    }
  }
}

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const [first, second] = [options.text('servers', 'kafka=kafka'), options.words()]
  const words = options.maybe('servers') === undefined ? [first, 'quorate=bin/quorate'] : [first, ...second]
  const [a, b, ...more] = words.map((word): Side => {
    const [, name, command] = /^([^=]+)=(.*\S.*)$/.exec(word) ?? options.fail(`${word} is not NAME=COMMAND`)
    return { name: name as string, command: command as string }
  })
  if (a === undefined || b === undefined || more.length > 0 || a.name === b.name)
    return options.fail('--servers are two, with different names')
  const records = options.number('records', 300_000)
  const rounds = options.number('rounds', 3)
  if (records < 1_000 || rounds < 1) options.fail('--records is at least 1000, and --rounds at least 1')
  const wanted = options.maybe('parts')?.split(',')
  const givenClassPath = options.maybe('class-path')
  const out = options.text('out', 'none')
  options.refuseUnknown()

  const classPath = givenClassPath ?? kafkaClassPath()
  const [parts, freshParts] = [partsOf(classPath, records), freshPartsOf(classPath, records)]
  const names = [...Object.keys(parts), ...Object.keys(freshParts)]
  for (const name of wanted ?? []) if (!names.includes(name)) options.fail(`unknown part ${name}`)
  const settings: Settings = { sides: [a, b], rounds, classPath }
  const bench = new Bench(settings)
  for (const name of wanted ?? names) {
    const [part, fresh] = [parts[name], freshParts[name]]
    if (part !== undefined) await bench.measurePart(part)
    if (fresh !== undefined) await bench.measure(fresh, ({ command }) => fresh.measure(command))
  }
  // Targets are those of Quorate beside Kafka.
  console.log(tableOf([a.name, b.name], bench.rows, a.command === kafkaWord))
  if (out !== 'none') {
    const date = new Date().toISOString().slice(0, 10)
    const servers = settings.sides
    const result = {
      date,
      ...describeCommit(),
      machine: describeMachine(),
      servers,
      samples: bench.taken.samples,
    }
    console.log(`stored in ${storeResult(out, `kafka-${(wanted ?? ['all']).join('-')}`, result)}`)
  }
}

await main()
