// Compares the CPU time for each request on the main paths with that of the previous release. The two take turns in short
// windows, so that changes of the machine's speed affect both.
import { bundledSources, previousRelease, releasedBuild } from '../../test/processes/released.ts'
import { Arguments } from '../../test/support/arguments.ts'
import { serversOf, startWholeNode, type WholeNode } from '../compare/servers.ts'
import { median } from '../median.ts'
import { markdownOf } from '../table.ts'
import { type Path, pathsOf } from './paths.ts'

const usage = `npm run bench -- cpu-time [options]
  --rounds 5  windows of each build on each path; a path that seems slower gets twice as many again
Needs h2load. Both builds are bundled from their sources in the same way.
Exit code 1: a path takes over a quarter more CPU time than in the previous release; 2: the options are invalid.`

const ratioMax = 1.25
/** The kernel reports CPU time in steps of 10 ms. */
const windowMsMin = 300

/** Returns the microseconds of CPU time for each request of one window. */
type Window = () => Promise<number>

async function main(): Promise<void> {
  const options = new Arguments(usage)
  const rounds = options.number('rounds', 5)
  options.refuseUnknown()
  const nodes: WholeNode[] = []
  const rows: string[][] = []
  try {
    for (const program of [await releasedBuild(previousRelease), await bundledSources()])
      nodes.push(await startWholeNode(`${process.execPath} ${program}`, false, ['--redis-mode=consistent']))
    const paths = await Promise.all(nodes.map(pathsOf))
    for (const name of Object.keys(paths[0] ?? {})) {
      const windows: Window[] = []
      for (const [side, node] of nodes.entries())
        windows.push(await windowOf(node, paths[side]?.[name] as Path))
      const pairs = await measure(windows, rounds)
      if (ratioOf(pairs) > ratioMax) pairs.push(...(await measure(windows, 2 * rounds)))
      const times = [0, 1].map((side) => median(pairs.map((pair) => pair[side] as number)).toFixed(0))
      const isSlower = ratioOf(pairs) > ratioMax
      rows.push([name, ...times, `${ratioOf(pairs).toFixed(2)}${isSlower ? ' TOO SLOW' : ''}`])
      if (isSlower) process.exitCode = 1
    }
  } finally {
    for (const { cluster } of nodes) await cluster.stop()
  }
  console.log(markdownOf(['µs of CPU time per request', previousRelease.version, 'now', 'ratio'], rows))
}

/** Finds out how many requests fill a window, which also warms the node up. */
async function windowOf({ cluster }: WholeNode, path: Path): Promise<Window> {
  const { processorMs, settle } = serversOf(cluster.nodes, () => cluster.stop())
  const usedMs = async (count: number): Promise<number> => {
    const beforeMs = processorMs()
    await path(count)
    await settle()
    return processorMs() - beforeMs
  }
  let count = 250
  for (let longCount = 0; longCount < 2;) {
    if ((await usedMs(count)) < windowMsMin) count *= 2
    else longCount++
  }
  return async () => (1_000 * (await usedMs(count))) / count
}

/** Returns the times of both builds in each round. */
async function measure(windows: readonly Window[], rounds: number): Promise<number[][]> {
  const pairs: number[][] = []
  for (let round = 0; round < rounds; round++) {
    const pair = [0, 0]
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) pair[side] = await (windows[side] as Window)()
    pairs.push(pair)
  }
  return pairs
}

function ratioOf(pairs: readonly (readonly number[])[]): number {
  return median(pairs.map(([before = 0, now = 0]) => now / before))
}

await main()
