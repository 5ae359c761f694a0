/** The etcd release whose API Quorate announces. Clients choose features by it. */
export const etcdVersion = '3.6.6'

/** Which Quorate a node runs. It is only for people: the cluster version decides what nodes may send to each other. */
export interface Build {
  /** From package.json. */
  readonly version: string
  /** Eight hexadecimal digits, and `-dirty` if tracked files had changes. Absent if it is unknown. */
  readonly commit?: string
}

/** Never raise it: gossip carries the build, so another value would change the digests of simulations and could shift seeds. */
export const simulatedBuild: Build = { version: '0.1.0' }
