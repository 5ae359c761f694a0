// A *founder* is a member whose flags create a cluster of one. If it loses its data after the cluster has grown, they create a
// second cluster. Only its former peers can stop that, and they may be away. So the operator is told to change the flags.
import type { Cluster } from '../../cluster/nodes/index.ts'
import { noteGrowth } from '../../replication/groups/index.ts'
import type { NodeConfig, NodePlatform } from './contract.ts'
import type { Parts } from './parts.ts'

interface Member {
  readonly config: NodeConfig
  readonly platform: NodePlatform
  readonly cluster: Cluster
  readonly parts: Parts
}

export function isFounder({ name, initialState, initialCluster, joinAddresses }: NodeConfig): boolean {
  const isAlone = initialCluster.every((member) => member.name === name)
  return initialState !== 'existing' && isAlone && joinAddresses.length === 0
}

/**
 * Whether a member that has served, and that peers now refuse as wiped, was in a second cluster. A founder makes one alone. With
 * `auto`, all initial members make one together. Such a cluster knows none of the later members, which are those that refuse it.
 */
export function wasSecondCluster(config: NodeConfig, memberCount: number): boolean {
  const names = new Set(config.initialCluster.map(({ name }) => name))
  if (isFounder(config)) return memberCount === 1
  return config.initialState === 'auto' && names.has(config.name) && memberCount === names.size
}

/** Undefined unless this member is the founder of a cluster that has grown. */
export function founderWarningOf({ config, cluster }: Member): string | undefined {
  if (!isFounder(config) || cluster.nodes.listMembers().ids.length < 2) return undefined
  return (
    'the cluster has grown, and the flags of this member would create a second one if it lost its data: ' +
    'add --initial-cluster-state existing, and name all voters in --initial-cluster'
  )
}

/** Logs the warning once in each run. */
export function watchFounder(wired: Member): void {
  const { config, platform, cluster, parts } = wired
  if (!isFounder(config)) return
  let noting: Promise<void> | undefined
  const check = (): void => {
    const cause = founderWarningOf(wired)
    if (cause === undefined || noting !== undefined) return
    platform.logger.log('warn', 'founder-flags-outdated', { cause })
    noting = noteGrowth({ ...config, ...platform })
  }
  const unsubscribe = cluster.nodes.onChange(check)
  check()
  parts.add({
    async stop() {
      unsubscribe()
      await noting
    },
  })
}
