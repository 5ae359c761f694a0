// Counts the system calls of a node and the bytes that it allocates, for each request on the main paths. It fails if there are
// more than recorded. Unlike times, these counts hardly change on a busy machine.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ProcessNode, Program, startCluster } from '../../test/processes/harness.ts'
import { Arguments } from '../../test/support/arguments.ts'
import { startWholeNode } from '../compare/servers.ts'
import { leaderOf } from '../parts.ts'
import { markdownOf } from '../table.ts'
import { allocatedBytesOf, withAllocationCount } from './allocations.ts'
import { etcdPath, type Path, pathsOf } from './paths.ts'
import { type Counts, countsOf, kinds, leastOf, regressionsOf } from './system-calls.ts'

const usage = `npm run bench -- costs [options]
  --record               stores the counts in bench/costs/recorded.json, instead of comparing with them
  --quorate bin/quorate  the command of Quorate
Needs h2load, and strace with the right to attach to a process.
Exit code 1: a path costs more than recorded, or a response was wrong; 2: the options are invalid.`

/** `bytes` are those of the JavaScript heap. */
type Costs = Counts & { readonly bytes: number }

const recordedPath = join(import.meta.dirname, 'recorded.json')
const requestsPerWindow = 100
/** Only a path with too many calls gets more than one window, and each path that is recorded. */
const windowCountMax = 4
/** Code allocates less once V8 has optimized it, so a path with too many bytes gets more windows than a recorded one has had. */
const bytesWindows = { requests: 300, recordedCount: 6, countMax: 20 }
/** A path may allocate this multiple of the recorded bytes. It gets more for each read after the second, whose number varies. */
const [bytesFactorMax, bytesPerRead] = [1.3, 8_192]

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const isRecording = options.flag('record')
  const command = withAllocationCount(options.text('quorate', 'bin/quorate'))
  options.refuseUnknown()
  const recorded: Record<string, Costs> = isRecording ? {} : JSON.parse(readFileSync(recordedPath, 'utf8'))
  const counted: Record<string, Costs> = {}
  const count = async (name: string, node: ProcessNode, path: Path): Promise<void> => {
    let bytes = Number.POSITIVE_INFINITY
    for (let left = isRecording ? bytesWindows.recordedCount : bytesWindows.countMax; left > 0; left--) {
      bytes = Math.min(bytes, await allocatedBy(node, path))
      if (!allocatesTooMuch(bytes, recorded[name])) break
    }
    const windows: Counts[] = []
    do windows.push(await trace(node, path))
    while (windows.length < windowCountMax && regressionsOf(leastOf(windows), recorded[name]).length > 0)
    counted[name] = { ...leastOf(windows), bytes }
  }
  const one = await startWholeNode(command)
  try {
    for (const [name, path] of Object.entries(await pathsOf(one)))
      await count(name, one.cluster.node(0), path)
  } finally {
    await one.cluster.stop()
  }
  const three = await startCluster(command, { label: 'bench-calls', size: 3 })
  try {
    await count('etcd put, leader of three', await leaderOf(three), etcdPath(three, 'put', 1))
  } finally {
    await three.stop()
  }
  if (isRecording) writeFileSync(recordedPath, `${JSON.stringify(counted, null, 2)}\n`)
  report(counted, isRecording ? counted : recorded)
}

/** Returns the bytes for each request. */
async function allocatedBy(node: ProcessNode, path: Path): Promise<number> {
  const pid = node.servingPid()
  const before = await allocatedBytesOf(pid)
  await path(bytesWindows.requests)
  return Math.round(((await allocatedBytesOf(pid)) - before) / bytesWindows.requests)
}

function allocatesTooMuch(bytes: number, recorded: Costs | undefined): boolean {
  if (recorded === undefined) return true
  return !(bytes <= bytesFactorMax * recorded.bytes + bytesPerRead * Math.max(0, recorded.reads - 2))
}

/** Counts the calls of all threads. */
async function trace(node: ProcessNode, path: Path): Promise<Counts> {
  const output = `${node.directory}.trace`
  const command = ['strace', '--follow-forks', '-e', 'raw=all', '-o', output, '-p', `${node.servingPid()}`]
  const strace = new Program(command, { environment: process.env })
  try {
    await strace.printed('attached')
    await path(requestsPerWindow)
  } finally {
    strace.send('SIGINT')
    await strace.ended()
  }
  return countsOf(readFileSync(output, 'utf8'), requestsPerWindow)
}

function report(counted: Record<string, Costs>, recorded: Record<string, Costs>): void {
  const paths = Object.entries(counted)
  const cells = paths.map(([name, counts]) => [
    name,
    ...kinds.map((kind) => `${counts[kind].toFixed(1)} (${recorded[name]?.[kind].toFixed(1) ?? '-'})`),
    `${counts.bytes} (${recorded[name]?.bytes ?? '-'})`,
  ])
  console.log(markdownOf(['per request (recorded)', ...kinds, 'bytes'], cells))
  const problems = paths.flatMap(([name, counts]) =>
    [
      ...regressionsOf(counts, recorded[name]),
      ...(allocatesTooMuch(counts.bytes, recorded[name])
        ? [`${counts.bytes} bytes instead of ${recorded[name]?.bytes}`]
        : []),
    ].map((text) => `${name}: ${text}`),
  )
  if (problems.length === 0) return
  console.error(`\n${problems.join('\n')}\nIf that is intended: npm run bench -- costs --record`)
  process.exitCode = 1
}

await main()
