// Runs Debian's kcat, a client on librdkafka.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Compression, RecordClient, StoredRecord, TestRecord } from './records.ts'

/** Not in any record. */
const keyEnd = '\x01'
const recordEnd = '\x02'

export interface Output {
  code: number | null
  stdout: string
  stderr: string
}

/** Runs kcat until it ends by itself. */
export async function runKcat(
  brokers: readonly string[],
  args: readonly string[],
  input = '',
): Promise<Output> {
  const child = spawn('kcat', ['-b', brokers.join(), ...args])
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8')
    child[name].on('data', (text: string) => {
      output[name] += text
    })
  }
  // kcat may end before it has read everything.
  child.stdin.on('error', () => undefined)
  child.stdin.end(input)
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, ...output }
}

/** Like `runKcat`, but throws if kcat reports a failure. */
export async function kcat(
  brokers: readonly string[],
  args: readonly string[],
  input?: string,
): Promise<string> {
  const { code, stdout, stderr } = await runKcat(brokers, args, input)
  if (code !== 0) throw new Error(`kcat ${args.join(' ')}: exit code ${code}: ${stderr.slice(0, 500)}`)
  return stdout
}

/** Records with equal headers go into one call, because kcat has the same headers for a whole run. */
export async function produceWithKcat(
  brokers: readonly string[],
  topic: string,
  records: readonly TestRecord[],
  options: readonly string[] = [],
): Promise<void> {
  for (let start = 0; start < records.length;) {
    const { headers = [] } = records[start] ?? {}
    let end = start + 1
    while (end < records.length && sameHeaders(records[end]?.headers ?? [], headers)) end++
    const input = records
      .slice(start, end)
      .map(({ key, value }) => `${key ?? ''}${keyEnd}${value ?? ''}${recordEnd}`)
      .join('')
    const headerArgs = headers.flatMap(([name, value]) => ['-H', `${name}=${value}`])
    const args = ['-P', '-t', topic, '-Z', '-K', '\\x01', '-D', '\\x02', ...headerArgs, ...options]
    await kcat(brokers, args, input)
    start = end
  }
}

function sameHeaders(a: TestRecord['headers'], b: TestRecord['headers']): boolean {
  return JSON.stringify(a) === JSON.stringify(b)
}

/** Reads with the given options, for example `-o beginning -e`. */
export async function readWithKcat(
  brokers: readonly string[],
  topic: string,
  options: readonly string[],
): Promise<StoredRecord[]> {
  const text = await kcat(brokers, ['-C', '-t', topic, '-J', '-q', ...options])
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map(parseRecord)
}

/** A line of `kcat -J`. */
export function parseRecord(line: string): StoredRecord {
  const { key, payload, headers = [], partition, offset } = JSON.parse(line)
  const pairs = Array.from({ length: headers.length / 2 }, (_, i): [string, string] => [
    headers[2 * i],
    headers[2 * i + 1],
  ])
  return { key, value: payload, headers: pairs, partition, offset }
}

export function kcatClient(brokers: readonly string[]): RecordClient {
  return {
    name: 'kcat',
    compressions: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
    produce: (topic, records, compression: Compression) =>
      produceWithKcat(brokers, topic, records, compression === 'none' ? [] : ['-z', compression]),
    read: (topic, count) => readWithKcat(brokers, topic, ['-o', 'beginning', '-c', String(count)]),
  }
}

/** A member of a consumer group that runs until `stop` or `kill`. */
export class KcatMember {
  readonly #child: ChildProcess
  readonly ended: Promise<unknown>
  /** What kcat said on the way, such as its assignments. */
  readonly messages: string[] = []

  constructor(
    brokers: readonly string[],
    group: string,
    topic: string,
    options: {
      args?: readonly string[]
      onRecord(record: StoredRecord): void
      /** The partitions that the member has now. */
      onAssigned?(partitions: readonly number[]): void
    },
  ) {
    // Without -E, it ends when it has no connection for a moment.
    const args = ['-b', brokers.join(), '-E', '-G', group, '-J', '-u', ...(options.args ?? []), topic]
    const child = spawn('kcat', args, { stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child = child
    this.ended = once(child, 'close')
    createInterface({ input: child.stdout }).on('line', (line) => options.onRecord(parseRecord(line)))
    createInterface({ input: child.stderr }).on('line', (line) => {
      this.messages.push(line)
      const assigned = /rebalanced .*assigned: (.*)$/.exec(line)?.[1]
      if (assigned === undefined) return
      options.onAssigned?.([...assigned.matchAll(/\[(\d+)\]/g)].map((match) => Number(match[1])))
    })
  }

  /** The member leaves its group. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM')
    await this.ended
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.ended
  }
}
