// Debian's package index as a stream: one record for each package, keyed by its name. One client produces it, while a consumer
// group reads it whose members are killed, stopped and added. Every record is compared.
//   npm run suite -- kafka-packages --megabytes 200
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { SupervisedCluster } from '../../processes/harness.ts'
import { readPackages } from '../../real-input/packages.ts'
import { Arguments } from '../../support/arguments.ts'
import { createTopic } from './kafkajs.ts'
import { KcatMember } from './kcat.ts'
import { PackageStream, type SourcePackage, StreamCheck } from './packages-check.ts'
import { newName } from './records.ts'

const usage = `npm run suite -- kafka-packages [--brokers a,b,c]
  --brokers        use these; otherwise three nodes are started
  --megabytes 200  the index is repeated until the records have this size
  --packages N     only the first packages of the index
  --codec lz4      none, gzip, snappy, lz4 or zstd
  --deadline 600   seconds`

const partitions = 6
const writtenAtOnce = 100

async function main(): Promise<number> {
  const options = new Arguments(usage)
  const given = options.list('brokers', '')
  const bytes = options.number('megabytes', 200) * 1_000_000
  const packagesMax = options.number('packages', Number.MAX_SAFE_INTEGER)
  const codec = options.text('codec', 'lz4')
  const deadlineMs = options.number('deadline', 600) * 1_000
  options.refuseUnknown()
  const stream = await loadStream(bytes, packagesMax)
  const cluster = given.length === 0 ? await SupervisedCluster.start('bin/quorate cluster') : undefined
  let problems: readonly string[] = ['the run did not end']
  try {
    const check = new StreamCheck(stream)
    const work = run(cluster?.brokers ?? given, stream, check, codec)
    const isLate = await Promise.race([work.then(() => false), sleep(deadlineMs, true)])
    problems = isLate
      ? [`only ${check.received} records after ${deadlineMs} ms`, ...check.problems]
      : check.finish()
  } finally {
    await cluster?.stop(problems.length > 0)
  }
  for (const problem of problems) console.log(`WRONG ${problem}`)
  if (problems.length === 0) console.log('every record is there once, in order, and unchanged')
  return problems.length === 0 ? 0 : 1
}

async function loadStream(bytes: number, packagesMax: number): Promise<PackageStream> {
  const packages: SourcePackage[] = []
  let length = 0
  for await (const { name, fields } of readPackages(packagesMax)) {
    const text = fields.map((field) => `${field.name}: ${field.value}`).join('\n')
    length += text.length
    packages.push({ name, text })
  }
  const repetitions = Math.max(1, Math.round(bytes / length))
  console.log(
    `${packages.length} packages, ${repetitions} times: ${Math.round((length * repetitions) / 1e6)} MB`,
  )
  return new PackageStream(packages, repetitions)
}

async function run(
  brokers: readonly string[],
  stream: PackageStream,
  check: StreamCheck,
  codec: string,
): Promise<void> {
  const topic = newName('packages')
  const group = newName('readers')
  await createTopic(brokers, topic, partitions)
  const join = () => {
    const args = ['-X', 'auto.offset.reset=earliest', '-X', 'session.timeout.ms=6000']
    return new KcatMember(brokers, group, topic, { args, onRecord: (record) => check.add(record) })
  }
  const startedAt = performance.now()
  const report = (event: string) => {
    const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1)
    console.log(`${seconds} s, ${check.received} records: ${event}`)
  }
  const part = (share: number) => check.reaches(Math.ceil(stream.count * share))
  const producing = produce(brokers, topic, stream, codec).then(() => report('the producer has ended'))
  const reading = async (): Promise<void> => {
    const one = join()
    await part(0.1)
    report('two members join')
    const [two, three] = [join(), join()]
    await part(0.3)
    report('a member is killed')
    await one.kill()
    await part(0.6)
    report('a member leaves, and another joins')
    await two.stop()
    const four = join()
    await part(0.8)
    report('a member is killed')
    await three.kill()
    await part(1)
    report(`everything is read, ${check.repeated} records twice`)
    await four.stop()
  }
  await Promise.all([producing, reading()])
}

async function produce(
  brokers: readonly string[],
  topic: string,
  stream: PackageStream,
  codec: string,
): Promise<void> {
  const args = ['-P', '-t', topic, '-K', '\\x01', '-D', '\\x02', '-z', codec, '-X', 'enable.idempotence=true']
  const child = spawn('kcat', ['-b', brokers.join(), ...args], { stdio: ['pipe', 'inherit', 'inherit'] })
  const closed = once(child, 'close')
  for (let first = 0; first < stream.count; first += writtenAtOnce) {
    let input = ''
    for (let number = first; number < Math.min(first + writtenAtOnce, stream.count); number++) {
      const { key, value } = stream.record(number)
      input += `${key}\x01${value}\x02`
    }
    if (!child.stdin.write(input)) await Promise.race([once(child.stdin, 'drain'), closed])
  }
  child.stdin.end()
  const [code] = await closed
  if (code !== 0) throw new Error(`kcat has given up: exit code ${code}`)
}

process.exitCode = await main()
process.exit()
