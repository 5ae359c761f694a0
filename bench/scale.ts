// The costs of a cluster from 3 to 100 nodes, with ten groups for each node, in the simulator. All are counts.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Costs, LargeCluster } from '../test/support/large-cluster.ts'
import { drawChart } from './chart.ts'
import { describeCommit } from './machine.ts'
import { storeResult } from './result-file.ts'

interface Point extends Costs {
  readonly nodes: number
  readonly groups: number
  /** The replicas that one more node gets, and those that it should. */
  readonly moved: number
  readonly share: number
  /** Writes that were acknowledged before, while and after a zone was lost. All replicas have them in the end. */
  readonly keptWrites: number
}

const groupsPerNode = 10
const allSizes = '3,12,30,100'
const { values } = parseArgs({ options: { nodes: { type: 'string', default: allSizes } } })
const sizes = values.nodes.split(',').map(Number)
if (!sizes.every((size) => Number.isInteger(size) && size >= 3 && size <= 100))
  throw new Error('--nodes must be numbers from 3 to 100, with commas')

const source = { date: new Date().toISOString().slice(0, 10), ...describeCommit() }
const points: Point[] = []
console.log(
  'Simulated: nodes, groups, messages and syncs per write, idle messages a second (mean, most), moves for a new node (share)',
)
for (const nodes of sizes) {
  const groups = groupsPerNode * nodes
  const cluster = await LargeCluster.open(nodes, groups)
  const costs = await cluster.measure()
  const growth = await cluster.growByOne()
  await cluster.loseZone()
  const point = { nodes, groups, ...costs, ...growth, keptWrites: await cluster.checkWrites() }
  points.push(point)
  const counts = [
    point.messagesPerWrite,
    point.syncsPerWrite,
    point.idleMessages,
    point.idleMessagesMax,
    point.moved,
    point.share,
  ]
  const cells = [String(nodes), String(groups), ...counts.map((count) => count.toFixed(1))]
  console.log(
    `${cells.map((cell) => cell.padStart(8)).join('')}   a lost zone kept all ${point.keptWrites} writes`,
  )
}

if (values.nodes === allSizes) {
  const line = (name: string, field: keyof Point) => ({ name, values: points.map((point) => point[field]) })
  const chart = drawChart('Simulated costs, with ten groups of three replicas for each node', sizes, [
    { title: 'For one write', lines: [line('messages', 'messagesPerWrite'), line('syncs', 'syncsPerWrite')] },
    {
      title: 'Messages a second at rest',
      lines: [line('busiest node', 'idleMessagesMax'), line('mean node', 'idleMessages')],
    },
    { title: 'Replicas for one more node', lines: [line('moved', 'moved'), line('its share', 'share')] },
  ])
  const path = join(import.meta.dirname, '..', 'docs', 'internals', 'design', 'scale.svg')
  const result = { ...source, isSimulated: true, points }
  writeFileSync(path, chart)
  console.log(`${path}\n${storeResult(join(import.meta.dirname, 'results'), 'scale', result)}`)
}
