/** A scene: what happens to a cluster at which time, and what to watch for. */
export interface Scene {
  /** The name of the scene, of its page in docs/patterns, and of the fragment in its URL. */
  readonly name: string
  readonly title: string
  /** The claim of the scene. */
  readonly watchFor: string
  readonly nodes: 3 | 5
  /** The number of entries after which a node writes a snapshot. Default: never. */
  readonly snapshotEntries?: number
  /** How long clients wait for a response. */
  readonly callMs?: number
  readonly steps: readonly Step[]
  /** Time from the last step until everything has happened that the scene shows. */
  readonly restMs: number
}

/**
 * The first step begins when the cluster has a leader and nothing is left to do. Beside n1, n2 and so on, a step names the
 * `leader` of that moment and the others, `follower1` to `follower4`. These names stay with the nodes, whoever leads later.
 * `now-leader` is the node that leads when the step runs. In `say`, names are in braces.
 */
export interface Step {
  /** Time since the step before. */
  readonly afterMs: number
  /** A further condition of the step. `new-leader`: another node leads than at the step before. */
  readonly waitsFor?: 'leader' | 'new-leader'
  /** The hint for the viewer from now on. */
  readonly say?: string
  /** Actions in the syntax of action.ts. */
  readonly actions?: readonly string[]
}

/** The roles of the nodes when the scene begins. */
export type Cast = ReadonlyMap<string, string>

export function castOf(names: readonly string[], leader: string): Cast {
  const followers = names.filter((name) => name !== leader)
  return new Map([['leader', leader], ...followers.map((name, i) => [`follower${i + 1}`, name] as const)])
}

/** Replaces the roles in an action by names. */
export function withNames(action: string, cast: Cast, leaderNow: string | undefined): string {
  const nameOf = (word: string): string =>
    word === 'now-leader' ? (leaderNow ?? cast.get('leader') ?? word) : (cast.get(word) ?? word)
  return action.split(' ').map(nameOf).join(' ')
}

/** Replaces the roles in braces by names. */
export function withNamesInText(text: string, cast: Cast): string {
  return text.replace(/\{(\w+)\}/g, (whole, role: string) => cast.get(role) ?? whole)
}
