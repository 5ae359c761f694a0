// Counts the system calls of a node for each request on the main paths, and fails if there are more than recorded.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ProcessNode, Program, startCluster } from '../../test/processes/harness.ts'
import { Arguments } from '../../test/support/arguments.ts'
import { startWholeNode } from '../compare/servers.ts'
import { leaderOf } from '../parts.ts'
import { markdownOf } from '../table.ts'
import { type Counts, countsOf, kinds, leastOf, regressionsOf } from './counts.ts'
import { etcdPath, type Path, pathsOf } from './paths.ts'

const usage = `npm run bench -- system-calls [options]
  --record               stores the counts in bench/system-calls/recorded.json, instead of comparing with them
  --quorate bin/quorate  the command of Quorate
Needs h2load, and strace with the right to attach to a process.
Exit code 1: a path needs more calls than recorded, or a response was wrong; 2: the options are invalid.`

const recordedPath = join(import.meta.dirname, 'recorded.json')
const requestsPerWindow = 100
/** Only a path with too many calls gets more than one window, and each path that is recorded. */
const windowCountMax = 4

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const [isRecording, command] = [options.flag('record'), options.text('quorate', 'bin/quorate')]
  options.refuseUnknown()
  const recorded: Record<string, Counts> = isRecording ? {} : JSON.parse(readFileSync(recordedPath, 'utf8'))
  const counted: Record<string, Counts> = {}
  const count = async (name: string, node: ProcessNode, path: Path): Promise<void> => {
    await path(requestsPerWindow)
    const windows: Counts[] = []
    do windows.push(await trace(node, path))
    while (windows.length < windowCountMax && regressionsOf(leastOf(windows), recorded[name]).length > 0)
    counted[name] = leastOf(windows)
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

function report(counted: Record<string, Counts>, recorded: Record<string, Counts>): void {
  const paths = Object.entries(counted)
  const cells = paths.map(([name, counts]) => [
    name,
    ...kinds.map((kind) => `${counts[kind].toFixed(1)} (${recorded[name]?.[kind].toFixed(1) ?? '-'})`),
  ])
  console.log(markdownOf(['calls per request (recorded)', ...kinds], cells))
  const problems = paths.flatMap(([name, counts]) =>
    regressionsOf(counts, recorded[name]).map((text) => `${name}: ${text}`),
  )
  if (problems.length === 0) return
  console.error(`\n${problems.join('\n')}\nIf that is intended: npm run bench -- system-calls --record`)
  process.exitCode = 1
}

await main()
