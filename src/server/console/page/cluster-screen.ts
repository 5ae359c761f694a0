import type { ClusterReport } from '../page-data.ts'
import { RequestError, readCluster } from './api.ts'
import { clusterView, type Occurrence } from './cluster-view.ts'
import { leaderOf, nameOfMember } from './health.ts'
import { HistoryWatch } from './history-watch.ts'
import type { Screen, Shell } from './screen.ts'
import { sampleMs } from './series.ts'

const occurrencesMax = 50

/** The reports of the members, which the page reads on every screen, and what has happened between them. */
export class ClusterWatch {
  readonly history: HistoryWatch = new HistoryWatch()
  newest: ClusterReport | undefined
  occurrences: readonly Occurrence[] = []
  /** When the server responded last. */
  respondedMs: number = performance.now()

  async poll(): Promise<void> {
    try {
      const cluster = await readCluster()
      if (this.newest !== undefined) this.#note(this.newest, cluster)
      this.respondedMs = performance.now()
      this.newest = cluster
    } catch (error) {
      if (!(error instanceof RequestError)) throw error
    }
  }

  #note(before: ClusterReport, after: ClusterReport): void {
    const time = new Date().toLocaleTimeString()
    const add = (text: string): void => {
      this.occurrences = [{ time, text }, ...this.occurrences].slice(0, occurrencesMax)
    }
    for (const member of after.members) {
      const earlier = before.members.find(({ id }) => id === member.id)
      const name = nameOfMember(member)
      if (earlier === undefined) add(`${name} was added`)
      else if (earlier.silence !== 'unreachable' && member.silence === 'unreachable')
        add(`${name} stopped answering`)
      else if (earlier.silence === 'unreachable' && member.silence !== 'unreachable')
        add(`${name} answers again`)
    }
    for (const member of before.members) {
      if (!after.members.some(({ id }) => id === member.id)) add(`${nameOfMember(member)} was removed`)
    }
    const leader = leaderOf(after)
    const term = leader?.report?.term
    if (leader === undefined) {
      if (leaderOf(before) !== undefined) add('The leader was lost, and an election began')
    } else if (term !== leaderOf(before)?.report?.term)
      add(`${nameOfMember(leader)} was elected in term ${term}`)
  }
}

export function clusterScreen({ render }: Shell, watch: ClusterWatch): Screen {
  const poll = (): Promise<void> => watch.history.poll().then(render)
  return {
    words: ['cluster'],
    title: 'Cluster',
    pollMs: sampleMs,
    open: () => void poll(),
    poll,
    error: () => undefined,
    view: () => clusterView(watch.newest, watch.history, watch.occurrences),
  }
}
