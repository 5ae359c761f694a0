// What a continuous backup costs clients, and how a restore grows with its data.
//   npm run bench -- backup [--rounds 3] [--seconds 20] [--mebibytes 1024,10240] [--url s3://BUCKET/PREFIX]
// Without --url, the store is a directory on the same disk. With it, the objects stay below that prefix.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { build, untilSaved } from '../test/clients/backup/sample.ts'
import { startProgram } from '../test/processes/harness.ts'
import { processTree, residentBytes } from '../test/support/processes.ts'
import { measureMixed } from './compare/mixed.ts'
import { startWholeNode, type WholeNode } from './compare/servers.ts'
import { kafkaClassPath } from './kafka-java.ts'
import { fillTopic } from './kafka-parts.ts'
import { median } from './median.ts'
import type { Sample } from './rounds.ts'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '20' },
    mebibytes: { type: 'string', default: '1024,10240' },
    url: { type: 'string' },
  },
})
const recordBytes = 256 * 1024

/** Each node has a scratch directory, and a store of its own. */
function storeOf(directory: string): string {
  return options.url === undefined ? `file://${directory}` : `${options.url}/${basename(directory)}`
}

async function withNode(
  hasBackup: boolean,
  measure: (node: WholeNode, directory: string) => Promise<Sample>,
): Promise<Sample> {
  const directory = mkdtempSync(join(tmpdir(), 'bench-backup-'))
  const node = await startWholeNode(
    'bin/quorate',
    false,
    hasBackup ? [`--backup-url=${storeOf(directory)}`] : [],
  )
  try {
    if (hasBackup) await untilSaved(node.cluster.node(0), node.cluster.node(0).clientPort)
    return await measure(node, directory)
  } finally {
    await node.cluster.stop()
    rmSync(directory, { recursive: true })
  }
}

/** `ageSeconds` is the most that the loss of the node would have cost. */
async function measureLoad(node: WholeNode): Promise<Sample> {
  const first = node.cluster.node(0)
  const pids = processTree(first.servingPid())
  const ages: Promise<number>[] = []
  const readAge = async (): Promise<number> =>
    Number(
      /^quorate_backup_age_seconds (.*)/m.exec((await first.http('/metrics', first.clientPort)).text)?.[1] ??
        0,
    )
  const timer = setInterval(() => ages.push(readAge()), 1_000)
  const running = { ...node, residentBytes: () => pids.reduce((sum, pid) => sum + residentBytes(pid), 0) }
  const sample = await measureMixed(running, 100_000, 1_000 * Number(options.seconds)).finally(() =>
    clearInterval(timer),
  )
  return { ...sample, ageSeconds: Math.max(...(await Promise.all(ages))) }
}

async function measureRestore(
  { cluster, bootstrap }: WholeNode,
  directory: string,
  mebibytes: number,
): Promise<Sample> {
  await fillTopic(
    { bootstrap, settle: async () => undefined, size: 1 },
    kafkaClassPath(),
    (mebibytes * 2 ** 20) / recordBytes,
    recordBytes,
  )
  await untilSaved(cluster.node(0), cluster.node(0).clientPort)
  await cluster.stop()
  const [hook, peak] = [join(directory, 'hook.cjs'), join(directory, 'peak')]
  writeFileSync(
    hook,
    `process.on('exit', () => require('node:fs').writeFileSync('${peak}', String(process.resourceUsage().maxRSS)))`,
  )
  const startMs = performance.now()
  const args = ['backup', 'restore', storeOf(directory), `--data-dir=${directory}/restored`]
  const restore = startProgram(args, { NODE_OPTIONS: `--require ${hook}` }, [], build)
  assert.equal((await restore.ended(3_600_000)).code, 0, restore.stderr)
  const restoredBytes = Number(/topics .* (\d+) bytes/.exec(restore.stdout)?.[1])
  assert.ok(restoredBytes >= mebibytes * 2 ** 20, restore.stdout)
  return {
    mebibytes,
    seconds: (performance.now() - startMs) / 1_000,
    residentMib: Number(readFileSync(peak, 'utf8')) / 1_024,
  }
}

function show(title: string, sample: Sample): void {
  const figures = Object.entries(sample).map(([name, value]) => `${name} ${Number(value.toPrecision(3))}`)
  process.stdout.write(`${title}: ${figures.join(', ')}\n`)
}

const [plain, saved]: [Sample[], Sample[]] = [[], []]
for (let round = 0; round < Number(options.rounds); round++) {
  for (const hasBackup of round % 2 === 0 ? [false, true] : [true, false]) {
    const sample = await withNode(hasBackup, measureLoad)
    const samples = hasBackup ? saved : plain
    samples.push(sample)
    show(hasBackup ? 'with backup' : 'without', sample)
  }
}
/** The speed of a shared machine drifts, so each run is compared with its neighbour. */
const ratioOf = (name: string): number =>
  median(saved.map((sample, round) => (sample[name] ?? 0) / (plain[round]?.[name] ?? 0)))
const rates = Object.keys(plain[0] ?? {}).filter((name) => name.endsWith('PerSecond'))
show('medians of the ratios', Object.fromEntries(rates.map((name) => [name, ratioOf(name)])))
for (const mebibytes of options.mebibytes.split(',').map(Number).filter(Boolean))
  show('restore', await withNode(true, (node, directory) => measureRestore(node, directory, mebibytes)))
