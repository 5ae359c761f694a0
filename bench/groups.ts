// Compares many idle groups on three nodes with one group: CPU time, spread of the leaders, and the time without a leader
// after a kill. Usage: npm run bench -- groups [GROUPS], by default 64. Exit code 1: a limit below was passed.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../test/support/ports.ts'
import type { GroupsReport } from './groups-node.ts'

const groupCount = Number(process.argv[2] ?? 64)
const idleMs = 20_000
const settleMsMax = 60_000

/** What many groups may cost more than one, in % of a core for each node. */
const shareTarget = 2
/** The run fails beyond these limits. They leave room for slower and busier machines. */
const shareMax = 2 * shareTarget
/** A slow machine needs more of a core for one group, too. So many groups must also cost more than this many times as much. */
const timesMax = 4
const noLeaderMsMax = 3_000

const one = await measure(1)
const many = await measure(groupCount)
const more = many.share - one.share
const times = many.share / one.share
console.log(
  `${groupCount} groups cost a node ${more.toFixed(1)} % of a core more than one (target: ${shareTarget} %), ` +
    `${times.toFixed(1)} times as much`,
)
const isExpensive = more > shareMax && times > timesMax
if (isExpensive || many.noLeaderMs > noLeaderMsMax) process.exitCode = 1

/** `share`: the mean of the nodes, in % of a core. */
async function measure(count: number): Promise<{ readonly share: number; readonly noLeaderMs: number }> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-groups-'))
  const nodes: ChildProcess[] = []
  try {
    const ports = (await freePorts(3)).join()
    for (const name of ['0', '1', '2']) {
      const options = { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] as const }
      const program = join(import.meta.dirname, 'groups-node.ts')
      nodes.push(
        fork(program, [name, ports, String(count), join(directory, name)], {
          ...options,
          stdio: [...options.stdio],
        }),
      )
    }
    await Promise.all(nodes.map((node) => once(node, 'message')))
    const leaders = await untilSpread(nodes, count)
    const before = await ask(nodes)
    await sleep(idleMs)
    const after = await ask(nodes)
    const shares = after.map(
      ({ processorMs }, i) => (100 * (processorMs - (before[i]?.processorMs ?? 0))) / idleMs,
    )
    const noLeaderMs = await killOne(nodes, count)
    console.log(
      `${count} groups: ${shares.map((share) => share.toFixed(1)).join(', ')} % of a core when idle, ` +
        `leaders ${leaders.join(', ')}, no leader for ${noLeaderMs} ms after a kill`,
    )
    return { share: shares.reduce((sum, share) => sum + share, 0) / shares.length, noLeaderMs }
  } finally {
    for (const node of nodes) node.kill('SIGKILL')
    await sleep(100)
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Resolves when no node leads a third more groups than another. */
async function untilSpread(nodes: readonly ChildProcess[], count: number): Promise<number[]> {
  const fewest = Math.floor((count - 1) / 3)
  for (const untilMs = Date.now() + settleMsMax; Date.now() < untilMs; await sleep(100)) {
    const leads = (await ask(nodes)).map((report) => report.leads)
    const sum = leads.reduce((total, one) => total + one, 0)
    if (sum === count && Math.min(...leads) >= fewest) return leads
  }
  throw new Error('the leaders of the groups were not spread in time')
}

/** Kills the node that leads most groups. Resolves with the milliseconds until every group has a leader again. */
async function killOne(nodes: ChildProcess[], count: number): Promise<number> {
  const leads = (await ask(nodes)).map((report) => report.leads)
  const [killed] = nodes.splice(leads.indexOf(Math.max(...leads)), 1)
  const startMs = performance.now()
  killed?.kill('SIGKILL')
  for (;;) {
    const reports = await ask(nodes)
    if (reports.reduce((total, { leads: one }) => total + one, 0) === count)
      return Math.round(performance.now() - startMs)
    if (performance.now() - startMs > settleMsMax) throw new Error('some group has no leader')
  }
}

async function ask(nodes: readonly ChildProcess[]): Promise<GroupsReport[]> {
  return await Promise.all(
    nodes.map(async (node) => {
      const answer = once(node, 'message')
      node.send('report')
      const [report] = (await answer) as [GroupsReport]
      return report
    }),
  )
}
