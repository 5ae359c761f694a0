import type { ReplicasReport, ReportedReplicaGroup } from '../page-data.ts'
import { countOf, listText } from './format.ts'
import type { Finding } from './health.ts'

/** The state of the replicas in words. Pure: the same report gives the same words. */
export function replicaSummary({ nodes, groups, moves, isActive }: ReplicasReport): Finding {
  const silent = nodes
    .filter(({ silentSeconds }) => silentSeconds > 0)
    .map(({ name }) => name)
    .sort()
  const cause =
    silent.length === 0 ? '' : `${listText(silent)} ${silent.length === 1 ? 'does' : 'do'} not answer. `
  const leaderless = groups.filter(({ leader }) => leader === '').length
  const short = groups.filter(isShort).length
  if (
    leaderless > 0 &&
    groups.every(({ leader, copies, liveCopies }) => leader !== '' || 2 * liveCopies > copies)
  ) {
    const title = `${countOf(leaderless, 'group')} ${leaderless === 1 ? 'is' : 'are'} electing a leader`
    return {
      tone: 'warning',
      title,
      text: `${cause}If this lasts longer than seconds, read the logs of their nodes.`,
    }
  }
  if (leaderless > 0) {
    const title = `${countOf(leaderless, 'group')} ${leaderless === 1 ? 'has' : 'have'} no leader`
    return { tone: 'bad', title, text: `${cause}A group takes writes while most of its replicas run.` }
  }
  if (short > 0) {
    const title = `${countOf(short, 'group')} ${short === 1 ? 'is' : 'are'} under-replicated`
    const next = isActive
      ? 'Start it again, or wait for the repair on other nodes.'
      : 'Start it again, or replace it.'
    return { tone: 'warning', title, text: cause === '' ? 'Replicas are missing or behind.' : cause + next }
  }
  if (groups.length === 0)
    return {
      tone: 'good',
      title: 'There are no replicas yet',
      text: 'They come with topics and consistent Redis data.',
    }
  const rest = moves.length === 0 ? 'Nothing moves.' : `${countOf(moves.length, 'move')} to go.`
  const text = cause + (isActive ? rest : 'Every member holds every group.')
  return { tone: cause === '' ? 'good' : 'warning', title: 'All groups have their replicas', text }
}

export function isShort({ copies, liveCopies }: ReportedReplicaGroup): boolean {
  return liveCopies < copies
}
