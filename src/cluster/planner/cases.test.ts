import { mebibyte, PlannedCluster } from '../../../test/support/planned-cluster.ts'
import { type CaseHandler, runTestdata } from '../../../test/support/testdata.ts'
import { type NodeId, present } from '../../base/util/index.ts'
import type { GroupRole, Move, Plan, PlannedGroup, PlannedNode } from './contract.ts'
import { refusalOfCopies, refusalOfDrain } from './refusals.ts'

runTestdata('src/cluster/planner/testdata', createHandler)

type Fields = ReadonlyMap<string, string>

/**
 * Nodes are letters, sizes are in MiB and times in seconds. `plan` begins what the planner says, `finish` ends it, and `settle`
 * repeats both until nothing is left. A layout marks with "*" the groups that a node leads.
 */
function createHandler(): CaseHandler {
  let cluster = new PlannedCluster()
  const names = new Map<NodeId, string>()
  const idOf = (letter: string): NodeId =>
    present(
      [...names].findLast(([, name]) => name === letter),
      letter,
    )[0]
  const moveText = ({ group, from, to, reason }: Move): string =>
    `group ${group}: ${names.get(from ?? 0n) ?? '-'} > ${names.get(to ?? 0n) ?? '-'} (${reason})`
  const planLines = ({ moves, waiting, reversals, leaders, splits }: Plan): string[] => [
    ...moves.map((move) => `move ${moveText(move)}`),
    ...waiting.map((move) => `wait ${moveText(move)}: ${move.obstacle}`),
    ...reversals.map(({ group, cause }) => `reverse group ${group}: ${cause}`),
    ...[...leaders].map(([group, id]) => `lead group ${group}: ${names.get(id)}`),
    ...splits.map(({ group, reason }) => `split group ${group} (${reason})`),
  ]
  const layoutLines = (): string[] =>
    cluster.nodes.map(({ id, name }) => {
      const held = cluster.heldBy(id)
      const numbers = held.map(({ number, leader }) => `${number}${leader === id ? '*' : ''}`)
      const bytes = held.reduce((sum, group) => sum + group.bytes, 0)
      return `${name}: ${numbers.join(' ') || 'nothing'}${bytes > 0 ? `; ${Math.round(bytes / mebibyte)} MiB` : ''}`
    })
  return ({ name, args }) => {
    const [first = ''] = args
    const fields: Fields = new Map(args.map((arg) => [arg.split('=')[0] ?? '', arg.split('=')[1] ?? 'yes']))
    const voters = fields.has('on') ? { voters: [...(fields.get('on') ?? '')].map(idOf) } : {}
    switch (name) {
      case 'new-cluster':
        cluster = new PlannedCluster()
        names.clear()
        return ''
      case 'nodes':
        for (const letter of first) names.set(cluster.addNode(letter, nodeFields(fields, idOf)), letter)
        return ''
      case 'set':
        for (const letter of first) cluster.changeNode(idOf(letter), nodeFields(fields, idOf))
        return ''
      case 'remove':
        cluster.nodes = cluster.nodes.filter(({ id }) => id !== idOf(first))
        return ''
      case 'groups':
        for (let count = Number(first); count > 0; count--)
          cluster.addGroup({ ...groupFields(fields), ...voters })
        // The first leaders are of no interest.
        for (const { number, voters: all, leader } of cluster.groups)
          cluster.changeGroup(number, { leader: leader ?? all[(number - 1) % all.length] })
        return ''
      case 'broken':
        cluster.changeGroup(Number(first), { broken: [...(args[1] ?? '')].map(idOf) })
        return ''
      case 'group':
        cluster.changeGroup(Number(first), groupFields(fields))
        return ''
      case 'pause':
      case 'resume':
        cluster.settings = { ...cluster.settings, isPaused: name === 'pause' }
        return ''
      case 'plan':
        return planLines(cluster.step()).join('\n') || 'nothing'
      case 'finish':
        cluster.finish()
        return ''
      case 'settle': {
        const before = cluster.begun.length
        const waiting = planLines(cluster.settle())
        return [`moves: ${cluster.begun.length - before}`, ...layoutLines(), ...waiting].join('\n')
      }
      case 'layout':
        return layoutLines().join('\n')
      case 'may-drain':
      case 'may-remove':
        return refusalOfDrain(cluster, idOf(first), name === 'may-remove') ?? 'yes'
      case 'may-have-copies':
        return refusalOfCopies(cluster, Number(first)) ?? 'yes'
      default:
        throw new Error(`unknown command ${name}`)
    }
  }
}

function read<Value>(
  fields: Fields,
  readers: Readonly<Record<string, (text: string) => Partial<Value>>>,
): Partial<Value> {
  return Object.assign({}, ...[...fields].map(([name, text]) => readers[name]?.(text)))
}

function nodeFields(fields: Fields, idOf: (letter: string) => NodeId): Partial<PlannedNode> {
  return read<PlannedNode>(fields, {
    zone: (zone) => ({ zone }),
    host: (host) => ({ host }),
    'part-of': (letter) => ({ partOf: idOf(letter) }),
    roles: (text) => ({ roles: text.split(',').filter((role) => role !== 'etcd') as GroupRole[] }),
    silent: (text) => ({ silentMs: 1_000 * Number(text) }),
    disk: (text) => ({ diskBytes: mebibyte * Number(text) }),
    memory: (text) => ({ memoryBytes: mebibyte * Number(text) }),
    draining: (text) => ({ isDraining: text === 'yes' }),
    leaving: () => ({ isLeaving: true }),
    'no-listener': () => ({ lacksListener: true }),
  })
}

function groupFields(fields: Fields): Partial<PlannedGroup> {
  return read<PlannedGroup>(fields, {
    redis: () => ({ role: 'redis' }),
    size: (text) => ({ bytes: mebibyte * Number(text) }),
    load: (text) => ({ load: Number(text) }),
    duty: (text) => ({ dutyPercent: Number(text) }),
    units: (text) => ({ units: Number(text) }),
    copies: (text) => ({ copies: Number(text), copiesMax: Number(text) }),
    'copies-max': (text) => ({ copiesMax: Number(text) }),
    pinned: () => ({ isPinned: true }),
    held: (text) => ({ isHeld: text === 'yes' }),
  })
}
